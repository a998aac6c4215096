/** Which decided batches are stale, and when the ledger cannot say so yet. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { unknownIndex } from '../../ledger/types.ts';
import { DuplicateWindow } from '../../orderer/blocks/duplicate-window.ts';
import { StaleBatches } from '../../orderer/blocks/stale-batches.ts';
import type { Decision } from '../../orderer/consensus/types.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import type { Batch } from '../../orderer/payload/batch.ts';
import type { RememberedIds } from '../../orderer/services/services.ts';

/** The envelope in block k has an ID of 32 bytes with the value k. */
const idsOf = (...values: number[]): Uint8Array =>
  Uint8Array.from(values.flatMap((value) => Array(32).fill(value)));

const batchOf = (digest: string, origin: number, values: number[], searchedHeight = 50) =>
  ({
    reference: { digest, origin, count: values.length },
    envelopeIds: idsOf(...values),
    searchedHeight,
  }) as Batch;

const configOf = (sequence: number, block: number, window = 16, hardened = true) =>
  ({ sequence, block, settings: { window, hardened } }) as ChannelConfig;

/** A chain of 50 blocks, of which the duplicate window has the last four. W is 16. */
function createSearch({
  pruning = 'forbidden' as 'forbidden' | 'allowed',
  n = 4,
  later = [] as ChannelConfig[],
} = {}) {
  const duplicates = new DuplicateWindow(referenceBulk, 4, 4);
  duplicates.addBlocks(
    [45, 46, 47, 48, 49].map((number) => ({ number, envelopeIds: idsOf(number) })),
  );
  const lookups: number[] = [];
  const unindexed = new Set<number>();
  const damaged = new Set<number>();
  const store = {
    height: 50,
    oldest: 0,
    unindexedBlocks: () => unindexed,
    /** The values from 200 on are false positives. */
    mayHave(ids: Uint8Array, count: number, maybe: Uint8Array): number {
      for (let row = 0; row < count; row++)
        maybe[row] = Number(ids[32 * row]! < store.height || ids[32 * row]! >= 200);
      return maybe.subarray(0, count).filter(Boolean).length;
    },
    async transaction([block]: Uint8Array, from = 0, to = 0) {
      lookups.push(block!);
      if (damaged.has(block!)) return { block: block!, index: unknownIndex };
      return block! >= from && block! < to ? { block: block!, index: 0 } : undefined;
    },
  };
  const configs = new ConfigHistory(configOf(0, 0));
  for (const config of later) configs.add(config);
  const epoch = { config: configs.newest };
  const summaries = { current: undefined as RememberedIds | undefined, want() {} };
  const dependencies = {
    summaries,
    bulk: referenceBulk,
    store,
    configs,
    epoch,
    port: { scheduleTurn() {} },
    onFatal: t.error.bind(t),
  };
  const search = new StaleBatches({ pruning, n }, dependencies, duplicates);
  const chain = { height: 50, tip: '', lastConfigBlock: 0 };
  async function findStale(...batches: Batch[]): Promise<string[] | undefined> {
    const decision = { sequence: 1 } as Decision;
    search.find(decision, batches, chain);
    await nextTurn();
    const stale = search.find(decision, batches, chain);
    return stale && [...stale];
  }
  return { findStale, store, lookups, unindexed, damaged, summaries, chain };
}

t.test(
  'stale batches: only an envelope in a block below the duplicate window counts',
  async (t) => {
    const { findStale, store, lookups } = createSearch();
    t.strictSame(
      await findStale(batchOf('new', 0, [100, 101], 0), batchOf('recent', 1, [46, 49])),
      [],
    );
    t.strictSame(lookups, [], 'neither needs a read');
    t.strictSame(
      await findStale(batchOf('a', 0, [200, 1]), batchOf('b', 1, [45]), batchOf('c', 2, [201])),
      ['a', 'b'],
    );
    store.height = 60;
    t.strictSame(
      await findStale(batchOf('replayed', 0, [50, 55])),
      [],
      'the ledger is ahead after a restart',
    );
  },
);

t.test('stale batches: one origin causes one read of a block in a proposal', async (t) => {
  const { findStale, lookups } = createSearch();
  const batches = [
    batchOf('a', 3, [100]),
    batchOf('b', 3, [1, 2, 3]),
    batchOf('c', 0, [101]),
    batchOf('d', 3, [4, 102]),
  ];
  t.strictSame(await findStale(...batches), ['b', 'd']);
  t.strictSame(lookups, [1]);
});

t.test(
  'stale batches: with pruning, the search begins at the horizon, and older batches are stale',
  async (t) => {
    const { findStale } = createSearch({ pruning: 'allowed' });
    const batches = [
      batchOf('below', 0, [33]),
      batchOf('at', 1, [34]),
      batchOf('old', 2, [100], 33),
      batchOf('young', 3, [101], 34),
    ];
    t.strictSame(await findStale(...batches), ['old', 'at']);
  },
);

t.test('stale batches: with hardened, a new epoch does not move the horizon', async (t) => {
  async function findHorizon(...later: ChannelConfig[]) {
    const { findStale } = createSearch({ pruning: 'allowed', later });
    const batches = Array.from({ length: 45 }, (_, block) => batchOf(`${block}`, block, [block]));
    return (await findStale(...batches))?.map(Number)[0];
  }
  t.equal(await findHorizon(configOf(1, 38), configOf(2, 40)), 34);
  t.equal(await findHorizon(configOf(1, 38, 64), configOf(2, 40, 64)), 23, 'nor a larger window');
  t.equal(await findHorizon(configOf(1, 40, 8)), 42, 'a smaller window counts at once');
  t.equal(await findHorizon(configOf(1, 40, 16, false)), 40, 'without the setting it does');
  t.equal(await findHorizon(configOf(1, 9, 16, false), configOf(2, 38), configOf(3, 40)), 38);
  t.equal(await findHorizon(configOf(2, 40)), undefined, 'a config is damaged');
});

t.test('stale batches: a ledger that cannot answer for a block gives no result', async (t) => {
  const fresh = batchOf('new', 0, [100]);
  const { findStale, store, unindexed } = createSearch({ pruning: 'allowed' });
  store.height = 45;
  t.equal(await findStale(fresh), undefined, 'a block has left the window, and is not certified');
  Object.assign(store, { height: 46, oldest: 35 });
  t.equal(await findStale(fresh), undefined, 'a block from the horizon on was pruned');
  store.oldest = 34;
  unindexed.add(33);
  t.strictSame(await findStale(fresh), []);
  unindexed.add(34);
  t.equal(await findStale(fresh), undefined, 'it is damaged');
  const alone = createSearch({ n: 1 });
  alone.unindexed.add(34);
  t.strictSame(await alone.findStale(fresh), [], 'unless no other orderer could repair it');
});

t.test(
  'stale batches: a block that turns out to be damaged gives no result until its repair',
  async (t) => {
    const { findStale, damaged } = createSearch();
    damaged.add(20);
    t.equal(await findStale(batchOf('a', 0, [20])), undefined);
    damaged.clear();
    t.strictSame(await findStale(batchOf('a', 0, [20])), ['a']);
  },
);

t.test('stale batches: the summary stands for pruned blocks from the horizon on', async (t) => {
  const { findStale, store, summaries, chain } = createSearch({ pruning: 'allowed' });
  store.oldest = 40;
  // The filters of the ledger know none of these. Block 39 repeats the envelope of block 34.
  const envelopeIdsOf = (block: number) => idsOf(block === 39 ? 134 : 100 + block);
  summaries.current = { first: 26, height: 42, envelopeIdsOf };
  const batches = [133, 134, 135, 136, 141, 42, 150].map((id) => batchOf(`${id}`, id, [id]));
  t.strictSame(await findStale(...batches), ['134', '135', '136', '141', '42']);
  chain.height = 52;
  t.strictSame(await findStale(...batches), ['134', '136', '141', '42']);
  summaries.current = { first: 37, height: 53, envelopeIdsOf };
  t.equal(await findStale(...batches), undefined, 'a later summary has forgotten some');
});
