/** The TCP port that the channels of a process share. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import t from 'tap';
import { HandshakeBudget } from '../../orderer/transport/handshake-budget.ts';
import { splitAddress } from '../../orderer/transport/listen-addresses.ts';
import { subscribe } from '../../orderer/transport/port-subscription.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { loadAddon } from '../../rdma-binding/addon.ts';
import {
  channelsSuite,
  createAddresses,
  createOrderers,
  expectExchange,
} from '../conformance/channels.ts';
import { linkSizesSuite } from '../conformance/link-sizes.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import { loopbackAddress } from '../support/test-addresses.ts';
import { until } from '../support/until.ts';

channelsSuite('tcp');
linkSizesSuite('tcp');

t.test(
  'shared port: connects to a transport that listens for itself, as earlier versions do',
  async (t) => {
    for (const earlier of [0, 1]) {
      const orderers = createOrderers(t);
      const addresses = await createAddresses(t, 'tcp');
      const epoch = orderers.createEpoch('first');
      const { consenters } = epoch.config;
      const transport = rdmaTransport({
        provider: 'tcp',
        self: earlier,
        peers: consenters.map(({ key }, i) => ({
          key,
          address: Object.values(addresses)[i] ?? '',
        })),
        signer: orderers.orderers[earlier]!.signer,
        cluster: epoch.id,
        registerCount: epoch.board.registerCount,
      });
      t.teardown(() => transport.close());
      const own = { transport, recorder: new RecordingReceiver(transport), lines: [] };
      await transport.start(own.recorder);
      const shared = await orderers.open(1 - earlier, epoch, { addresses });
      await expectExchange(t, earlier === 0 ? [own, shared] : [shared, own], 'tcp');
    }
  },
);

t.test('shared port: an address in use is an error, and can be used once it is free', async (t) => {
  const orderers = createOrderers(t);
  const addresses = await createAddresses(t, 'tcp');
  const other = createServer();
  await once(other.listen(splitAddress(addresses[1])), 'listening');
  const epoch = orderers.createEpoch('first');
  await t.rejects(orderers.open(0, epoch, { addresses }), {
    message: new RegExp(`in use.*: ${addresses[1]}`),
  });
  await once(other.close(), 'close');
  const pair = await Promise.all([0, 1].map((self) => orderers.open(self, epoch, { addresses })));
  await expectExchange(t, pair, 'tcp');
});

t.test('shared port: a stranger is counted, and an outdated addon is logged', async (t) => {
  const orderers = createOrderers(t);
  const addresses = await createAddresses(t, 'tcp');
  const { transport, lines } = await orderers.open(1, orderers.createEpoch('first'), { addresses });
  const sendRequest = (): void => {
    const socket = connect(splitAddress(addresses[2])).on('error', () => {});
    socket.resume().end('GET / HTTP/1.1\r\n\r\n');
  };
  sendRequest();
  await until(() => transport.counters()['strangersRefused'] === 1);

  const addon = loadAddon() as { duplicateSocket: unknown };
  const { duplicateSocket } = addon;
  t.teardown(() => Object.assign(addon, { duplicateSocket }));
  addon.duplicateSocket = undefined;
  sendRequest();
  await until(() => lines.some(({ level }) => level === 'error'));
  t.match(lines.at(-1), { why: /addon is outdated/ });
});

t.test('shared port: the handshakes of one address leave room for those of others', async (t) => {
  const [address, cluster] = [loopbackAddress(), 'ab'.repeat(32)];
  let handedOver = 0;
  const unsubscribe = await subscribe(
    new SharedPorts().connectChannel(),
    { cluster, listen: { address, isExact: true } },
    { onSocket: () => handedOver++, onConnectionLost: (why) => t.fail(why) },
  );
  t.teardown(unsubscribe);
  let nowMs = 0;
  t.capture(Date, 'now', () => nowMs);
  const countHandedOver = async (localAddress: string, named: string): Promise<number> => {
    handedOver = 0;
    for (let attempt = 0; attempt < 70; attempt++) {
      const socket = connect({ ...splitAddress(address), localAddress }).resume();
      socket.write(Buffer.concat([Buffer.alloc(37), Buffer.from(named, 'hex')]));
      await once(socket, 'close');
    }
    return handedOver;
  };
  t.equal(await countHandedOver('127.0.0.2', 'cd'.repeat(32)), 64);
  t.equal(await countHandedOver('127.0.0.2', cluster), 64, 'strangers have a budget of their own');
  t.equal(await countHandedOver('127.0.0.3', cluster), 32);
  nowMs += 500;
  t.equal(await countHandedOver('127.0.0.2', cluster), 64);
});

t.test('shared port: channels with a slow key share one budget of handshakes', async (t) => {
  const [address, clusters] = [loopbackAddress(), ['ab'.repeat(32), 'cd'.repeat(32)]];
  const ports = new SharedPorts(undefined, new HandshakeBudget(20));
  let handedOver = 0;
  for (const cluster of clusters) {
    const callbacks = {
      onSocket: () => handedOver++,
      onConnectionLost: (why: string) => t.fail(why),
    };
    t.teardown(
      await subscribe(
        ports.connectChannel(),
        { cluster, listen: { address, isExact: true } },
        callbacks,
      ),
    );
  }
  t.capture(Date, 'now', () => 0);
  for (let attempt = 0; attempt < 40; attempt++) {
    const socket = connect(splitAddress(address)).resume();
    socket.write(Buffer.concat([Buffer.alloc(37), Buffer.from(clusters[attempt % 2]!, 'hex')]));
    await once(socket, 'close');
  }
  t.equal(handedOver, 10);
});
