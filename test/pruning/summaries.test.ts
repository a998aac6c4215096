/** The summaries of one orderer. The test speaks for the three others, and moves the time. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import type { PrunedSource } from '../../orderer/pruning/proven-start.ts';
import { Summaries } from '../../orderer/pruning/summaries.ts';
import { encodeStatement } from '../../orderer/pruning/summary.ts';
import { readSummaryFile, summaryFileName } from '../../orderer/pruning/summary-file.ts';
import {
  decodeSummaryMessage,
  encodeSummaryMessage,
  type SummaryMessage,
} from '../../orderer/pruning/summary-signing.ts';
import { memoryDisk } from '../support/memory-folder.ts';
import { memoryStore } from '../support/memory-store.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';
import { createChain, draftOf, serve, sign } from './signed-summary.ts';

const chain = createChain();
const signed = async (height: number, positions?: number[]) =>
  sign(chain, await draftOf(chain, height), positions);

/** The ledger has 40 blocks, so 24 is the settled height. Each draft takes 100 ms. */
async function start(
  t: Test,
  { oldest = 0, assembled = 40, sources = [] as NonNullable<PrunedSource['summary']>[] } = {},
) {
  const store = Object.assign(memoryStore(crypto), { oldest });
  for (const block of chain.blocks) store.append(toNewBlock(block));
  await store.close();
  const home = memoryDisk().mount();
  await home.folder('ledger').make();
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  const summaries = new Summaries({
    ...{ crypto, store, home, bulk: referenceBulk, log() {} },
    configs: new ConfigHistory(chain.config),
    assembledHeight: () => assembled,
    timers: {
      nowMs: () => nowMs,
      after(ms, callback) {
        timers.set(callback, nowMs + ms);
        return () => timers.delete(callback);
      },
    },
    transparencyLog: {
      async readStart() {
        nowMs += 100;
        return new Uint8Array(0);
      },
    },
    remoteChains: {
      addresses: () => Object.keys(sources),
      open: (name) => ({
        name,
        blocks: async () => [],
        summary: sources[Number(name)]!,
        close() {},
      }),
    },
  });
  t.teardown(() => summaries.close());
  const sent: (SummaryMessage & { to: number })[] = [];
  const { config, signers } = chain;
  const send = (to: number, frame: Uint8Array) =>
    void sent.push({ ...decodeSummaryMessage(frame)!, to });
  summaries.onEpoch(config, {
    config,
    self: 0,
    signer: signers[0]!,
    send,
    onHeight: () => () => {},
  });
  /** Returns what was sent meanwhile. */
  async function advance(ms: number) {
    for (let left = ms; left > 0; left -= 5, nowMs += 5) {
      await nextTurn();
      for (const [callback, dueMs] of timers) if (dueMs <= nowMs) callback();
    }
    return sent.splice(0);
  }
  function receive(from: number, message: SummaryMessage, ms = 1_000) {
    summaries.onFrame(from, encodeSummaryMessage(message));
    return advance(ms);
  }
  return { summaries, store, home, advance, receive };
}

t.test('summaries: a consenter signs what its ledger has, up to the settled height', async (t) => {
  const { receive, summaries } = await start(t);
  for (const height of [0, 25, 2 ** 50])
    t.strictSame(await receive(1, { kind: 'request', height }), []);
  const signature = new Uint8Array((await signed(24)).signatures.get(0)!);
  t.strictSame(await receive(1, { kind: 'request', height: 24 }), [
    { kind: 'signature', height: 24, signature, to: 1 },
  ]);
  t.equal(summaries.onFrame(1, Uint8Array.of(1, 2)), false);
});

t.test(
  'summaries: a peer that keeps asking gets a fifth of the time, and delays no other',
  async (t) => {
    const { receive } = await start(t);
    let answers = 0;
    for (let step = 0; step < 40; step++)
      answers += (await receive(3, { kind: 'request', height: 10 + (step % 13) }, 50)).length;
    t.ok(answers > 1 && answers <= 5, `${answers} answers`);
    t.ok((await receive(1, { kind: 'request', height: 24 }, 100)).some(({ to }) => to === 1));
  },
);

t.test(
  'summaries: valid signatures of a quorum make one, and all get its certificate',
  async (t) => {
    const { summaries, receive, advance, home } = await start(t);
    const statement = encodeStatement(await draftOf(chain, 24));
    const signatureOf = (signer: number) =>
      ({
        kind: 'signature',
        height: 24,
        signature: chain.signers[signer]!.sign(statement),
      }) as const;
    const result = summaries.request(21);
    t.match(
      await advance(200),
      [1, 2, 3].map((to) => ({ kind: 'request', height: 24, to })),
    );
    for (const from of [3, 1, 1]) await receive(from, signatureOf(1), 100);
    t.equal(summaries.current, undefined);
    t.match(
      await receive(2, signatureOf(2)),
      [1, 2, 3].map((to) => ({ kind: 'certificate', to })),
    );
    t.equal(await result, undefined);
    t.equal((await readSummaryFile(crypto, home))?.height, 24);
    t.match(await receive(3, { kind: 'request', height: 20 }), [
      { kind: 'certificate', height: 24 },
    ]);
  },
);

t.test('summaries: the certificate of a peer counts if it is valid and newer', async (t) => {
  const { summaries, receive, store } = await start(t);
  await receive(3, { kind: 'certificate', ...(await signed(20, [2, 3])) });
  t.equal(summaries.current, undefined);
  await receive(3, { kind: 'certificate', ...(await signed(20)) });
  store.damage(18);
  await receive(3, { kind: 'certificate', ...(await signed(24)) });
  t.equal(summaries.current?.height, 24, 'the last summary stands for the earlier blocks');
  await summaries.keep(await signed(22));
  t.equal(summaries.current?.height, 24);
});

t.test('summaries: one of another chain, or below the ledger, does not count', async (t) => {
  const { summaries, store } = await start(t);
  await summaries.keep(sign(chain, { ...(await draftOf(chain, 24)), tip: new Uint8Array(32) }));
  t.equal(summaries.current, undefined);
  await summaries.keep(await signed(20));
  t.equal(summaries.current?.height, 20);
  store.oldest = 20;
  t.equal(summaries.current, undefined);
});

t.test('summaries: a lost one is fetched from one source, whatever the others do', async (t) => {
  const sources = [
    serve(await signed(20)),
    () => new Promise<never>(() => {}),
    serve(await signed(24, [3])),
  ];
  const { summaries, advance, home } = await start(t, { oldest: 19, sources });
  t.match(await summaries.check(), /missing or damaged/);
  await advance(3_000);
  t.equal(summaries.current?.height, 20);
  await home.remove(summaryFileName);
  t.match(await summaries.check(), /missing or damaged/, 'a running orderer writes it again');
  t.equal(await summaries.check(), undefined);
});

t.test('summaries: one that a damaged ledger cannot compute is fetched', async (t) => {
  const { summaries, receive, store } = await start(t, { sources: [serve(await signed(20))] });
  store.damage(18);
  await receive(3, { kind: 'certificate', ...(await signed(20)) });
  t.equal(summaries.current?.height, 20);
});

t.test('summaries: an orderer that only copies the chain may prune without one', async (t) => {
  t.equal((await start(t, { assembled: 23 })).summaries.isRequired, false);
  const { summaries } = await start(t, { assembled: 24, oldest: 5 });
  t.equal(summaries.isRequired, true);
  summaries.onEpoch(chain.config, undefined);
  t.strictSame([summaries.isRequired, await summaries.check()], [false, undefined]);
});

t.test('summaries: a newer one does not spoil the pieces of one that is being read', async (t) => {
  const { summaries, store } = await start(t);
  const [older, newer] = [await signed(20), await signed(24)];
  await summaries.keep(older);
  summaries.readPiece(10, 0);
  await summaries.keep(newer);
  t.strictSame(summaries.readPiece(20, 0), newer.bytes);
  t.strictSame(summaries.readPiece(10, 50), older.bytes.subarray(50));
  store.oldest = 20;
  t.strictSame(summaries.readPiece(10, 0), newer.bytes);
});

t.test(
  'summaries: one of a longer chain is reported, and gives way to the right one',
  async (t) => {
    const { summaries, advance } = await start(t, {
      oldest: 19,
      sources: [serve(await signed(20))],
    });
    await summaries.keep(sign(chain, { ...(await draftOf(chain, 24)), height: 41 }));
    t.match(await summaries.check(), /ahead of the ledger/);
    await advance(3_000);
    t.strictSame([summaries.current?.height, await summaries.check()], [20, undefined]);
  },
);
