/** Where the Merkle tree of an orderer begins whose first blocks are pruned, if a liar answers, too. */
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { decodeMessage, encodeMessage, type Offer } from '../../proofs/log/messages.ts';
import { decodeState } from '../../proofs/log/tree-state.ts';
import { isRefusal } from '../../proofs/log-reads.ts';
import { memoryDisk } from '../support/memory-folder.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { ListedLedger, LogGroup, type Member, whenAvailable } from './log-group.ts';

const chain = new SignedChain(4, 0, {
  proofs: true,
  pruning: 'allowed',
  strictBlocks: true,
  hardened: true,
});
while (chain.height < 60) chain.extend(...'abcdefghi');

const silent = () => undefined;

async function prune({ log, store }: Member, oldest: number): Promise<void> {
  await log.beforePruning(store.height);
  store.oldest = oldest;
  await log.afterPruning(0);
}

/** Two correct orderers have the hashes from the blocks 30 and 35 on, and the liar has all. */
async function startGroup(t: Test, lie: (offer: Offer) => Offer | undefined = silent) {
  const group = new LogGroup(chain);
  t.teardown(() => group.close());
  const [first, second, liar] = group.members as [Member, Member, Member];
  await Promise.all([prune(first, 30), prune(second, 35), group.members[3]!.log.close()]);
  liar.tamper = (frame) => {
    const message = decodeMessage(frame)!;
    const offer = 'start' in message ? lie(message) : undefined;
    return offer && encodeMessage(offer);
  };
  const startAt = (block: number) => whenAvailable(() => liar.log.readStart(block));
  /** Starts an orderer that has the blocks from 30 on, and no tree. */
  const add = () =>
    group.start(
      3,
      memoryDisk().mount(),
      Object.assign(new ListedLedger(chain.blocks), { oldest: 30 }),
    );
  /** The first block of its tree, after this many starts. Fails if the tree is not the true one. */
  async function firstBlockOf({ log, messages }: Member, starts = 1): Promise<number> {
    while (messages.filter((message) => message === 'Merkle tree fetched').length < starts)
      await sleep(5);
    t.ok(Buffer.from(await whenAvailable(() => log.readStart(59))).equals(await startAt(59)));
    let block = 30;
    while (isRefusal(await log.readStart(block))) block++;
    return block;
  }
  return { group, first, second, startAt, add, firstBlockOf };
}

const moved = (offer: Offer, height: number): Offer => ({
  ...offer,
  start: { ...offer.start, firstBlock: height, height },
});
const falsified = (offer: Offer): Offer => ({
  ...offer,
  start: {
    ...offer.start,
    edge: offer.start.edge.map((items, level) => items.map((byte) => byte ^ level)),
  },
});

t.test('tree start: it is the earliest that b+1 orderers send, whatever one offers', async (t) => {
  const lies = [falsified, (offer: Offer) => moved(offer, 58), (offer: Offer) => moved(offer, 1e6)];
  await Promise.all(
    lies.map(async (lie) => {
      const { add, firstBlockOf } = await startGroup(t, lie);
      t.equal(await firstBlockOf(add()), 35);
    }),
  );
});

t.test(
  'tree start: one orderer suffices if it proves its start against the signed one',
  async (t) => {
    const early = decodeState(await (await startGroup(t)).startAt(29))!;
    const lies: ((offer: Offer) => Offer)[] = [
      falsified,
      (offer) => moved(offer, 31),
      (offer) => ({ kind: 'start', start: offer.start }),
      (offer) => ({
        ...offer,
        start: { ...offer.start, size: early.size, firstIndex: 0, edge: early.edge },
      }),
      (offer) =>
        'entry' in offer ? { ...moved(offer, 31), entry: offer.entry.with(7, 31) } : offer,
    ];
    await Promise.all(
      lies.map(async (lie) => {
        const { group, first, startAt, add, firstBlockOf } = await startGroup(t, lie);
        group.signedStart = await startAt(50);
        first.tamper = silent;
        t.equal(await firstBlockOf(add()), 35);
      }),
    );
  },
);

t.test(
  'tree start: without answers it is the signed one, and an earlier one replaces that',
  async (t) => {
    const { group, first, second, startAt, add, firstBlockOf } = await startGroup(t);
    group.signedStart = await startAt(50);
    first.tamper = second.tamper = silent;
    const added = add();
    t.equal(await firstBlockOf(added), 50);
    first.tamper = (frame) => frame;
    t.equal(await firstBlockOf(added, 2), 30);
  },
);

t.test('tree start: it is found while the others prune each block that they offer', async (t) => {
  const { first, second, add, firstBlockOf } = await startGroup(t);
  first.tamper = second.tamper = (frame) => {
    const oldest = Math.max(first.store.oldest, second.store.oldest);
    void Promise.all([
      prune(first, Math.min(oldest + 1, 56)),
      prune(second, Math.min(oldest + 2, 57)),
    ]);
    return frame;
  };
  await firstBlockOf(add());
  t.ok(second.store.oldest < 57, 'they are still pruning');
});

t.test('tree start: a block that no orderer repairs is passed over', async (t) => {
  const { group, firstBlockOf } = await startGroup(t);
  const added = group.start(
    3,
    memoryDisk().mount(),
    Object.assign(new ListedLedger(chain.blocks), { damaged: 20 }),
  );
  await t.rejects(added.log.beforePruning(25), /block 20 cannot be read/);
  group.skippedMs = 10_000;
  await added.log.beforePruning(25);
  await added.log.readStart(59);
  t.equal(await firstBlockOf(added), 35);
});
