import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { BlockRepair, repairFrom } from '../../orderer/catch-up/block-repair.ts';
import {
  type BlockRange,
  decodeBlocksRequest,
  encodeBlocksResponse,
} from '../../orderer/catch-up/peer-source.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { memoryStore } from '../support/memory-store.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const text = 'long enough for the damage to hit it'.repeat(50);
const chain = new SignedChain(4);
/** The same consenters have certified these, as before a restore. */
const abandoned = chain.fork();
for (let number = 1; number < 40; number++) {
  chain.extend(text);
  abandoned.extend('other');
}
const { config, hash: genesis } = readGenesis(crypto, chain.blocks[0]!);
const numbers = [...chain.blocks.keys()];
const scattered = numbers.filter((number) => number % 4 < 2);

/** Undefined: it does not answer. */
type Peer = (
  range: BlockRange,
) => { blocks: readonly Uint8Array[]; delayTicks?: number } | undefined;

const correct = ({ from, to }: BlockRange) => ({ blocks: chain.blocks.slice(from, to) });
const refusing = () => ({ blocks: [] });
const prunedBelow = (oldest: number) => (range: BlockRange) =>
  range.from < oldest ? refusing() : correct(range);
const liars: Readonly<Record<string, Peer>> = {
  'is silent': () => undefined,
  refuses: refusing,
  'drips slowly': ({ from }) => ({ blocks: [chain.blocks[from]!], delayTicks: 45 }),
  'drips quickly': ({ from }) => ({ blocks: [chain.blocks[from]!] }),
  'serves abandoned blocks': ({ from, to }) => ({ blocks: abandoned.blocks.slice(from, to) }),
  'serves other numbers': ({ from }) => ({ blocks: chain.blocks.slice(from + 1) }),
};

/** The damage is found before the repair exists, as at the start of an orderer or in an earlier epoch. */
async function createRepair(damaged: readonly number[], peers: readonly Peer[]) {
  const store = memoryStore(crypto);
  for (const block of chain.blocks) store.append(toNewBlock(block));
  for (const number of damaged) store.damage(number);
  await store.scrub(() => {});
  const logged: string[] = [];
  const log = ({ message }: { message: string }) => logged.push(message);
  const context = { crypto, configs: new ConfigHistory(config), genesis, store, log };
  const responses: { peer: number; frame: Uint8Array; dueTick: number }[] = [];
  let tick = 0;
  const send = (peer: number, _kind: number, request: Uint8Array): boolean => {
    const range = decodeBlocksRequest(request)!;
    const { blocks, delayTicks = 0 } = peers[peer]!(range) ?? {};
    if (blocks)
      responses.push({
        peer,
        frame: encodeBlocksResponse(range.from, blocks),
        dueTick: tick + delayTicks,
      });
    return true;
  };
  const onFatal = (error: Error) => t.error(error);
  const repair = new BlockRepair({
    ...context,
    transport: { send },
    peers: [...peers.keys()],
    onFatal,
  });
  /** Returns the blocks that are still damaged. */
  async function run(ticks: number): Promise<number[]> {
    for (const end = tick + ticks; tick < end; tick++) {
      repair.tick();
      for (const { peer, frame } of responses.filter(({ dueTick }) => dueTick === tick)) {
        repair.onBlocksResponse(peer, frame);
        frame.fill(0); // The transport uses its memory again.
      }
      await nextTurn();
    }
    return [...store.damagedBlocks.keys()];
  }
  return { ...context, repair, run, logged, responses };
}

for (const [lie, liar] of Object.entries(liars)) {
  t.test(`block repair: a peer that ${lie} delays it by no tick`, async (t) => {
    const { run, store, logged } = await createRepair(scattered, [liar, correct, correct]);
    t.strictSame(await run(scattered.length / 2), []);
    t.ok(Buffer.concat(await store.blocks(0, 99, 2 ** 30)).equals(Buffer.concat(chain.blocks)));
    const writes = logged.filter((message) => message === 'damaged block repaired');
    t.equal(writes.length, scattered.length, 'each block is written once');
  });
}

t.test('block repair: a block is requested when it is read, and its reader goes on', async (t) => {
  const { store, repair, run } = await createRepair([], [correct]);
  t.equal(repair.isBusy, false);
  for (const number of [6, 7, 8]) store.damage(number);
  await store.block(7);
  const repaired = repair.waitForRepair(7);
  await repair.firstWait;
  t.match(repair, { isBusy: true, awaitedBlock: 7 });
  await run(2);
  t.strictSame([repair.isBusy, repair.awaitedBlock], [false, undefined]);
  await repaired;
  t.match(await store.scrub(() => {}), { damaged: 0 }, 'and so are its neighbours');
});

t.test('block repair: each request takes one response, and an invalid one is blamed', async (t) => {
  const { repair, run } = await createRepair([0], [() => undefined]);
  const foreign = encodeBlocksResponse(0, new SignedChain(4).blocks);
  t.equal(repair.onBlocksResponse(0, foreign), undefined, 'not requested yet');
  await run(1);
  t.equal(repair.onBlocksResponse(0, encodeBlocksResponse(40, [])), undefined, 'of a transfer');
  t.equal(repair.onBlocksResponse(0, foreign), false);
  t.equal(repair.onBlocksResponse(0, foreign), undefined);
});

t.test('block repair: a response counts although it takes longer than the timeout', async (t) => {
  const slow: Peer = (range) => ({ ...correct(range), delayTicks: 120 });
  t.strictSame(await (await createRepair([3], [refusing, slow])).run(121), []);
});

t.test(
  'block repair: blocks that no peer has hold up no other, and are requested again',
  async (t) => {
    const peers: Peer[] = [prunedBelow(5)];
    const { run, repair, logged, responses } = await createRepair([3, 4, 5, 6], peers);
    t.strictSame(await run(3), [3, 4]);
    await run(150);
    t.match(logged.at(-1), /no peer .*valid copy/);
    t.strictSame([repair.isBusy, responses.length], [false, 5], 'it pauses between two attempts');
    peers[0] = correct;
    t.strictSame(await run(100), []);
  },
);

t.test('block repair: a copy that a full disk has refused is requested again', async (t) => {
  const { run, store } = await createRepair([3], [correct]);
  const { repair } = store;
  store.repair = () => Promise.reject(new Error('ENOSPC'));
  t.strictSame(await run(5), [3]);
  store.repair = repair;
  t.strictSame(await run(200), []);
});

t.test('block repair: a copy, and so the config in it, outlives the frame', async (t) => {
  const { store, run } = await createRepair([0], [correct]);
  const parts: Uint8Array[] = [];
  store.repair = async (block) => void parts.push(...block.parts);
  await run(1);
  t.ok(Buffer.concat(parts).equals(chain.blocks[0]!));
});

t.test('block repair: an orderer without peers reads the public chain of another', async (t) => {
  const context = await createRepair(numbers.slice(1), []);
  const publicChainOf = (peer: Peer) => ({
    blocks: async (from: number, count: number) => peer({ from, to: from + count })!.blocks,
  });
  const lying = publicChainOf(liars['serves abandoned blocks']!);
  await t.rejects(repairFrom(context, lying), /not that of .*local chain/);
  const pruned = publicChainOf(prunedBelow(20));
  await repairFrom(context, pruned);
  t.equal(context.store.damagedBlocks.size, 39, 'after some refusals, new blocks have their turn');
  await repairFrom(context, pruned);
  t.strictSame([...context.store.damagedBlocks.keys()], numbers.slice(1, 20));
});

t.test('block repair: a response may have many blocks of a small size', async (t) => {
  const small = new SignedChain(4, 0, { blockBytesMax: 200_000 });
  for (let number = 1; number <= 20; number++) small.extend('x'.repeat(190_000));
  const { config, hash: genesis } = readGenesis(crypto, small.blocks[0]!);
  const store = memoryStore(crypto);
  for (const block of small.blocks) store.append(toNewBlock(block));
  for (let number = 1; number <= 20; number++) {
    store.damage(number);
    await store.block(number);
  }
  const blocks = async (from: number, count: number, bytesMax: number) => {
    const response = small.blocks.slice(from, from + count);
    return Buffer.concat(response).length > bytesMax ? [] : response;
  };
  const context = { ...(await createRepair([], [])), store, genesis };
  await repairFrom({ ...context, configs: new ConfigHistory(config) }, { blocks });
  t.equal(store.damagedBlocks.size, 0);
});

t.test('block repair: repeated requests do not fill a slow connection', async (t) => {
  let queuedTicks = 0;
  const slow: Peer = (range) => {
    queuedTicks += 120;
    return { ...correct(range), delayTicks: queuedTicks };
  };
  const { run } = await createRepair(scattered, [slow]);
  for (let tick = 0; tick < 2_000; tick++) {
    await run(1);
    queuedTicks = Math.max(0, queuedTicks - 1);
  }
  t.strictSame(await run(0), []);
});
