import { spawnSync } from 'node:child_process';
import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { NewBlock, Store } from '../../ledger/store-interface.ts';
import { DuplicateWindow, readNewestEnvelopeIds } from '../../orderer/blocks/duplicate-window.ts';
import { memoryStore } from '../support/memory-store.ts';
import { namedEnvelope, nextBlock } from '../support/unsigned-chain.ts';

/** The envelope IDs of a block with three envelopes. */
const envelopeIds = (block: number) => new Uint8Array(96).map((_, i) => block + (i >> 5) * 50);
const first = (block: number) => envelopeIds(block).subarray(0, 32);

t.test('duplicate window: it holds the newest blocks, each as a whole', async (t) => {
  const window = new DuplicateWindow(referenceBulk, 7, 3);
  for (let block = 1; block <= 40; block++) {
    window.table.add(envelopeIds(block), 0, 3, block, 0);
    window.addNewest(envelopeIds(block));
  }
  t.equal(window.table.size, 6);
  t.equal(window.table.find(first(38)), undefined);
  t.match(window.table.find(first(39)), { high: 39, low: 0 });

  window.clear();
  window.addBlocks([{ number: 7, envelopeIds: envelopeIds(7) }]);
  t.equal(window.table.size, 3);
  t.equal(window.table.find(first(40)), undefined);
  t.match(window.table.find(first(7)), { high: 7, low: 0 });
});

/** Block n has 1 + n mod 3 envelopes. */
const chain: NewBlock[] = [];
for (let number = 0; number < 3_000; number++) {
  const names = Array.from({ length: 1 + (number % 3) }, (_, index) => `${number}/${index}`);
  chain.push(nextBlock(chain.at(-1), names.map(namedEnvelope)));
}

/** `damaged` is repaired when the reader waits for it. The blocks below `oldest` are pruned. */
async function readNewest(max: number, { damaged = 0, oldest = 0 } = {}) {
  const whole = memoryStore(nodeCrypto);
  for (const block of chain) whole.append(block);
  whole.damage(damaged);
  const seen = { reads: 0, awaited: [] as number[], progress: [] as number[][] };
  const store: Store = {
    ...whole,
    async block(number) {
      seen.reads++;
      return number < oldest ? { kind: 'pruned' } : whole.block(number);
    },
    async blocks(from, ...limits) {
      seen.reads++;
      return from < oldest ? [] : whole.blocks(from, ...limits);
    },
  };
  const repair = async (number: number): Promise<void> => {
    seen.awaited.push(number);
    await whole.repair(chain[number]!);
  };
  const range = { from: 0, to: chain.length, max };
  const newest = await readNewestEnvelopeIds(
    range,
    {
      store,
      bulk: referenceBulk,
      summaries: { current: undefined, want() {} },
      onProgress: (_, ...numbers) => seen.progress.push(numbers),
    },
    repair,
  );
  const found = newest && [...newest];
  const areRight = found?.every(
    ({ number, envelopeIds }, i) =>
      number === chain.length - found.length + i &&
      Buffer.from(envelopeIds).equals(chain[number]!.envelopeIds),
  );
  return { first: areRight ? found?.[0]?.number : undefined, ...seen };
}

t.test('duplicate window: a start reads it in ranges, and reports its progress', async (t) => {
  const { first, reads, progress } = await readNewest(5_400);
  t.equal(first, 300);
  t.ok(reads < 20, `${reads} reads`);
  t.ok(progress.slice(0, -1).every(([done, total]) => done! < total!));
  t.strictSame(progress.at(-1), [2_700, 2_700]);
  t.match(await readNewest(5_399), { first: 301 });
  t.match(await readNewest(1_000_000), { first: 1 });
});

t.test('duplicate window: it needs no block before the first one that does not fit', async (t) => {
  t.match(await readNewest(5_400, { damaged: 298 }), { first: 300, awaited: { length: 0 } });
  t.match(await readNewest(5_400, { oldest: 299 }), { first: 300 });
  t.equal((await readNewest(5_400, { oldest: 300 })).first, undefined);
  const { first, awaited, reads } = await readNewest(5_400, { damaged: 1_234 });
  t.strictSame([first, awaited], [300, [1_234]]);
  t.ok(reads < 150, `${reads} reads`);
});

// A chain repeats IDs if its window was once smaller, or if Fabric's Raft orderers have written it.
t.test('duplicate window: with repeated IDs, it is the same after a restart', async (t) => {
  const idOf = (name: number) => new Uint8Array(32).fill(name);
  const allNames = Array.from({ length: 12 }, (_, name) => name);
  const namesIn = ({ table }: DuplicateWindow) => allNames.filter((name) => table.find(idOf(name)));
  const running = new DuplicateWindow(referenceBulk, 7, 9);
  const blocks: number[][] = [];
  const differing: number[] = [];
  for (let number = 1; number <= 500; number++) {
    const [size, ...bytes] = nodeCrypto.sha256(Buffer.from(`block ${number}`));
    // Every 50th block is larger than the window.
    const names = bytes.slice(0, number % 50 === 0 ? 9 : 1 + (size! % 3)).map((byte) => byte % 12);
    blocks.push(names);
    running.addBlocks([{ number, envelopeIds: Buffer.concat(names.map(idOf)) }]);
    const covered: number[] = [];
    for (const block of blocks.toReversed()) {
      if (covered.length + block.length > 7) break;
      covered.push(...block);
    }
    const expected = allNames.filter((name) => covered.includes(name));
    if (`${namesIn(running)}` !== `${expected}`) differing.push(number);
  }
  t.strictSame(differing, [], 'it has exactly the IDs of the blocks that it covers');
});

t.test(
  'duplicate window: a summary stands for the blocks below it, and for no later height',
  async (t) => {
    const store = { blocks: async () => [], block: async () => ({ kind: 'pruned' }) } as never;
    const current = { first: 5, height: 10, envelopeIdsOf: () => new Uint8Array(64) };
    const sources = { store, bulk: referenceBulk, summaries: { current, want() {} } };
    const read = async (range: object) => {
      const whole = { from: 0, to: 10, max: 4, ...range };
      const blocks = await readNewestEnvelopeIds(whole, sources, async () => {});
      return blocks && Array.from(blocks, ({ number }) => number);
    };
    t.strictSame(await read({}), [8, 9]);
    t.strictSame(await read({ horizon: 7 }), [7, 8, 9]);
    t.strictSame(await read({ max: 99 }), [5, 6, 7, 8, 9]);
    t.strictSame(await read({ from: 9 }), [9]);
    t.strictSame([await read({ to: 9 }), await read({ to: 11 })], [undefined, undefined]);
  },
);

t.test('duplicate window: a start needs no heap for each of its blocks', async (t) => {
  const module = new URL('../../orderer/blocks/duplicate-window.js', import.meta.url);
  const program = `const { readNewestEnvelopeIds } = await import('${module}');
    const max = 2 ** 20;
    const current = { first: 1, height: max + 1, envelopeIdsOf: () => new Uint8Array(32) };
    let count = 0;
    const range = { from: 0, to: current.height, max };
    for (const _ of await readNewestEnvelopeIds(range, { summaries: { current } })) count++;
    console.log(count);`;
  const args = ['--max-old-space-size=32', '--input-type=module', '-e', program];
  t.equal(spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout, `${2 ** 20}\n`);
});
