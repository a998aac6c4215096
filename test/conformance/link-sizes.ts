/** Tests how two orderers whose channels differ agree on the size of their rings. */
import { randomBytes } from 'node:crypto';
import t, { type Test } from 'tap';
import { versionOf } from '../../orderer/encoding/protocol-versions.ts';
import { claimMemory } from '../../orderer/transport/memory-claims.ts';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import { createTransportGroup, type Provider } from '../support/transport-group.ts';
import { until } from '../support/until.ts';

/** `otherPeers`: the number of connections that its other channels have. */
async function start(t: Test, options: RdmaOptions, otherPeers: number) {
  const ports = new SharedPorts({ ringBytes: 512 << 20, pinnedBytes: 512 << 20 });
  const claim = (peerCount: number) =>
    claimMemory(ports.connectChannel(), { peerCount, registerCount: 64 }, options.provider);
  const addPeers = async (count: number) => t.teardown((await claim(count)).release);
  await addPeers(otherPeers);
  /** Of each connection so far. */
  const halvings: number[] = [];
  // Only the initiator can dial. On a slow machine the responder would dial too, and handshakes that cross can leave one
  // end with a further connection, in which the frames of this test are lost.
  const peers = options.peers.map((peer, id) =>
    id < options.self ? { ...peer, address: '' } : peer,
  );
  const transport = rdmaTransport({
    ...options,
    peers,
    claimMemory: () => claim(1),
    log: (message, _peer, { ringHalvings = 0 }: { ringHalvings?: number } = {}) => {
      if (message === 'connected') halvings.push(ringHalvings);
    },
  });
  t.teardown(() => transport.close());
  const recorder = new RecordingReceiver(transport);
  await transport.start(recorder);
  return { transport, recorder, halvings, addPeers };
}

type Member = Awaited<ReturnType<typeof start>>;

/** Waits for as many connections, and sends a frame each way that wraps around a halved ring. */
async function expectConnections(t: Test, pair: readonly Member[], expected: readonly number[]) {
  await until(() => pair.every(({ halvings }) => halvings.length >= expected.length));
  for (const [index, { transport, halvings }] of pair.entries()) {
    const { recorder } = pair[1 - index]!;
    recorder.clear();
    // The first may be read by RDMA, but the second takes the ring.
    const frame = randomBytes(600 << 10);
    for (const kind of [1, 2]) transport.send('all', kind, frame);
    transport.flush();
    t.ok((await recorder.next('frame', 2)).every(({ bytes }) => frame.equals(bytes)));
    t.strictSame(halvings, expected);
    t.notMatch(Object.keys(transport.counters()).join(), /offences/);
  }
}

export function linkSizesSuite(provider: Provider): void {
  for (const [self, role] of ['initiator', 'responder'].entries()) {
    t.test(`${provider} rings: shrink with the other channels of the ${role}`, async (t) => {
      const { options, close } = createTransportGroup(provider, 2, 64);
      t.teardown(close);
      const pair = [await start(t, options[self]!, 30), await start(t, options[1 - self]!, 0)];
      await expectConnections(t, pair, [1]);
      await pair[0]!.addPeers(30);
      await expectConnections(t, pair, [1, 2]);
    });

    t.test(`${provider} rings: keep their size if the ${role} speaks protocol 6`, async (t) => {
      const { options, close } = createTransportGroup(provider, 2, 64);
      t.teardown(close);
      const earlier = { ...options[self]!, version: { ...versionOf(''), newestProtocol: 6 } };
      const pair = [await start(t, earlier, 0), await start(t, options[1 - self]!, 60)];
      await expectConnections(t, pair, [0]);
    });
  }
}
