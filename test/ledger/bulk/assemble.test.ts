/** Assembling blocks: one suite for both implementations, then a comparison of the two. */
import t from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import type { BulkOperations, EncodedBatch } from '../../../ledger/bulk/bulk.ts';
import { fabricChain } from '../../support/vectors.ts';
import { bytes, encodeBatch, native, Random, reference } from './fixtures.ts';

/** A batch of envelopes, each with an ID that repeats one byte. */
function identifiedBatch(
  ...items: readonly (readonly [envelopeId: number, envelope: Uint8Array])[]
): EncodedBatch {
  const batch = encodeBatch(items.map(([, envelope]) => envelope));
  const envelopeIds = Buffer.concat(
    items.map(([envelopeId]) => new Uint8Array(32).fill(envelopeId)),
  );
  return { ...batch, envelopeIds, envelopesHash: reference.sha256(batch.envelopes) };
}

function assembler(bulk: BulkOperations, capacity = 100) {
  const seen = bulk.envelopeIdTable(capacity);
  const requestedSizes: number[] = [];
  return {
    seen,
    requestedSizes,
    assemble: (batches: readonly EncodedBatch[], block: number) =>
      bulk.assemble(batches, seen, block, (size) => {
        requestedSizes.push(size);
        return new Uint8Array(size + 3).fill(77);
      }),
  };
}

const [a, b, c] = [bytes(1, 2, 3), new Uint8Array(300).fill(5), bytes(4)] as const;

for (const bulk of [reference, native]) {
  t.test(`${bulk.name}: assemble keeps the first of several envelopes with one ID`, async (t) => {
    const { seen, requestedSizes, assemble } = assembler(bulk);
    const block = assemble(
      [identifiedBatch([1, a], [2, b], [1, c]), identifiedBatch([2, a], [3, c])],
      2 ** 32 + 5,
    );
    t.equal(block.count, 3);
    t.same(block.data, bytes(0x0a, 3, 1, 2, 3, 0x0a, 0xac, 2, ...b, 0x0a, 1, 4));
    t.same(block.dataHash, reference.sha256(a, b, c));
    t.same(block.envelopeIds, Buffer.concat([1, 2, 3].map((i) => new Uint8Array(32).fill(i))));
    t.same(seen.find(new Uint8Array(32).fill(3)), { high: 5, low: 2 });
    t.equal(requestedSizes.length, 1, 'allocates memory once');

    const next = assemble([identifiedBatch([3, a]), identifiedBatch([1, a], [4, c])], 6);
    t.same([next.count, next.data], [1, bytes(0x0a, 1, 4)]);
    t.same(seen.find(new Uint8Array(32).fill(4)), { high: 6, low: 0 });
  });

  t.test(`${bulk.name}: assemble makes no block if all envelopes are duplicates`, async (t) => {
    const { assemble } = assembler(bulk);
    assemble([identifiedBatch([1, a])], 1);
    for (const batches of [
      [],
      [identifiedBatch()],
      [identifiedBatch([1, a]), identifiedBatch([1, b])],
    ]) {
      const { count, data, dataHash, envelopeIds } = assemble(batches, 2);
      t.same([count, data.length, envelopeIds.length], [0, 0, 0]);
      t.same(dataHash, reference.sha256());
    }
  });

  t.test(`${bulk.name}: assemble leaves a full envelope ID table unchanged`, async (t) => {
    const { seen, assemble } = assembler(bulk, 3);
    assemble([identifiedBatch([1, a])], 1);
    t.throws(
      () => assemble([identifiedBatch([1, a], [2, a]), identifiedBatch([3, b], [4, c])], 2),
      RangeError,
    );
    t.equal(seen.size, 1);
    t.equal(assemble([identifiedBatch([1, a], [2, a]), identifiedBatch([3, b])], 2).count, 2);
  });

  t.test(`${bulk.name}: assemble rejects inconsistent batches`, async (t) => {
    const { seen, assemble } = assembler(bulk);
    const good = identifiedBatch([1, a], [2, b]);
    const bad: Partial<EncodedBatch>[] = [
      { lengths: good.lengths.subarray(0, 4) },
      { lengths: good.lengths.subarray(0, 7) },
      { lengths: good.lengths.with(3, 255) },
      { envelopes: good.envelopes.subarray(1) },
      { envelopeIds: good.envelopeIds.subarray(1) },
      { envelopesHash: good.envelopesHash.subarray(1) },
    ];
    for (const part of bad) t.throws(() => assemble([good, { ...good, ...part }], 1), RangeError);
    t.throws(() => bulk.assemble([good], seen, 1, (size) => new Uint8Array(size - 1)), RangeError);
    t.equal(seen.size, 0);
  });
}

t.test('assemble: both implementations make the same blocks from random batches', async (t) => {
  const random = new Random(3);
  const both = [assembler(reference, 150), assembler(native, 150)];
  for (let block = 0; block < 200; block++) {
    const batches = Array.from({ length: random.below(4) }, () =>
      identifiedBatch(
        ...Array.from(
          { length: random.below(5) },
          () => [random.below(256), random.bytes(random.below(200))] as const,
        ),
      ),
    );
    const [expected, found] = both.map(({ seen, assemble }) => {
      if (seen.size > 130)
        seen.remove(
          identifiedBatch(...Array.from({ length: 256 }, (_, i) => [i, a] as const)).envelopeIds,
          0,
          200,
        );
      return assemble(batches, block);
    });
    t.same(found, expected);
  }
  t.same(both[1]?.requestedSizes, both[0]?.requestedSizes, 'both allocate the same memory');
});

t.test('assemble: reuses the hash of the batch if the block is one whole batch', async (t) => {
  const marked = { ...identifiedBatch([1, a], [2, b]), envelopesHash: new Uint8Array(32).fill(9) };
  const { assemble } = assembler(native);
  t.same(assemble([marked], 1).dataHash, marked.envelopesHash);
  t.same(assemble([marked, identifiedBatch([3, c])], 2).dataHash, reference.sha256(c));
});

t.test(
  'assemble: the envelopes of real Fabric blocks give the same data and data hash',
  async (t) => {
    for (const bytes of fabricChain(1)) {
      const block = parseBlock(bytes)!;
      const envelopes = block.data.map((envelope, index) => [index, envelope] as const);
      const first = envelopes.splice(0, 1); // two batches, so that the data hash is computed
      const { data, dataHash } = assembler(native).assemble(
        [identifiedBatch(...first), identifiedBatch(...envelopes)],
        1,
      );
      t.same(dataHash, block.header.dataHash);
      t.not(Buffer.from(bytes).indexOf(data), -1);
    }
  },
);

for (const bulk of [reference, native]) {
  t.test(`${bulk.name}: gather joins parts, and rejects those that do not fit`, async (t) => {
    const source = bytes(1, 2, 3, 4, 5);
    const gather = (offsets: number[], lengths: number[], into: Uint8Array) =>
      bulk.gather(source, Uint32Array.from(offsets), Uint32Array.from(lengths), into);
    const into = new Uint8Array(4);
    t.equal(gather([3, 5, 0], [2, 0, 1], into), 3);
    t.strictSame(into, bytes(4, 5, 1, 0));
    t.throws(() => gather([4], [2], into), RangeError);
    t.throws(() => gather([2 ** 32 - 1], [2], into), RangeError);
    t.throws(() => gather([0, 0], [3, 2], into), RangeError);
    t.throws(() => gather([0, 1], [1], into), RangeError);
  });
}
