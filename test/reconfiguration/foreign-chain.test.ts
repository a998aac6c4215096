/** A Byzantine orderer serves the certified blocks of another chain with the same members and keys. */
import { setImmediate } from 'node:timers/promises';
import type { Test } from 'tap';
import t from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { ChainFollower, type RemoteChain } from '../../orderer/reconfiguration/chain-follower.ts';
import { HistoryCheck } from '../../orderer/reconfiguration/history-check.ts';
import { appendRun, verifyCopy } from '../../orderer/verification/received-blocks.ts';
import { inlineBlockVerifier } from '../support/inline-block-verifier.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TwinChain, twinCases } from '../support/twin-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

/** The ledger of a correct orderer with the first `height` blocks of this chain. */
async function openLedger(t: Test, chain: TwinChain, height: number) {
  const home = diskFolder(await makeTempFolder(t));
  await createStore(home);
  const store = await openStore({ home, crypto });
  t.teardown(() => store.close());
  for (const block of chain.blocks.slice(0, height)) store.append(toNewBlock(block));
  const { config, hash: genesis } = readGenesis(crypto, chain.genesis);
  const configs = new ConfigHistory(config);
  await configs.load(crypto, store);
  return { crypto, store, configs, genesis };
}

/** It serves each block that is asked for alone, as an orderer serves those that it keeps. */
const serve = (name: string, { blocks }: TwinChain, oldest = 0): RemoteChain => ({
  ...{ name, oldest, close: () => {} },
  height: async () => blocks.length,
  blocks: async (from, count) =>
    from < oldest && count > 1 ? [] : blocks.slice(from, from + count),
});

/** What the orderer with `height` blocks concludes at its start from this source. */
async function isTakenForOldCopy(t: Test, own: TwinChain, height: number, source: RemoteChain) {
  const { store, configs } = await openLedger(t, own, height);
  const [self, other] = own.config.consenters;
  let result: boolean | undefined;
  const check = new HistoryCheck({
    ...{ self: self!, others: [other!], responsesMin: 1, height, lastSequence: height - 1 },
    ...{ addressesOf: () => [source.name], open: () => source, lacksQuorum: () => false },
    readContext: () => configs.contextAt(crypto, store, height),
    log: () => {},
    onDone: (isOldCopy) => {
      result = isOldCopy;
    },
  });
  for (; !check.isDone; await setImmediate()) check.tick();
  return result;
}

const cases = {
  ...twinCases,
  'the same name, removed before, of an earlier version': [
    {},
    { isOfEarlierVersion: true, timeMs: 1_600_000_000_000 },
  ],
} as const;

for (const [title, [ownOptions, otherOptions]] of Object.entries(cases)) {
  const own = new TwinChain(ownOptions).extend(15);
  const other = new TwinChain(otherOptions).extend(15);

  t.test(`pruned gap: is not crossed into another chain: ${title}`, async (t) => {
    // A correct orderer prunes only below the horizon, which this config moves.
    const own = new TwinChain(ownOptions).extend(15).reconfigure();
    const ledger = await openLedger(t, own, 3);
    const { store } = ledger;
    // The liar's claim is the lowest, so it is asked first. The correct orderers answer after that.
    let hasRefused = false;
    const late = (name: string): RemoteChain => {
      const source = serve(name, own, 12);
      const blocks: RemoteChain['blocks'] = async (...range) =>
        hasRefused ? source.blocks(...range) : [];
      return { ...source, blocks };
    };
    const sources = { 2: late('2'), 3: late('3'), 4: serve('4', other, 11) };
    const follower = new ChainFollower({
      ...{ ...ledger, mayPrune: () => true, blockVerifier: inlineBlockVerifier(crypto) },
      summaries: { async keep() {}, want() {} },
      log: ({ message, from }) => {
        hasRefused ||= from === '4' && /not skipped/.test(message);
      },
      port: {
        addresses: () => Object.keys(sources),
        addressesOf: ({ id }) => [`${id}`],
        open: (name) => sources[name as '2'],
        append: (block) => store.append(block),
        onConflict: (number) => t.fail(`conflict at block ${number}`),
      },
    });
    for (; store.height < own.blocks.length; await setImmediate()) follower.tick();
    follower.close();
    t.same(Buffer.from(store.tip), Buffer.from(toNewBlock(own.blocks.at(-1)!).headerHash));
  });

  t.test(
    `history check: the own signature in another chain is no forgotten one: ${title}`,
    async (t) => {
      const later = new TwinChain(otherOptions).extend(5).reconfigure().extend(70);
      for (const source of [serve('4', other), serve('4', later, 10)])
        t.equal(await isTakenForOldCopy(t, own, 3, source), false);
    },
  );

  t.test(
    `catch-up: blocks of another chain are no conflict, and bring no config: ${title}`,
    async (t) => {
      const ledger = await openLedger(t, own, 5);
      const foreign = new TwinChain(otherOptions).extend(2).reconfigure().blocks;
      const context = { crypto, config: own.config };
      const unexpected = (block: NewBlock | number) => t.fail('the run had an effect', { block });
      const next = verifyBlocks(context, 5, other.blocks.slice(5, 7));
      t.type(appendRun(next, ledger, ledger.store, unexpected, unexpected), 'string');
      appendRun(
        verifyBlocks(context, 2, foreign.slice(2)),
        ledger,
        ledger.store,
        unexpected,
        unexpected,
      );
      t.equal(ledger.configs.newest.block, 0);
    },
  );

  t.test(`block repair: a block of another chain is no copy: ${title}`, async (t) => {
    const ledger = await openLedger(t, own, 5);
    // The ledger has lost the hashes of the blocks 3 and 4, too.
    const conflictsWith = (block: Pick<NewBlock, 'number' | 'headerHash'>) =>
      block.number < 3 && ledger.store.conflictsWith(block);
    const context = { ...ledger, store: { conflictsWith } };
    for (const number of [3, 4]) {
      const previous = number === 4 ? toNewBlock(own.blocks[3]!) : undefined;
      t.type(verifyCopy(context, number, other.blocks[number]!, previous), 'string');
      t.type(verifyCopy(context, number, own.blocks[number]!, previous), 'object');
    }
  });
}

t.test(
  'history check: a forgotten block is found in a later epoch, also behind pruned ones',
  async (t) => {
    for (const options of [{ strictBlocks: true }, { isOfEarlierVersion: true }]) {
      const own = new TwinChain(options).extend(5).reconfigure().extend(2).reconfigure().extend(70);
      for (const oldest of [0, 12])
        t.equal(await isTakenForOldCopy(t, own, 3, serve('2', own, oldest)), true);
    }
  },
);

t.test(
  'history check: a block of the branch that a restart abandoned is no forgotten one',
  async (t) => {
    const own = new TwinChain({ strictBlocks: true }).extend(10);
    const abandoned = own.blocks.splice(3);
    own.restart();
    const source = serve('4', { blocks: [...own.blocks.slice(0, 3), ...abandoned] } as TwinChain);
    t.equal(await isTakenForOldCopy(t, own, 4, source), false);
  },
);

t.test(
  'catch-up: another block that a quorum has signed in this epoch is a conflict',
  async (t) => {
    const own = new TwinChain().extend(3);
    const ledger = await openLedger(t, own, 4);
    own.blocks.pop();
    const run = verifyBlocks({ crypto, config: own.config }, 4, own.extend(2).blocks.slice(4));
    const conflicts: number[] = [];
    appendRun(
      run,
      ledger,
      ledger.store,
      () => t.fail('appended'),
      (number) => conflicts.push(number),
    );
    t.strictSame(conflicts, [3]);
  },
);
