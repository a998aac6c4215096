/** A merged run has each entry of its sources, whatever their sizes and wherever their keys lie. */
import t from 'tap';
import { entryKey } from '../../../ledger/store/index-entry.ts';
import { mergeRuns } from '../../../ledger/store/merge-runs.ts';
import { entriesPerPage, MemoryRun, type Run } from '../../../ledger/store/run.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { VirtualDisk } from '../../support/virtual-disk.ts';

const random = new SeededRandom(1n, 'runs');
const idBytes = 8;
const counts = [70_000, 0, 20_000, 512, 1, 513, 3_000, 1_024];

/** Changes the random IDs of one block. Clients can choose IDs that begin alike. */
const distributions: Record<string, (ids: Uint8Array, block: number) => void> = {
  'even keys': () => {},
  'a range of keys for each run': (ids, block) => {
    for (let at = 0; at < ids.length; at += idBytes) ids[at] = 30 * block;
  },
  'one key': (ids) => ids.fill(7),
};

/** All entries, with block numbers in place of offsets. */
async function entriesOf(run: Run): Promise<bigint[]> {
  const { buffer, byteOffset } = await run.read(0, Math.ceil(run.entries / entriesPerPage));
  const entries = new BigUint64Array(buffer, byteOffset, run.entries);
  return Array.from(entries, (entry) => entry + BigInt(run.from));
}

for (const [name, distribute] of Object.entries(distributions)) {
  t.test(`merge: runs with ${name}, on this thread and on others`, async (t) => {
    const blocks = counts.map((count) => random.bytes(idBytes * count));
    blocks.forEach(distribute);
    let pagesRead = 0;
    const runs = blocks.map((ids, block) => {
      const run = new MemoryRun(100 + block, ids.length / idBytes);
      run.addBlock(ids, idBytes);
      run.sort();
      const read = run.read.bind(run);
      run.read = (page, pages) => {
        pagesRead += pages;
        return read(page, pages);
      };
      return run;
    });
    const expected = BigUint64Array.from((await Promise.all(runs.map(entriesOf))).flat()).sort();
    const folder = new VirtualDisk({ random, scheduleCompletion: queueMicrotask }).mount();
    pagesRead = 0;
    const merged = (await mergeRuns(folder, runs, new AbortController().signal))!;
    const entries = await entriesOf(merged);
    t.ok(entries.length === expected.length && entries.every((each, i) => each === expected[i]));
    t.ok(pagesRead <= (3 * expected.length) / entriesPerPage, `${pagesRead} pages were read`);
    const keys = blocks.flatMap((ids) =>
      Array.from({ length: ids.length / idBytes }, (_, row) => entryKey(ids, idBytes * row)),
    );
    t.ok(keys.every(({ high, low }) => merged.filter.has(high, low)));
  });
}
