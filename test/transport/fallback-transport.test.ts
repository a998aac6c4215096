import t, { type Test } from 'tap';
import { FallbackTransport } from '../../orderer/transport/fallback-transport.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { nullTransport, type Receiver, type Transport } from '../../orderer/transport/transport.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import { createTransportGroup } from '../support/transport-group.ts';

/** A preferred transport that the test connects and disconnects. It only records proposals. */
class FakeNic {
  isConnected = false;
  readonly sent: string[] = [];
  #receiver: Receiver | undefined;
  readonly transport: Transport = {
    ...nullTransport,
    name: 'fake',
    start: async (receiver) => {
      this.#receiver = receiver;
    },
    isConnected: () => this.isConnected,
    sendProposal: (_peer, bytes) => this.sent.push(Buffer.from(bytes).toString()) > 0,
  };

  setConnected(isConnected: boolean): void {
    this.isConnected = isConnected;
    this.#receiver!.onConnection(this.peer, isConnected);
  }

  readonly peer: number;
  constructor(peer: number) {
    this.peer = peer;
  }
}

async function start(
  t: Test,
  preferred: Transport,
  self: number,
  group: ReturnType<typeof createTransportGroup>,
) {
  const failures: string[] = [];
  const transport = new FallbackTransport(
    preferred,
    (shouldConnect) => rdmaTransport({ ...group.options[self]!, shouldConnect }),
    ({ message }) => failures.push(message),
  );
  t.teardown(() => transport.close());
  const recorder = new RecordingReceiver(transport);
  await transport.start(recorder);
  return { transport, recorder, failures };
}

/** Starts two orderers, each with a fake NIC and TCP as its fallback. */
async function pair(t: Test) {
  const group = createTransportGroup('tcp', 2, 64);
  t.teardown(group.close);
  const nics = [new FakeNic(1), new FakeNic(0)] as const;
  const [one, other] = [
    await start(t, nics[0].transport, 0, group),
    await start(t, nics[1].transport, 1, group),
  ];
  return { nics, one, other };
}

t.test(
  'fallback transport: TCP is used while the preferred transport is disconnected (X23)',
  async (t) => {
    const { nics, one, other } = await pair(t);
    for (const nic of nics) nic.setConnected(true);
    one.transport.writeRegister(1, 7, Buffer.alloc(48, 'vote'));
    t.ok(one.transport.sendProposal(1, Buffer.from('by nic')));
    t.strictSame(nics[0].sent, ['by nic']);
    for (const nic of nics) nic.setConnected(false);
    t.notOk(one.transport.isConnected(1));

    await other.recorder.next('up', 2);
    t.match(await other.recorder.next('register'), [
      { register: 7, bytes: Buffer.alloc(48, 'vote') },
    ]);
    t.ok(one.transport.sendProposal(1, Buffer.from('by tcp')));
    one.transport.flush();
    t.match(await other.recorder.next('proposal'), [{ peer: 0, bytes: Buffer.from('by tcp') }]);

    for (const nic of nics) nic.setConnected(true);
    t.ok(one.transport.sendProposal(1, Buffer.from('by nic again')));
    t.equal(nics[0].sent.at(-1), 'by nic again');
    while ((one.transport.counters()['disconnects.1'] ?? 0) === 0)
      await new Promise((resolve) => setTimeout(resolve, 50));
    t.ok(one.transport.isConnected(1));
    const kinds = one.recorder.arrivals.map(({ kind }) => kind);
    t.strictSame(
      kinds,
      ['up', 'down', 'up', 'up'],
      'closing the fallback connection is not reported',
    );
  },
);

t.test(
  'fallback transport: a preferred transport that disconnects repeatedly is not used',
  async (t) => {
    const { nics, one, other } = await pair(t);
    for (const isUp of [true, false, true, false, true])
      for (const nic of nics) nic.setConnected(isUp);
    t.ok(one.transport.sendProposal('all', Buffer.from('by nic')));
    await Promise.all([one, other].map(({ recorder }) => recorder.next('up', 4)));
    t.ok(one.transport.sendProposal('all', Buffer.from('by tcp')));
    one.transport.flush();
    t.match(await other.recorder.next('proposal'), [{ peer: 0, bytes: Buffer.from('by tcp') }]);
    t.strictSame(nics[0].sent, ['by nic']);
  },
);

t.test(
  'fallback transport: TCP is used if the preferred transport cannot be started',
  async (t) => {
    const group = createTransportGroup('tcp', 2, 64);
    t.teardown(group.close);
    const broken = { ...nullTransport, start: () => Promise.reject(new Error('no NIC')) };
    const one = await start(t, broken, 0, group);
    const other = await start(t, broken, 1, group);
    t.strictSame([...one.failures, ...other.failures], ['no NIC', 'no NIC']);
    await Promise.all([one, other].map(({ recorder }) => recorder.next('up')));
    t.ok(one.transport.isConnected(1) && other.transport.isConnected(0));
  },
);
