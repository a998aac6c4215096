/** Pushes that wait for jobs. */
import t from 'tap';
import { createBatch, createReplica } from './replica.ts';

const unchecked = ({ record }: ReturnType<typeof createBatch>, isAuthentic = true) => ({
  ...record,
  isAuthentic: (hash2: Uint8Array) => isAuthentic && Buffer.compare(hash2, record.hash2) === 0,
});

t.test(
  'push queue: the batches of an origin keep their order, and a wrong MAC stops the scan',
  async (t) => {
    const { payload, ready, banned, runJobs, bufferPool } = createReplica();
    const batches = [1, 2, 3].map((number) => createBatch({ number }));
    for (const { attestation } of batches) payload.onAttestation(0, attestation);
    payload.pushes.addUnchecked(3, unchecked(batches[0]!, false));
    t.equal(await runJobs(), 1);
    t.strictSame([ready, banned], [[], []]);
    payload.pushes.addUnchecked(3, unchecked(batches[0]!));
    payload.pushes.add(3, batches[1]!.record);
    payload.pushes.addUnchecked(3, unchecked(batches[2]!));
    payload.pushes.addUnchecked(3, unchecked(batches[2]!));
    payload.pushes.addUnchecked(2, unchecked(batches[2]!));
    for (const { record } of batches) record.bytes.fill(0);
    await runJobs();
    t.strictSame(
      ready,
      batches.map(({ digest }) => digest),
    );
    t.strictSame(banned, [2], 'it has pushed the batch of another origin');
    const storedBytes = batches.reduce(
      (sum, { digest }) => sum + payload.get(digest)!.buffer.length,
      0,
    );
    t.equal(bufferPool.usedBytes, storedBytes, 'each stored batch has one buffer');
  },
);

t.test(
  'push queue: an origin that floods it gets bounded memory, and cannot prevent a request',
  async (t) => {
    const { payload, tick, asked, ready, runJobs, bufferPool } = createReplica();
    const withheld = createBatch({ number: 100 });
    for (let number = 1; number < 50; number++) {
      const batch = createBatch({ number });
      payload.pushes.addUnchecked(3, unchecked(batch));
    }
    t.equal(bufferPool.usedBytes, 2 ** 16);
    payload.fetch([withheld.batch.reference], [0], false);
    const counts = [1, 2, 3, 4, 5, 6].map(() => {
      tick();
      return asked().length;
    });
    t.strictSame(counts, [0, 0, 0, 0, 0, 1]);
    payload.pushes.close();
    await runJobs();
    t.notOk(payload.hasUnorderedBatches || ready.length > 0, 'nothing is stored after the close');
  },
);
