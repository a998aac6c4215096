/** An assembler with jobs makes the blocks of one without them, also if the assumptions of a job are wrong. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { referenceBulk as bulk } from '../../ledger/bulk/reference.ts';
import { BlockJobs } from '../../orderer/blocks/block-jobs.ts';
import type { Decision } from '../../orderer/consensus/types.ts';
import type { Batch } from '../../orderer/payload/batch.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import { delayedJobs } from '../support/delayed-jobs.ts';
import { sealBatch } from '../support/seal-batch.ts';

const allocate = (bytes: number) => new Uint8Array(bytes);

/** Each envelope is one byte, which its ID repeats. */
function batchOf(...envelopes: number[]): Batch {
  const unsealed = {
    count: envelopes.length,
    envelopes: Uint8Array.from(envelopes),
    lengths: Uint32Array.from(envelopes, () => 1),
    envelopeIds: Buffer.concat(envelopes.map((byte) => Buffer.alloc(32, byte))),
  };
  const header = { origin: 0, incarnation: 1, number: 1, configSequence: 0 };
  return sealBatch(bulk, allocate(32), header, unsealed, allocate, () => allocate(0));
}

/** The chain has the envelope 9. */
async function join(batches: readonly Batch[], effective = batches) {
  const bufferPool = new BufferPool(0);
  const getBatch = (digest: string) => batches.find(({ reference }) => reference.digest === digest);
  const jobs = new BlockJobs(
    delayedJobs(bulk, 0, (_kind, run) => run()),
    { bufferPool, onFatal: t.threw, port: { getBatch, scheduleTurn() {} } },
  );
  const references = batches.map(({ reference }) => reference);
  const decision = { proposal: { references } } as unknown as Decision;
  const seen = bulk.envelopeIdTable(10);
  seen.add(batchOf(9).envelopeIds, 0, 1, 1, 0);
  while (jobs.prepare([decision])) await nextTurn();
  return { block: jobs.take(decision, effective, seen, 2), seen, bufferPool };
}

const [first, second] = [batchOf(1, 2), batchOf(3)];

t.test('block jobs: the result is that of `assemble`', async (t) => {
  const { block, seen } = await join([first, second]);
  const { buffer: _, ...content } = block!;
  t.same(content, bulk.assemble([first, second], bulk.envelopeIdTable(10), 2, allocate));
  t.same(seen.find(second.envelopeIds), { high: 2, low: 2 });
});

t.test(
  'block jobs: a result with a wrong assumption is not used, and changes nothing',
  async (t) => {
    const cases = {
      'a duplicate of the chain': await join([first, batchOf(3, 9)]),
      'a duplicate in the block': await join([first, batchOf(3, 1)]),
      'a batch without effect': await join([first, second], [first]),
      'a batch that is named twice': await join([first, first], [first]),
      'a batch that was fetched again': await join([first, second], [first, batchOf(3)]),
    };
    for (const [name, { block, seen, bufferPool }] of Object.entries(cases))
      t.strictSame([block, seen.size, bufferPool.usedBytes], [undefined, 1, 0], name);
  },
);
