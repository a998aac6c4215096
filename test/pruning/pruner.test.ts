import t, { type Test } from 'tap';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import {
  snapshotPieceKind,
  writeBundleHeader,
  writeSnapshotPiece,
} from '../../ledger/coordination/bundle.ts';
import { JuteWriter } from '../../ledger/coordination/jute.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import type { ChainStart } from '../../ledger/store-interface.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { Pruner, type Retention } from '../../orderer/pruning/pruner.ts';
import type { Summary } from '../../orderer/pruning/summary.ts';
import { memoryStore } from '../support/memory-store.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const header = { gateway: 1, number: 1, height: 1, clockMs: 1 };
const bundle = Buffer.from(writeBundleHeader(new JuteWriter(), header).finish()).toString();

/** Each block has its number as its time, and two envelopes. Block 15 is a config, and block 35 has a gateway's bundle. */
function createChain(bundle: string): SignedChain {
  const chain = new SignedChain(1);
  while (chain.height < 100) {
    if (chain.height === 15) chain.reconfigure(1);
    else chain.extend('a', chain.height === 35 ? bundle : `no ${bundle}`);
  }
  return chain;
}
const usualChain = createChain(bundle);

type Case = Retention & {
  readonly settings?: Partial<ChannelSettings>;
  readonly chain?: SignedChain;
  readonly damaged?: number;
  /** The time of a second call. */
  readonly laterMs?: number;
  readonly laterSettings?: Partial<ChannelSettings>;
  /** Calls `pruneOldest` with this number of bytes. */
  readonly freed?: number;
  /** The height of the summary that a request brings. */
  readonly signed?: number;
  readonly isRequired?: boolean;
};

/** Prunes a ledger in which each tenth block begins a segment, and a block has one byte. */
async function prune(
  t: Test,
  {
    ageMs = Infinity,
    bytes = Infinity,
    settings,
    chain = usualChain,
    damaged,
    laterMs,
    laterSettings,
    freed,
    signed,
    isRequired = true,
  }: Case,
) {
  const store = memoryStore(crypto);
  for (const block of chain.blocks) store.append(toNewBlock(block));
  await store.close();
  if (damaged !== undefined) store.damage(damaged);
  let start: ChainStart | undefined;
  store.pruningPoints = async () =>
    Array.from({ length: 9 }, (_, i) => ({ number: 10 * (i + 1), bytes: 90 - 10 * i }));
  store.prune = async (given) => {
    start = given;
  };
  const configs = new ConfigHistory(readGenesis(crypto, chain.blocks[0]!).config);
  const base = { window: 2, duplicateWindow: 2, pruning: 'allowed' } as const;
  configs.add({ ...chain.config, settings: { ...chain.config.settings, ...base, ...settings } });
  const messages: string[] = [];
  const log = ({ message }: { message: string }) => messages.push(message);
  let nowMs = 100;
  const summaries = {
    current: undefined as Summary | undefined,
    nextHeight: 100,
    isRequired,
    want() {},
    async request() {
      summaries.current = { height: signed ?? 0 } as Summary;
      return 'no quorum';
    },
  };
  const pruner = new Pruner({ summaries, crypto, store, configs, clock: () => nowMs, log });
  const call = () =>
    freed === undefined ? pruner.prune({ ageMs, bytes }) : pruner.pruneOldest(freed);
  await call();
  nowMs = laterMs ?? nowMs;
  if (laterSettings !== undefined) {
    const { settings } = configs.newest;
    configs.add({ ...chain.config, block: 99, settings: { ...settings, ...laterSettings } });
  }
  const result = await call();
  if (start !== undefined)
    t.same(start.previousHash, toNewBlock(chain.blocks[start.oldest - 1]!).headerHash);
  return {
    oldest: start?.oldest ?? 0,
    kept: start?.kept.map(({ number }) => number),
    messages,
    result,
  };
}

t.test('pruner: deletes whole segments beyond either limit, and keeps the configs', async (t) => {
  t.match(await prune(t, { bytes: 45 }), { oldest: 50, kept: { ...[0, 14, 15], length: 3 } });
  t.match(await prune(t, { bytes: 91 }), { oldest: 0 });
  t.match(await prune(t, { ageMs: 70 }), { oldest: 30 });
  t.match(await prune(t, { ageMs: 71 }), { oldest: 20 });
  t.match(await prune(t, { ageMs: 70, bytes: 45 }), { oldest: 50 });
  t.match(await prune(t, { ageMs: 30, bytes: 45 }), { oldest: 70 });
});

t.test('pruner: blocks expire while the chain does not grow', async (t) => {
  const settings = { window: 16 };
  t.match(await prune(t, { ageMs: 70, laterMs: 120, settings }), { oldest: 50 });
});

t.test('pruner: keeps two windows of blocks, and the duplicate window before them', async (t) => {
  const oldestWith = async (window: number, duplicateWindow: number): Promise<number> =>
    (await prune(t, { bytes: 1, settings: { window, duplicateWindow } })).oldest;
  // Blocks 60 to 67 have 16 envelopes. The rebuild of a window of 16 reads block 59, too.
  t.equal(await oldestWith(16, 15), 60);
  t.equal(await oldestWith(16, 16), 50);
  t.equal(await oldestWith(64, 2), 0);
  t.equal(await oldestWith(2, 1_000), 0);
});

t.test('pruner: deletes nothing if the channel forbids it, and warns once', async (t) => {
  const { oldest, messages } = await prune(t, { bytes: 1, settings: { pruning: 'forbidden' } });
  t.strictSame([oldest, messages], [0, ['old blocks are not pruned']]);
});

t.test('pruner: deletes nothing while a block to keep is damaged', async (t) => {
  t.match(await prune(t, { bytes: 45, damaged: 14 }), { oldest: 0, result: { kind: 'damaged' } });
});

t.test('pruner: deletes the oldest segments on request, or says what it needs', async (t) => {
  t.match(await prune(t, { freed: 0 }), { oldest: 10, result: { kind: 'pruned' } });
  t.match(await prune(t, { freed: 25 }), { oldest: 30 });
  const settings = { window: 32, strictBlocks: true };
  t.match(await prune(t, { freed: 25, settings }), {
    oldest: 0,
    result: { kind: 'needed', blocks: 96, transactions: 2 },
  });
});

t.test('pruner: a smaller duplicate window frees blocks without further ones', async (t) => {
  const [settings, laterSettings] = [{ duplicateWindow: 1_000 }, { duplicateWindow: 2 }];
  t.match(await prune(t, { bytes: 1, settings, laterSettings }), { oldest: 90 });
});

const hardened = { strictBlocks: true, hardened: true, window: 8, duplicateWindow: 60 };

t.test(
  'pruner: with hardened, it keeps two windows, and the blocks from the summary on',
  async (t) => {
    const base = { bytes: 1, settings: hardened };
    t.match(await prune(t, { ...base, signed: 100 }), { oldest: 80 });
    t.match(await prune(t, { ...base, signed: 70 }), { oldest: 60 });
    t.match(await prune(t, base), { oldest: 0, result: { kind: 'unsigned', why: 'no quorum' } });
    t.match(await prune(t, { ...base, isRequired: false }), { oldest: 50 }, 'no consenter');
  },
);

t.test('pruner: the duplicate window stays whole while a gateway has written to it', async (t) => {
  const settings = { ...hardened, duplicateWindow: 110 };
  t.match(await prune(t, { bytes: 1, signed: 100, settings }), { oldest: 20 });
});

t.test(
  'pruner: only the bytes of snapshots keep blocks beyond the limit of the disk',
  async (t) => {
    // Two windows of full blocks have 16 bytes.
    const settings = { ...hardened, duplicateWindow: 1_000, blockBytesPreferred: 1 };
    const oldestWith = async (pieceBytes: number, retention: Retention = { bytes: 1 }) => {
      const [digest, bytes] = [new Uint8Array(), new Uint8Array(pieceBytes)];
      const writer = writeBundleHeader(new JuteWriter(), header);
      const begin = writer.beginSized();
      writeSnapshotPiece(writer.byte(snapshotPieceKind).long(0), {
        height: 2,
        index: 0,
        digest,
        bytes,
      });
      const chain = createChain(Buffer.from(writer.endSized(begin).finish()).toString());
      return (await prune(t, { ...retention, signed: 100, settings, chain })).oldest;
    };
    t.equal(await oldestWith(0), 80);
    t.equal(await oldestWith(1), 50);
    t.equal(await oldestWith(3), 0);
    t.equal(await oldestWith(0, { ageMs: 1 }), 0, 'their age is no reason');
  },
);

t.test('pruner: a damaged block that need not be kept does not stop it', async (t) => {
  for (const damaged of [19, 30]) t.match(await prune(t, { ageMs: 70, damaged }), { oldest: 30 });
});
