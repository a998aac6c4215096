import t, { type Test } from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import type { PrunedSource } from '../../orderer/pruning/proven-start.ts';
import { PrunedGap } from '../../orderer/reconfiguration/pruned-gap.ts';
import { draftOf, hardened, serve, sign } from '../pruning/signed-summary.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

/** 60 blocks with one envelope each. Those from 44 on are the newest two windows. */
function createChain(
  changes: ConstructorParameters<typeof SignedChain>[2] = {},
  founders = 4,
): SignedChain {
  const chain = new SignedChain(founders, 0, {
    pruning: 'allowed',
    window: 8,
    blockEnvelopesMax: 4,
    duplicateWindow: 4,
    ...changes,
  });
  for (let number = 1; number < 60; number++) {
    if (number === 3 || number === 9) chain.reconfigure(4);
    else chain.extend(`${number}`);
  }
  return chain;
}

const usual = createChain();

let addresses = 0;
const source = (oldest: number, { blocks } = usual): PrunedSource => ({
  name: `address ${++addresses}`,
  oldest,
  blocks: async (from, count) => blocks.slice(from, from + count),
});

/** Runs the gap with a ledger of three blocks, until it has skipped or the time is over. Other sources add a block every `blockTicks`. */
async function closeGap(
  t: Test,
  sources: readonly PrunedSource[],
  {
    mayPrune = true,
    chain = usual,
    height = 60,
    ticks = 150,
    blockTicks = Infinity,
    firstAbandoned = Infinity,
    skipsMax = 1,
  } = {},
) {
  const home = diskFolder(t.testdir());
  await createStore(home);
  const store = await openStore({ home, crypto });
  for (const block of chain.blocks.slice(0, 3)) store.append(toNewBlock(block));
  const { config } = readGenesis(crypto, chain.blocks[0]!);
  const configs = new ConfigHistory(config);
  const events: string[] = [];
  const reasons: unknown[] = [];
  const port = { addressesOf: ({ id }: { id: number }) => [`orderer ${id}`, `proxy of ${id}`] };
  const prune = store.prune.bind(store);
  let pruning: Promise<void> | undefined;
  async function pruneSlowly(start: Parameters<typeof prune>[0]): Promise<void> {
    for (let turn = 0; turn < 50; turn++) await new Promise(setImmediate);
    await prune(start);
  }
  store.prune = (start) => (pruning = pruneSlowly(start));
  const summaries = {
    keep: async ({ height }: { height: number }) =>
      void events.push(`keep ${height} at ${store.oldest}`),
    want: (height: number) => void events.push(`want ${height}`),
  };
  const gap = new PrunedGap(
    {
      crypto,
      configs,
      store,
      mayPrune: () => mayPrune,
      port,
      summaries,
      confirm: async (blocks) => blocks.filter(({ number }) => number < firstAbandoned).length,
      log: ({ why }) => why && reasons.push(why),
    },
    () => --skipsMax === 0 && gap.close(),
  );
  let wasBusy = false;
  for (let tick = 1; tick <= ticks && pruning === undefined; tick++) {
    if (tick % blockTicks === 0) {
      store.append(toNewBlock(chain.blocks[store.height]!));
      await configs.load(crypto, store);
    }
    gap.tick(sources.map((chain) => ({ chain, height, hasNext: true })));
    wasBusy ||= gap.isBusy;
    await new Promise(setImmediate);
  }
  await pruning;
  do await new Promise(setImmediate);
  while (gap.isSkipping);
  const reloaded = new ConfigHistory(config);
  await reloaded.load(crypto, store);
  const known = [configs, reloaded].map((history) => history.upTo(99).map(({ block }) => block));
  await store.close();
  return { oldest: store.oldest, kept: [...store.kept].sort(), known, reasons, wasBusy, events };
}

t.test('pruned gap: continues at once where b+1 have pruned, and keeps the configs', async (t) => {
  t.strictSame(await closeGap(t, [source(59), source(50), source(0)], { ticks: 1 }), {
    oldest: 50,
    kept: [0, 2, 3, 8, 9],
    known: [
      [0, 3, 9],
      [0, 3, 9],
    ],
    reasons: [],
    wasBusy: true,
    events: ['want 51'],
  });
});

t.test('pruned gap: one source suffices if its blocks have all that is remembered', async (t) => {
  const refused = { oldest: 0, wasBusy: false, reasons: { length: 1, 0: /lack transactions/ } };
  t.match(await closeGap(t, [source(39)]), { oldest: 39 });
  t.match(await closeGap(t, [source(40)]), refused);
  t.match(await closeGap(t, [source(40)], { height: 61 }), { oldest: 0 }, 'a false height');
  const chain = createChain({ strictBlocks: true });
  t.match(await closeGap(t, [source(36, chain)], { chain }), { oldest: 36 });
  t.match(await closeGap(t, [source(37, chain)], { chain }), refused, 'above the horizon');
});

t.test('pruned gap: one source has no effect where pruning is forbidden', async (t) => {
  const chain = createChain({ pruning: 'forbidden' });
  t.match(await closeGap(t, [source(12, chain)], { chain }), { oldest: 0, reasons: [/forbids/] });
});

t.test(
  'pruned gap: one claim changes nothing while b+1 orderers offer the next block',
  async (t) => {
    t.match(await closeGap(t, [source(0), source(3), source(19)]), { oldest: 0, wasBusy: false });
  },
);

t.test('pruned gap: a source with all blocks must close the gap in ten seconds', async (t) => {
  const sources = [source(0), source(23)];
  t.match(await closeGap(t, sources, { ticks: 1_100, blockTicks: 50 }), { oldest: 0 });
  t.match(await closeGap(t, sources, { ticks: 1_100, blockTicks: 60 }), { oldest: 23 });
});

t.test('pruned gap: an orderer with two addresses has one claim', async (t) => {
  const sources = [
    { ...source(58), name: 'orderer 2' },
    { ...source(59), name: 'proxy of 2' },
  ];
  t.match(await closeGap(t, sources), { oldest: 0 });
});

t.test('pruned gap: an orderer that keeps the whole chain skips nothing', async (t) => {
  t.match(await closeGap(t, [source(12), source(12), source(12)], { mayPrune: false }), {
    oldest: 0,
    reasons: { length: 1, 0: /set ledger.keepDays/ },
  });
});

t.test('pruned gap: a lower claim of a silent or foreign source hinders no other', async (t) => {
  const silent = { ...source(5), blocks: () => new Promise<never>(() => {}) };
  t.match(await closeGap(t, [silent, source(12)]), { oldest: 12 });
  t.match(await closeGap(t, [source(5, createChain()), source(12)]), {
    oldest: 12,
    reasons: [/invalid signature/],
  });
});

t.test(
  'pruned gap: a source that has pruned further since its claim causes no warning',
  async (t) => {
    const moving = { ...source(12), oldest: 12 };
    const { blocks } = moving;
    moving.blocks = async (from, ...limits) => {
      moving.oldest = 20;
      return from === 12 ? [] : blocks(from, ...limits);
    };
    t.match(await closeGap(t, [moving]), { oldest: 20, reasons: { length: 0 } });
  },
);

t.test(
  'pruned gap: with hardened, one source needs a signed summary above its oldest block',
  async (t) => {
    const chain = createChain(hardened);
    const draft = await draftOf(chain, 44);
    const close = (oldest: number, positions?: number[]) =>
      closeGap(t, [{ ...source(oldest, chain), summary: serve(sign(chain, draft, positions)) }], {
        chain,
      });
    t.match(await close(43), { oldest: 43, events: ['keep 44 at 0'] });
    t.match(await close(44), { oldest: 0 });
    const late = { ...source(43, chain), summary: serve(sign(chain, draft)) };
    t.match(await closeGap(t, [late], { chain, height: 50 }), { oldest: 0 }, 'above the horizon');
    t.match(await close(12, [0, 1]), { oldest: 0, reasons: [/no valid summary/] });
  },
);

t.test('pruned gap: with hardened, no number of claims replaces the remembered IDs', async (t) => {
  const chain = createChain(hardened);
  const close = (oldest: number) =>
    closeGap(t, [source(oldest, chain), source(oldest, chain)], { chain });
  t.match(await close(36), { oldest: 36 }, 'whole blocks do');
  const larger = createChain({ ...hardened, duplicateWindow: 20 });
  t.match(await closeGap(t, [source(36, larger), source(36, larger)], { chain: larger }), {
    oldest: 0,
  });
});

t.test('pruned gap: one claim does not count after a lone orderer has been joined', async (t) => {
  const chain = createChain({}, 1);
  t.match(await closeGap(t, [source(50, chain)], { chain }), { oldest: 0 });
  const sources = [12, 0, 0].map((oldest) => source(oldest, chain));
  t.match(await closeGap(t, sources, { chain }), { oldest: 0, wasBusy: false });
});

t.test('pruned gap: a start that a restart has abandoned is refused', async (t) => {
  t.match(await closeGap(t, [source(39)], { firstAbandoned: 40 }), { oldest: 39 });
  t.match(await closeGap(t, [source(39)], { firstAbandoned: 39 }), {
    oldest: 0,
    reasons: [/too few .*confirm block 39/],
  });
});

t.test('pruned gap: the summary of abandoned blocks proves no start before them', async (t) => {
  const chain = createChain(hardened);
  const liar = { ...source(30, chain), summary: serve(sign(chain, await draftOf(chain, 44))) };
  t.match(await closeGap(t, [liar], { chain, firstAbandoned: 44 }), { oldest: 30 });
  t.match(await closeGap(t, [liar], { chain, firstAbandoned: 43 }), {
    oldest: 0,
    reasons: [/too few .*confirm block 43/],
  });
});

t.test(
  'pruned gap: the short skip of a liar does not void the attempt of another source',
  async (t) => {
    const distant = (): PrunedSource => ({
      ...source(50),
      blocks: (...range) => new Promise(setImmediate).then(() => source(50).blocks(...range)),
    });
    const sources = [source(4), distant(), distant()];
    t.match(await closeGap(t, sources, { ticks: 1, skipsMax: 3 }), {
      oldest: 50,
      kept: [0, 2, 3, 8, 9],
      events: ['want 5', 'want 51'],
    });
  },
);
