import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { Assembler } from '../../orderer/blocks/assembler.ts';
import { ChannelState } from '../../orderer/blocks/channel-state.ts';
import { DuplicateWindow } from '../../orderer/blocks/duplicate-window.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';

const digest = '00'.repeat(32);
const window = 8;
const reference = { origin: 0, incarnation: 1, number: 1, digest, count: 1, bytes: 100 };

/** An assembler without any payload. */
function createAssembler(state: ChannelState): Assembler {
  const dependencies = {
    bulk: referenceBulk,
    bufferPool: new BufferPool(0),
    validateConfig: () => undefined,
    onFatal: t.threw,
    port: { getBatch: () => undefined, scheduleTurn() {} },
  };
  return new Assembler(dependencies, new DuplicateWindow(referenceBulk, 10, 10), () => state);
}

const decision = (sequence: number) => ({
  sequence,
  digest,
  proposal: { content: 'batches', sequence, time: 0, references: [reference] } as const,
});

t.test('assembler: payload of a batch that took effect before is not waited for', async (t) => {
  const state = new ChannelState(4, window, { height: 1, tip: digest, lastConfigBlock: 0 });
  const assembler = createAssembler(state);
  assembler.add(decision(1));
  t.strictSame(assembler.missingBatches(), [reference]);
  t.equal(assembler.assembleNext(), undefined);

  state.advance(decision(1).proposal);
  const following = createAssembler(state);
  following.add(decision(2));
  t.strictSame(following.missingBatches(), []);
  t.match(following.assembleNext(), { effective: [], block: undefined });
});

t.test('assembler: a decision that state transfer has passed is dropped', async (t) => {
  const state = new ChannelState(4, window, { height: 1, tip: digest, lastConfigBlock: 0 });
  state.sequence = 8;
  const late = createAssembler(state);
  late.add(decision(5));
  t.equal(late.waitingCount, 0);
});
