import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Level } from 'level';
import t from 'tap';
import { diskFolder } from '../../../base/io/disk.ts';
import { toHex } from '../../../base/text.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeEnvelope, encodePayload, serializedIdentity } from '../../../ledger/envelope.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { createStore, openStore } from '../../../ledger/store/disk-store.ts';
import type { ChainStart, NewBlock, Store } from '../../../ledger/store-interface.ts';
import { readKeys } from '../../support/damaged-ledger.ts';
import { createEarlierLedger } from '../../support/earlier-ledger.ts';
import {
  envelopeIdOfName,
  makeChain,
  namedEnvelope,
  nextBlock,
} from '../../support/unsigned-chain.ts';

/** Each block has three named envelopes, and one with a creator. */
const chain: NewBlock[] = [];
for (let number = 0; number < 60; number += 1) {
  const creator = serializedIdentity('Org', '');
  const headers = { type: 0, channel: '', timestampMs: 0, creator, data: empty };
  const payload = encodePayload({ ...headers, nonce: Uint8Array.of(number) });
  const named = [0, 1, 2].map((index) => namedEnvelope(`${number}/${index}`));
  chain.push(nextBlock(chain.at(-1), [...named, encodeEnvelope(payload, Uint8Array.of(1))]));
}

async function open(home: string): Promise<Store> {
  const store = await openStore({ home: diskFolder(home), crypto: nodeCrypto, segmentBytes: 1 });
  store.onDamage((number, why) => t.fail(`block ${number} counts as damaged: ${why}`));
  return store;
}

/** Appends the blocks in writes of `count`. Each write has a segment of its own. */
async function append(home: string, blocks: readonly NewBlock[], count = 10): Promise<void> {
  for (let from = 0; from < blocks.length; from += count) {
    const store = await open(home);
    for (const block of blocks.slice(from, from + count)) store.append(block);
    await store.close();
  }
}

async function createLedger(home: string, blocks: readonly NewBlock[], count = 10) {
  await createStore(diskFolder(home));
  await append(home, blocks, count);
  return open(home);
}

const startAt = (oldest: number, kept: readonly number[] = [], blocks = chain): ChainStart => ({
  oldest,
  previousHash: blocks[oldest - 1]!.headerHash,
  kept: kept.map((number) => blocks[number]!),
});

const filesIn = (home: string, folder: string, prefix: string): string[] =>
  readdirSync(join(home, 'ledger', folder)).filter((name) => name.startsWith(prefix));

/** The numbers of the blocks that can be read. All others must be pruned. */
async function readable(store: Store): Promise<number[]> {
  const numbers: number[] = [];
  for (let number = 0; number < store.height; number++) {
    const found = await store.block(number);
    if (found.kind === 'pruned') continue;
    const isSame =
      found.kind === 'block' && Buffer.concat(chain[number]!.parts).equals(found.bytes);
    numbers.push(isSame ? number : -number);
  }
  return numbers;
}

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, i) => from + i);

t.test('pruning: deletes segments, and keeps the named blocks across starts', async (t) => {
  const home = t.testdir();
  let store = await createLedger(home, chain.slice(0, 50));
  const points = await store.pruningPoints();
  t.strictSame(
    points.map(({ number }) => number),
    [10, 20, 30, 40],
  );
  t.ok(points.every(({ bytes }, i) => bytes > (points[i + 1]?.bytes ?? 0)));
  t.strictSame(
    (await store.records(8, 4)).map(({ count }) => count),
    [4, 4, 4, 4],
  );
  await store.prune(startAt(20, [0, 6, 7]));
  await store.prune(startAt(30, [29]));
  await store.prune(startAt(10));
  for (const when of ['at once', 'after a start', 'after the loss of the database']) {
    t.equal(store.oldest, 30, when);
    t.strictSame(await readable(store), [0, 6, 7, ...range(29, 50)]);
    t.equal(filesIn(home, 'blocks', 'segment').length, 2);
    t.equal((await store.blocks(6, 10, 1e6)).length, 2);
    t.equal((await store.blocks(8, 10, 1e6)).length, 0);
    t.equal((await store.blocksInto(6, 10, new Uint8Array(1e6))).length, 2);
    t.equal((await store.blocksInto(8, 10, new Uint8Array(1e6))).length, 0);
    t.equal(await store.transaction(envelopeIdOfName('28/1')), undefined);
    t.strictSame(await store.transaction(envelopeIdOfName('30/1')), { block: 30, index: 1 });
    t.strictSame(await store.scrub(() => {}), { blocks: 24, damaged: 0 });
    t.strictSame(
      (await store.records(6, 10)).map(({ number }) => number),
      [6, 7],
    );
    t.equal(await store.findBlockByTime(0), 30);
    t.equal(await store.numberOf(toHex(chain[28]!.headerHash)), undefined);
    t.strictSame(await store.findBlocksByCreator({ mspId: 'Org' }, 0, 3), [30, 31, 32]);
    t.ok(store.conflictsWith({ number: 0, headerHash: chain[1]!.headerHash }));
    await store.close();
    const keys = await readKeys(home);
    t.equal(keys.filter((key) => key.startsWith('block/')).length, 24);
    t.equal(keys.filter((key) => key.startsWith('hash/')).length, 24);
    t.notOk(keys.some((key) => key.startsWith('msp/') && Number(key.slice(-16)) < 30));
    if (when === 'after a start') rmSync(join(home, 'ledger/database'), { recursive: true });
    store = await open(home);
    t.strictSame(store.notes, []);
  }
  await store.close();
});

t.test('pruning: a ledger continues at a later block', async (t) => {
  for (const isRestarted of [false, true]) {
    const home = t.testdir();
    let store = await createLedger(home, chain.slice(0, 5));
    store.append(chain[5]!);
    await store.prune(startAt(40, [0, 33]));
    if (isRestarted) {
      await store.close();
      store = await open(home);
    }
    t.strictSame([store.height, store.durableHeight], [40, 40]);
    t.throws(() => store.append(makeChain(41, 1)[40]!), /does not follow/);
    for (const block of chain.slice(40)) store.append(block);
    await store.close();
    store = await open(home);
    t.strictSame(await readable(store), [0, 33, ...range(40, 60)]);
    t.strictSame(await store.transaction(envelopeIdOfName('41/0')), { block: 41, index: 0 });
    t.equal(filesIn(home, 'blocks', 'segment').length, 1);
    await store.close();
    rmSync(home, { recursive: true });
  }
});

t.test(
  'pruning: after the loss of all segments, the ledger ends at its oldest block',
  async (t) => {
    const home = t.testdir();
    let store = await createLedger(home, chain.slice(0, 30));
    await store.prune(startAt(20, [0]));
    await store.close();
    for (const name of filesIn(home, 'blocks', 'segment'))
      rmSync(join(home, 'ledger/blocks', name));
    rmSync(join(home, 'tip'));
    store = await open(home);
    t.equal(store.height, 20);
    store.append(chain[20]!);
    t.strictSame(await readable(store), [0, 20]);
    await store.close();
  },
);

t.test('pruning: a lost kept block is damaged, and is repaired', async (t) => {
  const home = t.testdir();
  let store = await createLedger(home, chain.slice(0, 30));
  await store.prune(startAt(20, [7]));
  await store.close();
  rmSync(join(home, 'ledger/blocks', filesIn(home, 'blocks', 'copies')[0]!));
  store = await openStore({ home: diskFolder(home), crypto: nodeCrypto });
  t.match(await store.block(7), { kind: 'damaged' });
  await store.repair(chain[7]!);
  t.strictSame(await readable(store), [7, ...range(20, 30)]);
  await store.close();
});

t.test('pruning: deletes the blocks of an earlier format', async (t) => {
  const home = t.testdir();
  await createEarlierLedger(home, chain.slice(0, 10));
  await append(home, chain.slice(10, 30));
  let store = await open(home);
  t.equal((await store.pruningPoints())[0]?.number, 10);
  await store.prune(startAt(10, [0]));
  t.equal(filesIn(home, 'blocks', 'segment').length, 2);
  await store.close();
  store = await open(home);
  t.strictSame(await readable(store), [0, ...range(10, 30)]);
  await store.close();
});

t.test('pruning: deletes runs of the index, and rebuilds one that begins earlier', async (t) => {
  const home = t.testdir();
  const long = makeChain(26_000, 1);
  let store = await createLedger(home, long.slice(0, 9_000), 9_000);
  /** Appends blocks, and waits until the index has a file that ends above `to` − 2,000. */
  const extend = async (to: number): Promise<void> => {
    for (const block of long.slice(store.height, to)) store.append(block);
    const isWritten = (name: string) => Number(/^run-\d+-(\d+)$/.exec(name)?.[1]) > to - 2_000;
    while (!filesIn(home, 'index', 'run').some(isWritten)) await new Promise(setImmediate);
  };
  await extend(9_000);
  await extend(17_000);
  await store.prune(startAt(9_000, [], long));
  await store.close();
  const [run = '', ...others] = filesIn(home, 'index', 'run');
  t.strictSame([run, others], ['run-8192-16384', []]);
  const bytes = readFileSync(join(home, 'ledger/index', run));
  writeFileSync(join(home, 'ledger/index', run), bytes.fill(1, 4_096, bytes.length / 2));
  store = await open(home);
  for (let block = 8_500; block < 17_000; block += 500) {
    const place = await store.transaction(envelopeIdOfName(`${block}/0`));
    t.strictSame(place, block < 9_000 ? undefined : { block, index: 0 });
  }
  await extend(26_000);
  await store.close();
});

/** Tries to take the locks of a ledger, as `verbatim restore` does. */
const lockProgram = `
  import { diskFolder } from '${import.meta.resolve('../../../base/io/disk.js')}';
  import { lockLedger } from '${import.meta.resolve('../../../ledger/store/ledger-lock.js')}';
  const home = process.argv[1];
  console.log(await lockLedger(diskFolder(home + '/ledger'), home + '/scratch') ? 'free' : 'locked');`;

t.test('pruning: the database begins new files for its history, and stays locked', async (t) => {
  const home = t.testdir();
  const ledger = diskFolder(home).folder('ledger');
  const store = await createLedger(home, chain.slice(0, 40));
  const history = join(ledger.path, 'database', 'LOG');
  appendFileSync(history, new Uint8Array(2 << 20));
  // Intruders come while the first lock is released. Reads and writes come, too.
  const { close } = Level.prototype;
  let intrusion: Promise<unknown> | undefined;
  let read: ReturnType<Store['records']> | undefined;
  const intrude = async () => [
    // Within one process, a lock does not keep out a link to its file.
    String(execFileSync(process.execPath, ['--input-type=module', '-e', lockProgram, home])),
    await open(home).catch(({ message }) => message),
  ];
  t.capture(Level.prototype, 'close', async function (this: Level) {
    await close.call(this);
    if (intrusion !== undefined) return;
    read = store.records(20, 5);
    store.append(chain[40]!);
    intrusion = intrude();
    await intrusion;
  });
  await store.prune({ oldest: 20, previousHash: chain[19]!.headerHash, kept: [] });
  t.match(await intrusion, [/^locked\n$/, /another process/]);
  t.equal((await read)?.length, 5);
  t.ok(statSync(history).size < 1 << 20);
  t.notOk(existsSync(`${history}.old`));
  await store.close();
  const reopened = await open(home);
  t.match(reopened, { oldest: 20, height: 41, notes: { length: 0 } });
  await reopened.close();
});
