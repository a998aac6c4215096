/** The records in LevelDB: their answers, the documented keys, and the rebuild after any damage. */
import { execFileSync } from 'node:child_process';
import { cp, readdir, readFile, rename, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Level } from 'level';
import t, { type Test } from 'tap';
import { diskFolder } from '../../../base/io/disk.ts';
import { parseRawDataBlock } from '../../../ledger/block.ts';
import type { CreatorName } from '../../../ledger/block-record.ts';
import { findCreators, referenceFindCreators } from '../../../ledger/bulk/block-creators.ts';
import { describeCreator } from '../../../ledger/creator.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { encodeEnvelope, encodePayload, serializedIdentity } from '../../../ledger/envelope.ts';
import { listedCreatorsMax } from '../../../ledger/store/describe-block.ts';
import { createStore, openStore } from '../../../ledger/store/disk-store.ts';
import { whenDurable } from '../../../ledger/store/when-durable.ts';
import type { Store } from '../../../ledger/store-interface.ts';
import { certifiedBlock } from '../../support/certified-block.ts';
import { damage } from '../../support/damage.ts';
import { changeFile, readKeys } from '../../support/damaged-ledger.ts';
import { scannedRecords } from '../../support/scanned-records.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { SignedChain } from '../../support/signed-chain.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { toNewBlock } from '../../support/unsigned-chain.ts';

const identity = (id: number): Uint8Array => serializedIdentity(`Org${id % 3}`, `key ${id}`);
const envelopeOf = (id: number, nonce: string): Uint8Array => {
  const headers = { type: 0, channel: 'main', timestampMs: 0, creator: identity(id) };
  const payload = encodePayload({
    ...headers,
    nonce: Buffer.from(nonce),
    data: Buffer.from(nonce),
  });
  return encodeEnvelope(payload, Buffer.from('signed'));
};

/** Two blocks share each time. Block 20 counts as a config, and creator 9 has block 33 only. */
const startMs = 1_700_000_000_000;
const [genesis] = new SignedChain(1).blocks;
const blocks = [genesis!];
function nextBlock(previous: Uint8Array, number: number, ids: readonly number[]): Uint8Array {
  const envelopes = ids.map((id, i) => envelopeOf(id, `data ${number}/${i}.`));
  const timeMs = startMs + 10 * Math.floor(number / 2);
  return certifiedBlock(previous, envelopes, [], { timeMs, lastConfig: number < 20 ? 0 : 20 });
}
for (let number = 1; number < 140; number++)
  blocks.push(nextBlock(blocks.at(-1)!, number, [number % 4, number === 33 ? 9 : number % 7]));
const chain = blocks.map(toNewBlock);

const names: CreatorName[] = [
  ...[0, 5, 9, 10].map((id) => ({
    fingerprint: describeCreator(crypto.sha256, identity(id)).fingerprint,
  })),
  ...['Org1', 'Org', ''].map((mspId) => ({ mspId })),
];

type Lookups = Pick<Store, 'records' | 'findBlockByTime' | 'findBlocksByCreator'>;

function ask(lookups: Lookups): Promise<unknown[]> {
  const times = [0, 1, 10, 15, 20, 400, 690, 691].map((ms) => ms && startMs + ms);
  return Promise.all([
    ...names.map((name) => lookups.findBlocksByCreator(name, 0, 1_000)),
    ...names.map((name) => lookups.findBlocksByCreator(name, 31, 3)),
    ...times.map((timeMs) => lookups.findBlockByTime(timeMs)),
    lookups.records(0, 1_000).then((records) => records.map(toText)),
  ]);
}

const toText = (value: unknown): string =>
  JSON.stringify(value, function (key, member) {
    return this[key] instanceof Uint8Array ? Buffer.from(this[key]).toString('hex') : member;
  });

/** True if the store answers as a scan of the first `height` blocks does. */
async function isRight(store: Store, height = blocks.length): Promise<boolean> {
  const expected = scannedRecords(() => blocks.slice(0, height));
  const hashes = chain.map(({ headerHash }) => Buffer.from(headerHash).toString('hex'));
  const numbers = await Promise.all(hashes.map((hash) => store.numberOf(hash)));
  return (
    numbers.every((number, i) => number === (i < height ? i : undefined)) &&
    isDeepStrictEqual(await ask(store), await ask(expected))
  );
}

const open = (home: string, notes: string[] = []): Promise<Store> =>
  openStore({ home: diskFolder(home), crypto, onNote: (note) => notes.push(note) });

async function append(home: string, to: number): Promise<void> {
  const store = await open(home);
  for (const block of chain.slice(0, to)) store.append(block);
  await store.close();
}

/** The first 70 blocks are in a table of LevelDB, and the others in its log, in several writes. */
const original = await makeTempFolder(t);
await createStore(diskFolder(original));
await append(original, 70);
await cp(join(original, 'ledger'), join(original, 'older'), { recursive: true });
const writer = await open(original);
for (const block of chain.slice(70)) {
  writer.append(block);
  if (block.number % 25 === 0) await whenDurable(writer);
}
await writer.close();

async function copyLedger(t: Test): Promise<string> {
  const home = await makeTempFolder(t);
  await cp(original, home, { recursive: true });
  return home;
}

async function fileIn(home: string, folder: string, pattern: RegExp): Promise<string> {
  const found = (await readdir(join(home, 'ledger', folder))).findLast((name) =>
    pattern.test(name),
  );
  return join(home, 'ledger', folder, found!);
}

/** Opens the ledger, and expects the right answers. Returns the notes. */
async function check(t: Test, home: string, name: string, height?: number): Promise<string[]> {
  const notes: string[] = [];
  const store = await open(home, notes);
  t.ok(await isRight(store, height), name);
  await store.close();
  return notes;
}

t.test('database: answers as a scan does, before and after blocks are written', async (t) => {
  const home = await makeTempFolder(t);
  await createStore(diskFolder(home));
  const store = await open(home);
  for (const height of [1, 40, 140]) {
    for (const block of chain.slice(0, height)) store.append(block);
    t.ok(await isRight(store, height), `${height} blocks, the newest in memory`);
    await whenDurable(store);
    t.ok(await isRight(store, height), `${height} blocks`);
  }
  await store.close();
  t.strictSame(await check(t, home, 'after a start'), []);
});

t.test('database: answers without reading a block, and restores a config block', async (t) => {
  const home = await copyLedger(t);
  await truncate(await fileIn(home, 'blocks', /^segment-0+-/));
  const notes: string[] = [];
  const store = await open(home, notes);
  t.ok(await isRight(store));
  t.match(await store.block(19), { kind: 'damaged' });
  for (const number of [0, 20, 0, 20])
    t.strictSame(
      toText(await store.block(number)),
      toText({ kind: 'block', bytes: blocks[number] }),
    );
  t.match(notes, { ...[/config block 0 .* restored/, /config block 20 .* restored/], length: 2 });
  await store.close();
});

t.test('database: the lines in the README walk the chain, and find a wrong link', async (t) => {
  const page = await readFile(
    new URL('../../../../ledger/store/README.md', import.meta.url),
    'utf8',
  );
  const [, code = ''] = /```js\n(.*?)\n```/s.exec(page) ?? [];
  t.equal(code.split('\n').length, 10);
  const home = await copyLedger(t);
  const database = join(home, 'ledger/database');
  const args = ['--input-type=module', '-e', code, 'walk.mjs', database];
  const walk = () => execFileSync(process.execPath, args, { encoding: 'utf8', stdio: 'pipe' });
  const records = await scannedRecords(() => blocks).records(0, blocks.length);
  t.equal(
    walk(),
    records.map(({ number, hash, count }) => `${number} ${hash} ${count}\n`).join(''),
  );
  const documented = await readFile(
    new URL('../../../../ledger/store/record-keys.ts', import.meta.url),
    'utf8',
  );
  for (const key of await readKeys(home))
    if (!documented.includes(` *     ${key.split('/')[0]}`)) t.fail(`${key} is not documented`);
  const level = new Level<string, object>(database, { valueEncoding: 'json' });
  const key = 'block/0000000000000130';
  await level.put(key, { ...(await level.get(key)), previousHash: records[5]!.hash });
  await level.close();
  t.throws(walk, /hash of 130/);
});

t.test(
  'database: a block with very many creators takes one key, and is always a candidate',
  async (t) => {
    const home = await copyLedger(t);
    const keysBefore = (await readKeys(home)).length;
    const ids = Array.from({ length: listedCreatorsMax + 1 }, (_, i) => 100 + i);
    const store = await open(home);
    store.append(toNewBlock(nextBlock(blocks.at(-1)!, 140, ids)));
    await whenDurable(store);
    t.strictSame(await store.findBlocksByCreator(names[2]!, 0, 9), [33, 140]);
    t.match(await store.records(140, 1), [{ count: ids.length }]);
    await store.close();
    t.equal((await readKeys(home)).length - keysBefore, 4, 'record, hash, list and write');
  },
);

t.test('database: the addon finds the creators that the reference finds', async (t) => {
  const random = new SeededRandom(1n, 'creators');
  const ids = Array.from({ length: 12 }, () => random.below(8));
  const { data } = parseRawDataBlock(nextBlock(genesis!, 1, ids))!;
  for (let run = 0; run < 2_000; run++) {
    const [input, max] = [run === 0 ? data : damage(random, data), 1 + random.below(12)];
    if (toText(findCreators(input, max)) !== toText(referenceFindCreators(input, max)))
      t.fail(`run ${run}`);
  }
  t.equal(findCreators(data, 12).creators?.length, new Set(ids).size);
});

t.test('database: is rebuilt if it is lost, older or newer than the files', async (t) => {
  const replace = async (home: string, name: string): Promise<void> => {
    await rm(join(home, 'ledger', name), { recursive: true });
    await rename(join(home, 'older', name), join(home, 'ledger', name));
  };
  const cases: Record<string, (home: string) => Promise<void>> = {
    deleted: (home) => rm(join(home, 'ledger/database'), { recursive: true }),
    older: (home) => replace(home, 'database'),
    newer: (home) => replace(home, 'blocks'),
    'without its table': async (home) => rm(await fileIn(home, 'database', /\.ldb$/)),
    'with an empty table': async (home) => truncate(await fileIn(home, 'database', /\.ldb$/)),
    'without CURRENT': (home) => rm(join(home, 'ledger/database/CURRENT')),
    'without its log': async (home) => rm(await fileIn(home, 'database', /\d\.log$/)),
    'with half its log': async (home) =>
      truncate(await fileIn(home, 'database', /\d\.log$/), 30_000),
  };
  for (const [name, change] of Object.entries(cases)) {
    const home = await copyLedger(t);
    await change(home);
    const height = name === 'newer' ? 70 : undefined;
    await check(t, home, name, height);
    t.strictSame(await check(t, home, `${name}, at the next start`, height), []);
  }
});

t.test('database: no flipped bit in its files gives a wrong answer', async (t) => {
  const random = new SeededRandom(2n, 'flips');
  const causes = [
    [/\.ldb$/, /table .* wrong checksum/],
    [/\d\.log$/, /write \d+ was lost/],
    [/^MANIFEST/, /Corruption/],
  ] as const;
  for (const [pattern, cause] of causes) {
    for (let run = 0; run < 4; run++) {
      const home = await copyLedger(t);
      await changeFile(await fileIn(home, 'database', pattern), (bytes) => {
        // The first record of a log is followed by intact ones.
        bytes[run === 0 ? 20 : random.below(bytes.length)]! ^= 1 << random.below(8);
      });
      const notes = await check(t, home, `${pattern}, run ${run}`);
      if (run === 0) t.match(notes, [cause]);
    }
  }
});

t.test('database: a wrong or missing record is rebuilt while the store is open', async (t) => {
  const key = 'block/0000000000000050';
  for (const isMissing of [true, false]) {
    const home = await copyLedger(t);
    const level = new Level(join(home, 'ledger/database'));
    await (isMissing
      ? level.del(key)
      : level.put(key, (await level.get(key)).replace('"count":2', '"count":3')));
    await level.close();
    const notes = await check(t, home, isMissing ? 'missing' : 'wrong');
    t.match(notes, [isMissing ? /record of block 50 .*missing/ : /has a wrong checksum/]);
  }
});

t.test('database: a block that is lost with it is not skipped by a search', async (t) => {
  const home = await copyLedger(t);
  await changeFile(await fileIn(home, 'blocks', /^segment-0+-/), (bytes) => {
    bytes[bytes.indexOf('data 33/1.')]! ^= 1;
    bytes[bytes.indexOf('data 40/1.')]! ^= 1;
  });
  await rm(join(home, 'ledger/database'), { recursive: true });
  const store = await open(home);
  const reported: number[] = [];
  await new Promise<void>((resolve) =>
    store.onDamage((number) => reported.push(number) === 2 && resolve()),
  );
  t.strictSame(reported.splice(0), [33, 40], 'the index lacks them, so they are reported unasked');
  t.strictSame(await store.findBlocksByCreator(names[2]!, 0, 9), [33, 40]);
  t.equal(await store.findBlockByTime(startMs + 200), 40);
  t.equal((await store.records(30, 9)).length, 3);
  t.strictSame(reported, [33]);
  for (const number of [33, 40]) await store.repair(chain[number]!);
  t.match(await store.records(40, 1), [{ timeMs: startMs + 200 }]);
  await store.close();
  await rm(join(home, 'ledger/database'), { recursive: true });
  await check(t, home, 'the copies are found without the database');
});
