import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { startFaultyProxy } from '../support/faulty-proxy.ts';
import { loopbackAddress } from '../support/test-addresses.ts';
import { createTransportGroup } from '../support/transport-group.ts';
import { TransportSequence } from '../support/transport-sequence.ts';

t.test(
  'tcp transport: network faults do not lose, repeat or reorder data (X10 X15 X18)',
  async (t) => {
    const { options, close } = createTransportGroup('tcp', 2, 64);
    t.teardown(close);
    const [first, second] = options;
    const proxyAddress = loopbackAddress();
    const proxy = startFaultyProxy(proxyAddress, second!.peers[1]!.address, {
      chunkBytesMax: 16,
      breakProbability: 1 / 3000,
      isBlackhole: false,
    });
    t.teardown(() => proxy.close());
    const initiator = {
      ...first!,
      peers: [first!.peers[0]!, { ...first!.peers[1]!, address: proxyAddress }],
    };
    const sequence = await TransportSequence.start(t, [initiator, second!], 200);

    await sequence.sendUntil(() => proxy.brokenConnections >= 5);
    proxy.faults.breakProbability = 0;
    await sequence.waitUntilReceived();
    proxy.faults.isBlackhole = true;
    while (sequence.sender.isConnected(1)) await sleep(20);
    proxy.faults.isBlackhole = false;
    await sequence.waitUntilReceived();
    sequence.verify(t);
  },
);

t.test('tcp transport: keys are renewed, and no data is lost, repeated or reordered', async (t) => {
  const { options, close } = createTransportGroup('tcp', 2, 64);
  t.teardown(close);
  const [first, second] = options.map((each) => ({ ...each, connectionMsMax: 100 }));
  const sequence = await TransportSequence.start(t, [first!, second!], 200);
  await sequence.sendUntil(() => (sequence.sender.counters()['connections'] ?? 0) >= 3);
  await sequence.waitUntilReceived();
  sequence.verify(t);
  t.notOk(sequence.sender.counters()['offences.1'], 'it is no violation of the protocol');
});

for (const moved of [0, 1])
  t.test(
    `tcp transport: orderer ${moved} connects from an address that its peer does not know`,
    async (t) => {
      const { options, close } = createTransportGroup('tcp', 2, 64);
      t.teardown(close);
      const outdated = { ...options[0]!.peers[moved]!, address: loopbackAddress() };
      const [first, second] = options.map((each) =>
        each.self === moved ? each : { ...each, peers: each.peers.with(moved, outdated) },
      );
      const sequence = await TransportSequence.start(t, [first!, second!], 200);
      await sequence.sendUntil(() => sequence.sender.isConnected(1));
      await sequence.waitUntilReceived();
      t.equal(sequence.received.length, 1, 'one connection carries the data');
    },
  );

t.test(
  'tcp transport: an orderer at an unknown address dials again after a disconnect',
  async (t) => {
    const { options, close } = createTransportGroup('tcp', 2, 64);
    t.teardown(close);
    const [first, moved] = options;
    const peers = first!.peers.with(1, { ...first!.peers[1]!, address: loopbackAddress() });
    const renewing = { ...first!, peers, connectionMsMax: 100 };
    const sequence = await TransportSequence.start(t, [renewing, moved!], 200);
    await sequence.sendUntil(() => sequence.received.length >= 2);
    await sequence.waitUntilReceived();
    sequence.verify(t);
  },
);
