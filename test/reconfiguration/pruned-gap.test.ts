import t, { type Test } from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { PrunedGap, type PrunedSource } from '../../orderer/reconfiguration/pruned-gap.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const chain = new SignedChain(4);
for (let number = 1; number < 20; number++) {
  if (number === 3 || number === 9) chain.reconfigure(4);
  else chain.extend(`${number}`);
}

let addresses = 0;
const source = (oldest: number, blocks = chain.blocks): PrunedSource => ({
  name: `address ${++addresses}`,
  oldest,
  blocks: async (from) => blocks.slice(from, from + 1),
});

/** Runs the gap with a ledger of `height` blocks, until it has skipped or has nothing to do. */
async function closeGap(
  t: Test,
  sources: readonly PrunedSource[],
  mayPrune = true,
  { height = 3, empty = [] as PrunedSource[] } = {},
) {
  const home = diskFolder(t.testdir());
  await createStore(home);
  const store = await openStore({ home, crypto });
  for (const block of chain.blocks.slice(0, height)) store.append(toNewBlock(block));
  const { config } = readGenesis(crypto, chain.blocks[0]!);
  const configs = new ConfigHistory(config);
  const reasons: unknown[] = [];
  let hasSkipped = false;
  const port = { addressesOf: ({ id }: { id: number }) => [`orderer ${id}`, `proxy of ${id}`] };
  const gap = new PrunedGap(
    { crypto, configs, store, mayPrune, port, log: ({ why }) => why && reasons.push(why) },
    () => {
      hasSkipped = true;
    },
  );
  for (let idle = 0; !hasSkipped && idle < 30; idle = gap.isBusy ? 0 : idle + 1) {
    gap.tick([...sources, ...empty], empty);
    // A silent source is abandoned after many ticks, and the disk must not be taken for one.
    await new Promise((resolve) => (silence.isWaiting ? resolve(0) : setTimeout(resolve, 5)));
  }
  const reloaded = new ConfigHistory(config);
  await reloaded.load(crypto, store);
  const known = [configs, reloaded].map((history) => history.upTo(99).map(({ block }) => block));
  await store.close();
  return { height: store.height, kept: [...store.kept].sort(), known, reasons };
}

const silence = { isWaiting: false };

t.test('pruned gap: continues at the lowest claim, and keeps the configs', async (t) => {
  t.strictSame(await closeGap(t, [source(15), source(12), source(19)]), {
    height: 12,
    kept: [0, 2, 3, 8, 9],
    known: [
      [0, 3, 9],
      [0, 3, 9],
    ],
    reasons: [],
  });
});

t.test('pruned gap: the claim of one orderer changes nothing', async (t) => {
  t.match(await closeGap(t, [source(0), source(3), source(19)]), {
    height: 3,
    kept: { length: 0 },
  });
});

t.test('pruned gap: a new orderer believes a single survivor if all others are new', async (t) => {
  const close = (height: number, ...empty: PrunedSource[]) =>
    closeGap(t, [source(12)], true, { height, empty });
  t.match(await close(1, source(0), source(0)), { height: 12 });
  t.match(await close(3, source(0), source(0)), { height: 3 }, 'not if it has blocks to lose');
  const empty = [source(0), source(0)];
  t.match(
    await closeGap(t, [source(12), source(0)], true, { height: 1, empty }),
    { height: 1 },
    'nor while one has not answered',
  );
  t.match(await close(1, source(0)), {
    height: 1,
    reasons: { length: 1, 0: /pruned block 1, and 2 must/ },
  });
});

t.test('pruned gap: an orderer with two addresses has one claim', async (t) => {
  const [first, second] = [source(18), source(19)];
  const sources = [source(0), { ...first, name: 'orderer 2' }, { ...second, name: 'proxy of 2' }];
  t.match(await closeGap(t, sources), { height: 3, kept: { length: 0 } });
});

t.test('pruned gap: an orderer that keeps the whole chain skips nothing', async (t) => {
  const { height, reasons } = await closeGap(t, [source(12), source(12), source(12)], false);
  t.equal(height, 3);
  t.match(reasons, { length: 1, 0: /set ledger.keepDays/ });
});

t.test('pruned gap: a source with another chain is passed over', async (t) => {
  const foreign = new SignedChain(4);
  for (let number = 1; number < 6; number++) foreign.extend('foreign');
  const result = await closeGap(t, [source(5, foreign.blocks), source(12), source(19)]);
  t.match(result, { height: 12, reasons: [/^block 5 has an invalid signature/] });
});

t.test('pruned gap: a silent source is passed over', async (t) => {
  const blocks = (): Promise<never> => {
    silence.isWaiting = true;
    return new Promise(() => {});
  };
  const next = source(12);
  const answer: PrunedSource['blocks'] = (...range) => {
    silence.isWaiting = false;
    return next.blocks(...range);
  };
  const sources = [{ ...source(5), blocks }, { ...next, blocks: answer }, source(19)];
  t.match(await closeGap(t, sources), { height: 12 });
});
