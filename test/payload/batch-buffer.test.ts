/** The open batch keeps its envelopes and the room for its head, however it grows. */
import t from 'tap';
import { envelopesOffset } from '../../orderer/payload/batch.ts';
import { BatchBuffer } from '../../orderer/payload/batch-buffer.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import { SeededRandom } from '../support/seeded-random.ts';

/** Adds the envelopes one by one. Returns the number of buffers that the batch had. */
function fill(memory: BatchBuffer, envelopes: readonly Uint8Array[]): number {
  let [bytes, buffers] = [0, 0];
  for (const [row, envelope] of envelopes.entries()) {
    const before = memory.envelopes;
    memory.reserve({ count: row + 1, bytes: bytes + envelope.length }, bytes);
    if (memory.envelopes !== before) buffers++;
    memory.envelopes.set(envelope, bytes);
    bytes += envelope.length;
  }
  return buffers;
}

t.test('batch buffer: batches of any sizes keep their bytes, and one buffer each', async (t) => {
  const random = new SeededRandom(1n, 'batches');
  const bufferPool = new BufferPool(1 << 22);
  const memory = new BatchBuffer(bufferPool);
  for (let batch = 0; batch < 30; batch++) {
    const count = 1 + random.below(2 ** random.below(11));
    const lengthMax = 2 ** random.below(11);
    const envelopes = Array.from({ length: count }, () =>
      random.bytes(1 + random.below(lengthMax)),
    );
    fill(memory, envelopes);
    const expected = Buffer.concat(envelopes);
    t.ok(expected.equals(memory.envelopes.subarray(0, expected.length)));
    t.ok(memory.envelopes.byteOffset >= envelopesOffset(count));
    t.equal(bufferPool.usedBytes, memory.buffer.length);
    bufferPool.release(memory.buffer);
    memory.onSealed({ count, bytes: expected.length });
  }
});

t.test('batch buffer: a growing batch moves rarely, and one like the last does not', async (t) => {
  const memory = new BatchBuffer(new BufferPool(0));
  const envelopes = Array<Uint8Array>(2_000).fill(new Uint8Array(300));
  t.ok(fill(memory, envelopes) <= 2 * Math.log2(envelopes.length));
  memory.onSealed({ count: 2_000, bytes: 600_000 });
  t.equal(fill(memory, envelopes), 1);
});
