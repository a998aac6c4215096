/** A new orderer copies a chain of which a liar has an abandoned branch. */
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeEnvelope } from '../../ledger/envelope.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { systemTimers } from '../../orderer/runtime/system-timers.ts';
import { anchorOf } from '../support/anchors.ts';
import { startLoneOrderer } from '../support/lone-orderer.ts';
import { administrator, ModelChain, members } from '../support/model-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const entries = members.map(({ counter: _, ...member }) => member);
const chain = new ModelChain('byzantine', entries.slice(0, 4));
chain.appendConfig(chain.update({ settings: { strictBlocks: true, hardened: true } }));
const [abandoned, kept] = [1, 2].map((byte) => [
  ...chain.blocks,
  chain.certify(encodeEnvelope(Uint8Array.of(0x12, 1, byte), Uint8Array.of(1)), 3),
]) as [Uint8Array[], Uint8Array[]];
const consenters = [...entries.slice(0, 3), entries[4]!];
const restarted = [
  ...kept,
  operatorRestartBlock(nodeCrypto, chain.config, kept[2]!, [administrator], { consenters }),
];
const tipOf = (blocks: readonly Uint8Array[]) => toHex(toNewBlock(blocks.at(-1)!).headerHash);

/** Starts orderer `self`. `served`: by address, which has the numbers of its consenters. */
async function follow(
  t: Test,
  self: number,
  served: Record<string, readonly Uint8Array[]>,
  oldest: Record<string, number> = {},
  delaysMs: Record<string, number> = {},
  anchor = chain.blocks[0]!,
) {
  let nowMs = 0;
  const due = new Map<() => void, number>();
  function after(ms: number, callback: () => void) {
    due.set(callback, nowMs + ms);
    return () => void due.delete(callback);
  }
  const addresses = () => Object.keys(served);
  const { epochs, store, tick } = await startLoneOrderer(t, chain.blocks, {
    anchored: readAnchor(nodeCrypto, anchor).configs,
    isSelf: ({ id }) => id === self,
    signer: () => members[self - 1]!.signer,
    timers: { ...systemTimers, nowMs: () => nowMs, after },
    remoteChains: {
      addresses,
      addressesOf: ({ id }) => addresses().filter((address) => address.includes(`${id}`)),
      open: (name) => ({
        ...{ name, oldest: oldest[name] ?? 0, close() {} },
        height: async () => served[name]!.length,
        async blocks(from, count) {
          if (name in delaysMs)
            await new Promise<void>((resolve) => after(delaysMs[name]!, resolve));
          return from < (oldest[name] ?? 0) ? [] : served[name]!.slice(from, from + count);
        },
      }),
    },
  });
  async function findTip(ticks = 600): Promise<string> {
    for (let left = ticks; left > 0; left--) {
      nowMs += 10;
      for (const [callback, ms] of due) if (ms <= nowMs && due.delete(callback)) callback();
      await tick(1);
    }
    return toHex(store.tip);
  }
  return { guard: epochs.fetchGuard, findTip };
}

t.test('fetch guard: a consenter is one witness, however many addresses it has', async (t) => {
  const { findTip } = await follow(t, 6, {
    '1': abandoned,
    '1b': abandoned,
    other: abandoned,
    '2': restarted,
  });
  t.equal(await findTip(), tipOf(chain.blocks.slice(0, 1)));
});

t.test(
  'fetch guard: one source suffices for the orderer that its restart block has added',
  async (t) => {
    const { findTip } = await follow(t, 5, { '1': abandoned, '2': restarted });
    t.equal(await findTip(), tipOf(restarted));
  },
);

t.test('fetch guard: one source suffices for old blocks if two have the newest', async (t) => {
  const mixed = restarted.with(2, abandoned[2]!);
  const { findTip } = await follow(
    t,
    6,
    { '1': mixed, '2': restarted, '3': restarted },
    { '3': 3 },
  );
  t.equal(await findTip(), tipOf(restarted));
});

t.test(
  'fetch guard: takes the chain that a restart names, until the restart ends the epoch',
  async (t) => {
    const { guard, findTip } = await follow(t, 6, { '1': abandoned, '2': kept });
    guard.follow({ number: 2, hash: tipOf(abandoned) });
    guard.onRestart();
    t.equal(await findTip(), tipOf(chain.blocks.slice(0, 1)));
    guard.follow({ number: 2, hash: tipOf(kept) });
    t.equal(await findTip(), tipOf(kept));
  },
);

t.test('fetch guard: takes no block that hashes do not link to the named tip', async (t) => {
  for (const [served, named] of [
    [abandoned, kept],
    [restarted.with(2, abandoned[2]!), restarted],
  ] as const) {
    const { guard, findTip } = await follow(t, 6, { '1': served });
    guard.follow({ number: named.length - 1, hash: tipOf(named) });
    t.equal(await findTip(), tipOf(chain.blocks.slice(0, 1)));
  }
});

t.test('fetch guard: an address is one witness, however many consenters have it', async (t) => {
  const listed = new ModelChain('byzantine', entries.slice(0, 4));
  listed.appendConfig(listed.update({ settings: { strictBlocks: true, hardened: true } }));
  const published = entries.slice(0, 4).map((entry) => ({
    ...entry,
    addresses: { api: `http://h${entry.id}.example:8001`, transport: `h${entry.id}.example:7001` },
  }));
  listed.appendConfig(listed.update({ consenters: published }));
  const { findTip } = await follow(t, 6, { '1 and 2': listed.blocks });
  t.equal(await findTip(), tipOf(chain.blocks.slice(0, 1)));
});

/** Its blocks can be confirmed only by an anchor, because one of the four first consenters is left. */
function createShrunkChain(): ModelChain {
  const shrunk = new ModelChain('byzantine', entries.slice(0, 4));
  shrunk.appendConfig(shrunk.update({ settings: { strictBlocks: true, hardened: true } }));
  for (const count of [3, 2, 1])
    shrunk.appendConfig(shrunk.update({ consenters: entries.slice(0, count) }));
  return shrunk;
}

t.test('fetch guard: a channel that has shrunk needs no more witnesses than it has', async (t) => {
  const { blocks } = createShrunkChain();
  const { findTip } = await follow(t, 6, { '1': blocks });
  t.equal(await findTip(), tipOf(blocks));
});

t.test(
  'fetch guard: confirms the last block of a summary that is newer than the anchor',
  async (t) => {
    const shrunk = createShrunkChain();
    const { guard } = await follow(t, 6, { '1': shrunk.blocks });
    async function isConfirmed(number: number): Promise<boolean> {
      for (let attempt = 0; attempt < 50; attempt++) {
        if ((await guard.confirm([toNewBlock(shrunk.blocks[number]!)], [chain.config])) > 0)
          return true;
        await new Promise(setImmediate);
      }
      return false;
    }
    t.ok(await isConfirmed(4));
    shrunk.appendConfig(shrunk.update({ settings: { pruning: 'allowed' } }));
    t.ok(await isConfirmed(5), 'although the ledger has not grown');
    t.ok(await isConfirmed(2), 'the earlier blocks stay confirmed');
  },
);

t.test('fetch guard: witnesses count although a block takes them three seconds', async (t) => {
  const { findTip } = await follow(t, 5, { 1: kept, 2: kept }, {}, { 1: 3_000, 2: 3_000 });
  t.equal(await findTip(2_000), tipOf(kept));
});

t.test('fetch guard: a silent liar is not waited for when the others deny its block', async (t) => {
  const { guard } = await follow(t, 5, { 1: abandoned, 2: kept, 3: kept }, {}, { 1: Infinity });
  const answer = guard.confirm([toNewBlock(abandoned[2]!)], [chain.config]);
  t.equal(await Promise.race([answer, new Promise(setImmediate)]), 0);
});

t.test(
  'fetch guard: below a given anchor, no number of former consenters confirms a block',
  async (t) => {
    const liars = { '1': abandoned, '2': abandoned, '3': abandoned };
    for (const [served, expected] of [
      [liars, kept.slice(0, 1)],
      [{ ...liars, '4': restarted }, restarted],
    ] as const) {
      const { findTip } = await follow(t, 6, served, {}, {}, anchorOf(restarted));
      t.equal(await findTip(), tipOf(expected));
    }
  },
);

t.test(
  'fetch guard: the headers of one source link the blocks of another to the given anchor',
  async (t) => {
    const { findTip } = await follow(
      t,
      6,
      { '1': kept, '4': restarted },
      { '4': 2 },
      {},
      anchorOf(restarted),
    );
    t.equal(await findTip(), tipOf(restarted));
  },
);

t.test('config history: a ledger may end before the anchor, and must not pass it by', async (t) => {
  const { genesis, configs } = readAnchor(nodeCrypto, anchorOf(restarted));
  const history = new ConfigHistory(genesis);
  history.add(configs[1]!);
  t.doesNotThrow(() => history.requireAnchored(configs, 3));
  t.throws(() => history.requireAnchored(configs, 4), /anchor of block 3/);
});
