/** The echo by which a replica measures a quorum. */
import t from 'tap';
import { echoProtocolMin } from '../../orderer/encoding/protocol-versions.ts';
import { RoundTimer } from '../../orderer/replica/round-timer.ts';
import type { Transport } from '../../orderer/transport/transport.ts';

/** Replica 0 of four. */
function createTimer(earlierPeers: readonly number[] = [], primary = 0) {
  const disconnected = new Set<number>();
  const sent: { to: number; frame: Uint8Array }[] = [];
  const undurable: (() => void)[] = [];
  const transport: Partial<Transport> = {
    isConnected: (peer) => !disconnected.has(peer),
    peerInfo: (peer) => ({
      protocol: echoProtocolMin - Number(earlierPeers.includes(peer)),
      release: '',
      problem: undefined,
    }),
    send: (to: number, _kind, frame) => sent.push({ to, frame }) > 0,
  };
  const timer = new RoundTimer(
    { self: 0, n: 4, quorum: 3 },
    {
      transport: transport as Transport,
      primary: () => primary,
      whenDurable: (action) => undurable.push(action),
    },
  );
  const answer = (from: number, number = sent.at(-1)!.frame[1]!) =>
    timer.onFrame(from, Uint8Array.of(1, number));
  return { timer, sent, undurable, answer, disconnected };
}

t.test('round timer: an echo lasts until a quorum has answered, and no longer', async (t) => {
  const { timer, sent, answer } = createTimer();
  timer.tick(1, false);
  t.strictSame(sent, [], 'none is sent while the order does not wait');
  timer.tick(1, true);
  for (const from of [1, 1]) answer(from);
  answer(2, 99);
  timer.tick(3, true);
  t.equal(timer.roundTicks, 3, 'neither a repeated answer nor that of another echo counts');
  answer(2);
  timer.tick(1, true);
  t.equal(timer.roundTicks, 3, 'replica 3 is not waited for');
  for (const from of [2, 3]) answer(from);
  t.equal(timer.roundTicks, 0);
});

t.test(
  'round timer: earlier versions get no echo, and a new connection gets it again',
  async (t) => {
    const { timer, sent, answer } = createTimer([1, 2]);
    timer.tick(1, true);
    for (const peer of [1, 3]) timer.onConnection(peer);
    t.strictSame(
      sent.map(({ to }) => to),
      [3, 3],
    );
    answer(3);
    timer.tick(5, true);
    t.equal(timer.roundTicks, 0);
  },
);

t.test(
  'round timer: a request is answered behind the journal, and a flood of them once',
  async (t) => {
    const { timer, sent, undurable } = createTimer();
    for (let number = 0; number < 100; number++) t.ok(timer.onFrame(2, Uint8Array.of(0, number)));
    t.strictSame([sent, undurable.length], [[], 1]);
    undurable[0]!();
    t.strictSame(sent, [{ to: 2, frame: Uint8Array.of(1, 99) }]);
    for (const frame of [[], [0], [2, 0], [0, 0, 0]])
      t.notOk(timer.onFrame(2, Uint8Array.from(frame)));
  },
);

t.test(
  'round timer: a silent primary gains no time while another replica cannot answer',
  async (t) => {
    const { timer, answer, disconnected } = createTimer([], 1);
    disconnected.add(3);
    timer.tick(1, true);
    answer(2);
    timer.tick(50, true);
    t.equal(timer.roundTicks, 0);
    disconnected.clear();
    for (const peer of [2, 3]) timer.onConnection(peer);
    answer(2);
    t.equal(timer.roundTicks, 0, 'no replica counts twice');
    answer(3);
    t.equal(timer.roundTicks, 0, 'the wait for a connection is no round trip');
  },
);

t.test(
  'round timer: a replica that connects again and again does not shorten an echo',
  async (t) => {
    const { timer } = createTimer();
    timer.tick(1, true);
    timer.tick(20, true);
    timer.onConnection(3);
    t.equal(timer.roundTicks, 20);
  },
);
