/** The threads of the addon give the results of the reference, and `JobLine` keeps their order. */

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { budget } from '../../base/limits/budget.ts';
import { allocateColumns, blockDataBytesMax } from '../../ledger/bulk/bulk.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { MemoryRun } from '../../ledger/store/run.ts';
import { JobLine } from '../../orderer/jobs/jobs.ts';
import { nativeJobs } from '../../orderer/jobs/native-jobs.ts';
import { bytes, encodeBatch, envelope, native, reference, rule } from '../ledger/bulk/fixtures.ts';

const jobs = nativeJobs(2);
const noSearch = { filters: [], maybe: new Uint8Array(0) };
const envelopesOf = (seed: number, count: number) =>
  Array.from({ length: count }, (_, row) =>
    envelope({ nonce: Buffer.from(`${seed} ${row}`.repeat(1 + row)) }),
  );

function batchOf(seed: number, count: number) {
  const [batch, rows] = [encodeBatch(envelopesOf(seed, count)), allocateColumns(count)];
  reference.scanner(rule).scanBatch(batch.lengths, batch.envelopes, rows);
  return {
    ...batch,
    envelopeIds: rows.envelopeId,
    envelopesHash: reference.sha256(batch.envelopes),
  };
}

t.test('jobs: concurrent scans and hashes have the results of the reference', async (t) => {
  const [scanner, expectedScanner] = [native.scanner(rule), reference.scanner(rule)];
  const check = async (_: unknown, seed: number): Promise<void> => {
    const items = [...envelopesOf(seed, 5 * seed), bytes(1), envelope({ channel: 'other' })];
    const [list, batch] = [encodeList(items), encodeBatch(items)];
    const [rows, expected] = [allocateColumns(items.length), allocateColumns(items.length)];
    const areSame = () => Buffer.from(rows.code.buffer).equals(Buffer.from(expected.code.buffer));
    t.equal(
      await jobs.scanList(scanner, list, rows, noSearch),
      expectedScanner.scanList(list, expected),
    );
    t.ok(areSame());
    expectedScanner.scanBatch(batch.lengths, batch.envelopes, expected);
    t.equal(await jobs.scanBatch(scanner, batch, rows), items.length);
    t.ok(areSame());
    t.same(await jobs.sha256(list), reference.sha256(list));
    t.equal(
      await jobs.scanList(scanner, list, allocateColumns(1), noSearch),
      -1,
      'with too few rows',
    );
  };
  await Promise.all(Array.from({ length: 10 }, check));
});

t.test(
  'jobs: a join has the bytes of `assemble`, and stays within overwritten batches',
  async (t) => {
    const batches = [batchOf(1, 40), batchOf(2, 1), batchOf(3, 7)];
    const room = () => new Uint8Array(blockDataBytesMax(batches));
    const expected = reference.assemble(batches, reference.envelopeIdTable(100), 1, room);
    const joined = (await jobs.join(batches, room()))!;
    t.equal(Buffer.compare(joined.data, expected.data), 0);
    t.same(joined.dataHash, expected.dataHash);
    t.equal(await jobs.join(batches, new Uint8Array(100)), undefined);
    for (const byte of [0, 0xff]) {
      batches[2]!.lengths.fill(byte);
      t.equal(await jobs.join(batches, room()), undefined);
    }
    await t.rejects(jobs.sha256('text' as never), TypeError);
  },
);

t.test('jobs: a scan marks the IDs that any of the filters has', async (t) => {
  const ids = [1, 2, 3].map((seed) => batchOf(seed, 2).envelopeIds);
  const filters = [ids[0]!, ids[2]!].map((each) => {
    const run = new MemoryRun(0);
    run.addBlock(each, 32);
    return run.filter.words;
  });
  const list = encodeList([1, 2, 3].flatMap((seed) => envelopesOf(seed, 2)));
  const maybe = new Uint8Array(6);
  const scan = (rowsMax: number, filters: readonly Uint32Array[]) =>
    jobs.scanList(native.scanner(rule), list, allocateColumns(rowsMax), { filters, maybe });
  t.equal(await scan(6, filters), 6);
  t.strictSame([...maybe], [1, 1, 0, 0, 1, 1]);
  await t.rejects(scan(5, filters), /too few envelope IDs/);
  await t.rejects(scan(6, [new Uint32Array(3)]), /whole blocks/);
});

t.test('jobs: a copy or a merge that does not fit is refused, and writes nothing', async (t) => {
  const [into, words] = [new Uint8Array(3), new Uint32Array(8)];
  await t.rejects(jobs.concat(into, [Uint8Array.of(1, 2), Uint8Array.of(3, 4)]), /room for all/);
  const part = new Uint32Array(10).fill(1);
  await t.rejects(jobs.mergeEntries(words, words, Uint32Array.of(0), part), /room for exactly/);
  await jobs.sha256(into);
  t.strictSame([...into, ...words], Array(11).fill(0));
});

t.test('jobs: a thread can be terminated while its jobs run', async (t) => {
  const module = new URL('../../orderer/jobs/native-jobs.js', import.meta.url);
  const program = `import(${JSON.stringify(module)}).then(({ nativeJobs }) => {
    const hash = () => nativeJobs(2).sha256(new Uint8Array(1 << 20)).then(hash);
    for (let count = 0; count < 50; count++) hash();
    require('node:worker_threads').parentPort.postMessage('running');
  })`;
  for (let round = 0; round < 5; round++) {
    const worker = new Worker(program, { eval: true });
    await once(worker, 'message');
    t.equal(await worker.terminate(), 1);
  }
});

t.test('jobs: all threads of a process share those for jobs, and outlive each other', async (t) => {
  const module = new URL('../../orderer/jobs/native-jobs.js', import.meta.url);
  const program = `import(${JSON.stringify(module)}).then(async ({ nativeJobs }) => {
    const hash = () => nativeJobs(2).sha256(new Uint8Array(1 << 20)).then(hash);
    await nativeJobs(2).sha256(new Uint8Array(1));
    hash();
    require('node:worker_threads').parentPort.postMessage('running');
  })`;
  const digest = await jobs.sha256(Uint8Array.of(1));
  const workers = Array.from({ length: 5 }, () => new Worker(program, { eval: true }));
  await Promise.all(workers.map((worker) => once(worker, 'message')));
  const names = readdirSync('/proc/self/task').map((id) =>
    readFileSync(`/proc/self/task/${id}/comm`, 'utf8'),
  );
  t.equal(names.filter((name) => name === 'jobs\n').length, Math.max(2, budget.jobThreads));
  await Promise.all(workers.map((worker) => worker.terminate()));
  t.strictSame(await jobs.sha256(Uint8Array.of(1)), digest);
});

t.test('job line: runs few jobs at a time, and passes results on in their order', async (t) => {
  const [results, errors, ends]: [number[], Error[], (() => void)[]] = [[], [], []];
  const line = new JobLine(2, (error) => errors.push(error));
  for (const item of [0, 1, 2, 3, 4]) {
    const job = () => new Promise<number>((resolve) => ends.push(() => resolve(item)));
    line.add(job, (result) => results.push(result));
  }
  const end = (item: number) => nextTurn(ends[item]!());
  await end(1);
  t.strictSame([results, ends.length], [[], 2]);
  await end(0);
  t.strictSame([results, ends.length], [[0, 1], 4]);
  line.close();
  line.add(
    async () => 5,
    (result) => results.push(result),
  );
  await end(2);
  t.strictSame([results, ends.length, line.isEmpty], [[0, 1], 4, true]);
  new JobLine(1, (error) => errors.push(error)).add(
    () => Promise.reject(new Error('failed')),
    () => t.fail(),
  );
  await nextTurn();
  t.match(errors, [{ message: 'failed' }]);
});
