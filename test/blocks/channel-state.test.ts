import t from 'tap';
import { ChannelState } from '../../orderer/blocks/channel-state.ts';
import type { Proposal, Reference } from '../../orderer/consensus/types.ts';

const window = 16;
const chain = { height: 1, tip: '00'.repeat(32), lastConfigBlock: 0 };

function reference(number: number, incarnation = 1, digest = `${number}`): Reference {
  return { origin: 0, incarnation, number, digest, count: 1, bytes: 1 };
}

function createState() {
  const state = new ChannelState(4, window, chain);
  let sequence = 0;
  const order = (...references: Reference[]): string[] => {
    const proposal: Proposal = { content: 'batches', sequence: ++sequence, time: 5, references };
    return state.advance(proposal).map(({ digest }) => digest);
  };
  return { state, order };
}

t.test('channel state: a batch number takes effect once, whatever its digest', async (t) => {
  const { state, order } = createState();
  t.strictSame(order(reference(1), reference(1, 1, 'other')), ['1']);
  t.strictSame(order(reference(1, 1, 'other')), []);
  t.notOk(state.canTakeEffect(reference(1)));
});

t.test('channel state: batch numbers take effect in any order within a window', async (t) => {
  const { state, order } = createState();
  t.strictSame(order(reference(5), reference(3)), ['5', '3']);
  t.strictSame(order(reference(22)), [], 'more than a window above the highest');
  t.ok(state.canTakeEffect(reference(22)), 'but it may take effect later');
  t.notOk(state.canTakeEffectNext(reference(22)));
  t.ok(state.canTakeEffectNext(reference(21)));
  t.strictSame(order(reference(21)), ['21']);
  t.strictSame(order(reference(4)), [], 'a window below the highest');
  t.notOk(state.canTakeEffect(reference(4)));
  t.strictSame(order(reference(6)), ['6']);
});

t.test('channel state: only the two newest incarnations of an origin take effect', async (t) => {
  const { state, order } = createState();
  order(reference(1, 1));
  t.strictSame(order(reference(1, 2, 'b2')), ['b2']);
  t.strictSame(order(reference(2, 1)), ['2'], 'the previous incarnation');
  t.strictSame(order(reference(1, 4, 'b4')), ['b4']);
  t.strictSame(order(reference(3, 1)), [], 'the oldest incarnation');
  t.notOk(state.canTakeEffect(reference(3)));
  t.notOk(state.canTakeEffect(reference(99)));
});

t.test('channel state: encoding and decoding give the same state', async (t) => {
  const { state, order } = createState();
  order(reference(1), reference(3));
  order(reference(1, 2, 'b'));
  const decoded = ChannelState.decode(state.encode(), 4, window);
  t.strictSame(decoded?.encode(), state.encode());
  t.equal(decoded?.timeMs, 5);
  t.notOk(decoded?.canTakeEffect(reference(3)));
  t.ok(decoded?.canTakeEffect(reference(2)));
  const bytes = state.encode();
  t.equal(ChannelState.decode(bytes.subarray(1), 4, window), undefined);
  t.equal(ChannelState.decode(bytes, 7, window), undefined);
});

t.test('channel state: that of a window below 8 can be read after a restart', async (t) => {
  const state = new ChannelState(1, 4, { height: 1, tip: '00'.repeat(32), lastConfigBlock: 0 });
  const reference = { origin: 0, incarnation: 1, number: 1, digest: '', count: 1, bytes: 1 };
  state.advance({ content: 'batches', sequence: 1, time: 1, references: [reference] });
  t.strictSame(ChannelState.decode(state.encode(), 1, 4)?.encode(), state.encode());
});
