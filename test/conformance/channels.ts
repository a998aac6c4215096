/** The transports of several channels in each orderer, opened from the settings of a REST orderer. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { budget } from '../../base/limits/budget.ts';
import { linkSizes, registeredBytesOf } from '../../orderer/transport/memory-budget.ts';
import { claimMemory } from '../../orderer/transport/memory-claims.ts';
import type { Provider } from '../../orderer/transport/rdma-options.ts';
import { ChannelTransports, type OpenedTransport } from '../support/channel-transports.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { loopbackAddress, nicAddress } from '../support/test-addresses.ts';

export function createOrderers(t: Test): ChannelTransports {
  const orderers = new ChannelTransports();
  t.teardown(() => orderers.close());
  return orderers;
}

/** For the consenters 1 and 2. The others do not run. */
export async function createAddresses(t: Test, provider: Provider) {
  const folder = await makeTempFolder(t);
  const addressOf = {
    shm: (id: string) => join(folder, id),
    tcp: loopbackAddress,
    verbs: nicAddress,
  };
  return { 1: addressOf[provider]('1'), 2: addressOf[provider]('2') };
}

/** Waits until the first two orderers are connected by `provider`, and sends a frame each way. */
export async function expectExchange(
  t: Test,
  pair: readonly OpenedTransport[],
  provider: Provider,
  text: string = provider,
): Promise<void> {
  for (const [self, { transport, recorder }] of pair.entries()) {
    const carrier = (): string => transport.peerInfo(1 - self).provider ?? transport.name;
    await recorder.until(() => transport.isConnected(1 - self) && carrier() === provider);
    recorder.clear();
  }
  for (const [self, { transport }] of pair.entries()) {
    t.ok(transport.send(1 - self, 1, Buffer.from(text)));
    transport.flush();
    const [frame] = await pair[1 - self]!.recorder.next('frame');
    t.equal(String(frame!.bytes), text);
  }
}

export function channelsSuite(provider: Provider): void {
  t.test(
    `${provider} channels: each has its connections, with the addresses of the first`,
    async (t) => {
      const orderers = createOrderers(t);
      const settings = { provider, addresses: await createAddresses(t, provider) };
      const openPair = (channel: string): Promise<OpenedTransport[]> => {
        const epoch = orderers.createEpoch(channel);
        return Promise.all([0, 1].map((self) => orderers.open(self, epoch, settings)));
      };
      const names = ['first', 'second', 'third'];
      const pairs = await Promise.all(names.map(openPair));
      for (const [i, pair] of pairs.entries()) await expectExchange(t, pair, provider, names[i]);

      for (const { transport } of pairs[0]!) await transport.close();
      await expectExchange(t, await openPair('fourth'), provider, 'while the first is closed');
      await expectExchange(t, await openPair('first'), provider, 'in the next epoch');
      await expectExchange(t, pairs[1]!, provider, 'the others go on');
    },
  );

  t.test(
    `${provider} channels: share a budget, which only pinned memory cannot exceed`,
    async (t) => {
      const orderers = createOrderers(t);
      const settings = { provider, addresses: await createAddresses(t, provider) };
      // All of the budget that whole connections can take.
      const registerCount = 64;
      const bytes = provider === 'verbs' ? budget.pinnedBytes : budget.ringBytes;
      const peerCount = Math.floor(bytes / registeredBytesOf(linkSizes.at(-1)!, registerCount));
      const channel = orderers.orderers[0]!.ports.connectChannel();
      t.teardown((await claimMemory(channel, { peerCount, registerCount }, provider)).release);
      const epoch = orderers.createEpoch('first');
      if (provider === 'verbs') return t.rejects(orderers.open(0, epoch, settings), /would pin/);
      const pair = await Promise.all([0, 1].map((self) => orderers.open(self, epoch, settings)));
      await expectExchange(t, pair, provider);
      const log = JSON.stringify(pair[0]!.lines);
      t.match(log, '"ringHalvings":2');
      t.match(log, 'exceeds its budget');
      return undefined;
    },
  );
}
