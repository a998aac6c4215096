/** `verbatim backup` and `verbatim restore` on the folders of stopped orderers. */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { toHex } from '../../base/text.ts';
import { planReplacement } from '../../cli/backup/replace-ledger.ts';
import { restoreRecordIn } from '../../cli/backup/targets.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import { verbatim } from '../networks/command-line.ts';
import {
  type ReleasedContents,
  releasedFormats,
  unpackReleased,
} from '../networks/released-network.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const open = (folder: string) => openStore({ home: diskFolder(folder), crypto: nodeCrypto });
/** Names, sizes and contents of all files. */
const fingerprint = (folder: string): string =>
  execFileSync('sh', ['-c', 'find . -type f -exec cksum {} + | sort'], { cwd: folder }).toString();

/** Compares the ledger of a folder with the blocks and transactions of a released network. */
async function findDifferences(folder: string, { blocks, transactions }: ReleasedContents) {
  const store = await open(folder);
  const differences = [...store.notes];
  for (const [number, expected] of blocks.slice(0, store.height).entries()) {
    const found = await store.block(number);
    const header = found.kind === 'block' ? parseBlock(found.bytes)?.header : undefined;
    if (
      expected !== null &&
      (!header || toHex(headerHash(nodeCrypto.sha256, header)) !== expected.hash)
    )
      differences.push(`block ${number} is ${found.kind}`);
  }
  for (const { id, block, index } of transactions.filter(
    ({ block }) => Number(block) < store.height,
  )) {
    const place = await store.transaction(Buffer.from(id, 'hex'));
    if (place?.block !== Number(block) || place.index !== index) differences.push(id);
  }
  await store.close();
  return { differences, height: store.height };
}

for (const format of releasedFormats) {
  t.test(`backup: a folder of ${format} is not changed, and comes back whole`, async (t) => {
    const [home, lost] = [await makeTempFolder(t), await makeTempFolder(t)];
    const contents = await unpackReleased(format, home);
    const orderer = existsSync(join(home, 'orderer2')) ? 'orderer2' : 'orderer1';
    const [file, folder] = [join(lost, 'backup'), join(home, orderer)];
    const before = fingerprint(folder);
    t.match(await verbatim(['backup', file, '--home', folder], {}), {
      code: 0,
      stdout: /verified/,
    });
    t.equal(fingerprint(folder), before);
    t.equal(statSync(file).mode & 0o777, 0o600);
    const target = join(lost, orderer);
    t.match(await verbatim(['restore', '-', '--home', target], {}, readFileSync(file)), {
      code: 0,
    });
    t.strictSame(
      await findDifferences(target, contents),
      await findDifferences(folder, contents).then(({ height }) => ({ differences: [], height })),
    );
    t.notOk(existsSync(join(target, 'journal')), 'without a journal, it cannot vote');
    for (const name of [`${orderer}/key.pem`, `${orderer}/orderer.json`, 'genesis.block'])
      t.strictSame(readFileSync(join(lost, name)), readFileSync(join(home, name)), name);
    t.equal(
      existsSync(join(target, 'format')),
      existsSync(join(folder, 'format')),
      'it keeps its default for access',
    );
  });
}

t.test('restore: the backup of format 7 has the pruned chain of format 4', async (t) => {
  const vectors = join(root, 'test/vectors/released');
  const folder = join(await makeTempFolder(t), 'orderer2');
  t.match(await verbatim(['restore', join(vectors, 'format-7.backup'), '--home', folder], {}), {
    code: 0,
  });
  const contents: ReleasedContents = JSON.parse(
    readFileSync(join(vectors, 'format-4.json'), 'utf8'),
  );
  t.strictSame(await findDifferences(folder, contents), {
    differences: [],
    // That orderer was killed with the last block in its journal only.
    height: contents.blocks.length - 1,
  });
});

t.test('restore: the backup of format 18 has the summary of its pruned blocks', async (t) => {
  const [home, folder] = [await makeTempFolder(t), join(await makeTempFolder(t), 'orderer1')];
  await unpackReleased('format-18', home);
  const file = join(root, 'test/vectors/released/format-18.backup');
  t.match(await verbatim(['restore', file, '--home', folder], {}), { code: 0 });
  t.strictSame(
    readFileSync(join(folder, 'ledger/summary')),
    readFileSync(join(home, 'orderer1/ledger/summary')),
  );
});

t.test('backup and restore: what is refused changes nothing', async (t) => {
  const [home, other, files] = [
    await makeTempFolder(t),
    await makeTempFolder(t),
    await makeTempFolder(t),
  ];
  await Promise.all([unpackReleased('format-6', home), unpackReleased('format-3', other)]);
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: home });
  const [file, cut, folder] = [join(files, 'backup'), join(files, 'cut'), join(home, 'orderer1')];
  t.match(await run('backup', file, '--orderer', '1'), {
    code: 0,
    stdout: /all keys/,
  });
  writeFileSync(cut, readFileSync(file).subarray(0, -40));

  const store = await open(folder);
  t.match(await run('restore', file), { code: 1, stderr: /is running\. Stop/ });
  await store.close();
  const before = fingerprint(folder);
  t.match(await run('restore', cut), { code: 6, stderr: /cut is damaged.*too early/ });
  t.match(await run('restore', join(home, 'network.json')), { code: 3, stderr: /not a file of/ });
  t.match(await run('restore', file, '--home', other), { code: 3, stderr: /another network/ });
  t.match(await run('restore', file, '--home', join(files, 'orderer3')), {
    code: 3,
    stderr: /lacks .*settings and key/,
  });
  t.match(await run('restore', folder), { code: 2, stderr: /is a folder/ });
  // A limit on the size of files ends a write early, as a full disk does.
  const limited = ['sh', '-c', 'ulimit -f 8; exec "$@"', 'sh'];
  t.match(await verbatim(['restore', file], { VERBATIM_HOME: home }, '', limited), {
    code: 3,
    stderr: /^The disk of .* is full/m,
  });
  t.match(await run('backup', join(folder, 'key.pem')), { code: 2, stderr: /is not a backup/ });
  t.equal(fingerprint(folder), before);

  const blocks = join(folder, 'ledger/blocks');
  const segment = join(
    blocks,
    readdirSync(blocks)
      .filter((name) => name.startsWith('segment'))
      .sort()[0]!,
  );
  writeFileSync(segment, readFileSync(segment).fill(0xff, 1000, 1010));
  const earlier = readFileSync(file);
  t.match(await run('backup', file, '--orderer', '1'), { code: 6, stderr: /block \d+ is damaged/ });
  t.strictSame(readFileSync(file), earlier, 'the earlier backup stays');
  t.strictSame(readdirSync(files).sort(), ['backup', 'cut']);
});

t.test('backup --without-keys: has no secret, and restores chain and settings', async (t) => {
  const [home, lost] = [await makeTempFolder(t), await makeTempFolder(t)];
  const contents = await unpackReleased('format-6', home);
  for (const name of ['orderers.token', 'client/token']) writeFileSync(join(home, name), 'vbt_a');
  const file = join(home, 'backup');
  const made = await verbatim(['backup', file, '--without-keys'], { VERBATIM_HOME: home });
  t.match(made, { code: 0, stdout: 'contains no key' });
  t.notMatch(readFileSync(file, 'latin1'), /PRIVATE KEY|vbt_/);
  const restored = await verbatim(['restore', file], { VERBATIM_HOME: lost });
  t.match(restored, { code: 0, stdout: /no keys.*no tokens/ });
  t.strictSame((await findDifferences(join(lost, 'orderer1'), contents)).differences, []);
  t.ok(existsSync(join(lost, 'orderer1/orderer.json')));
});

t.test('restore: keeps newer keys and earlier ledgers, and the owner of the folder', async (t) => {
  const home = await makeTempFolder(t);
  await unpackReleased('format-6', home);
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: home });
  const [file, folder] = [join(home, 'backup'), join(home, 'orderer1')];
  await run('backup', file, '--orderer', '1');
  writeFileSync(join(folder, 'key.pem'), 'a newer key');
  writeFileSync(join(folder, 'restart.block'), 'it would let the orderer vote');
  rmSync(join(home, 'orderer3'), { recursive: true });
  const uid = process.getuid?.() === 0 ? 12_345 : statSync(home).uid;
  chmodSync(join(home, '..'), statSync(join(home, '..')).mode | 0o011);
  execFileSync('chown', ['-R', String(uid), home]);
  t.match(await run('restore', file, '--orderer', '1', '3'), {
    code: 0,
    stdout: /What comes next/,
  });
  t.match(await run('restore', file), { code: 0, stdout: /orderer1\/replaced-2/ });
  t.equal(readFileSync(join(folder, 'key.pem'), 'utf8'), 'a newer key');
  t.strictSame(readdirSync(join(folder, 'replaced-1')).sort(), [
    'journal',
    'ledger',
    'restart.block',
    'tip',
  ]);
  t.match(readFileSync(join(home, 'orderer3/orderer.json'), 'utf8'), /"id": 3/);
  t.equal(execFileSync('find', [home, '!', '-uid', String(uid)]).toString(), '');
});

t.test('restore: each named orderer gets back a key that it has lost', async (t) => {
  const home = await makeTempFolder(t);
  await unpackReleased('format-6', home);
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: home });
  const file = join(home, 'backup');
  await run('backup', file, '--orderer', '1');
  const keyFiles = [1, 3].map((id) => join(home, `orderer${id}/key.pem`));
  const readKeys = () => keyFiles.map((each) => readFileSync(each, 'utf8'));
  const keys = readKeys();
  for (const each of keyFiles) rmSync(each);
  t.match(await run('restore', file, '--orderer', '1', '3'), { code: 0 });
  t.strictSame(readKeys(), keys);
});

t.test(
  'restore: a lost network comes back beside the snapshots of a running gateway',
  async (t) => {
    const [home, lost] = [await makeTempFolder(t), await makeTempFolder(t)];
    await unpackReleased('format-6', home);
    const file = join(home, 'backup');
    await verbatim(['backup', file], { VERBATIM_HOME: home });
    mkdirSync(join(lost, 'coordination'));
    t.match(await verbatim(['restore', file], { VERBATIM_HOME: lost }), { code: 0 });
    t.ok(existsSync(join(lost, 'network.json')));
  },
);

t.test('restore: a lost network takes no other numbers, and no second backup midway', async (t) => {
  const [home, lost] = [await makeTempFolder(t), await makeTempFolder(t)];
  await unpackReleased('format-6', home);
  const [file, other] = [join(home, 'backup'), join(home, 'other')];
  for (const each of [file, other]) await verbatim(['backup', each], { VERBATIM_HOME: home });
  const run = (...args: string[]) => verbatim(['restore', ...args], { VERBATIM_HOME: lost });
  t.match(await run(file, '--orderer', '1', '9'), { code: 2, stderr: /--orderer 9: the orderers/ });
  writeFileSync(join(home, 'cut'), readFileSync(file).subarray(0, -40));
  t.match(await run(join(home, 'cut')), { code: 6 });
  t.strictSame(readdirSync(lost), []);

  // The restore fails at its last file.
  await restoreRecordIn(lost).write({ isLostNetwork: true });
  mkdirSync(join(lost, 'network.json.new'));
  t.not((await run(file)).code, 0);
  rmSync(join(lost, 'network.json.new'), { recursive: true });
  t.match(await run(other), { code: 3, stderr: /unfinished restore/ });
  t.match(await run(file), { code: 0, stdout: /into orderer1, orderer2, .*orderer5:/ });
});

t.test('restore: keeps a ledger that has been used since an interrupted restore', async (t) => {
  const folder = await makeTempFolder(t);
  for (const name of ['journal', 'ledger']) mkdirSync(join(folder, name));
  const earlier = await planReplacement(folder, 1, undefined);
  mkdirSync(earlier.aside);
  t.equal((await planReplacement(folder, 1, earlier)).aside, earlier.aside, 'it is still empty');
  for (const name of earlier.previous) renameSync(join(folder, name), join(earlier.aside, name));
  mkdirSync(join(folder, 'ledger'));
  t.equal(await planReplacement(folder, 1, earlier), earlier);
  mkdirSync(join(folder, 'journal'));
  t.match(await planReplacement(folder, 1, earlier), {
    previous: ['journal', 'ledger'],
    aside: join(folder, 'replaced-2'),
  });
});

/** A new channel "second" with block 0. */
async function addChannel(folder: string): Promise<void> {
  const identity = generateSigner('ed25519').signer.publicKeyPem;
  const genesis = makeGenesis({
    channel: 'second',
    consenters: [{ id: 1, host: 'localhost', port: 1, mspId: 'Orderers', identity }],
    writers: 'anyone',
    administrators: [],
    timestampMs: 0,
    nonce: new Uint8Array(24),
  });
  await createStore(diskFolder(folder));
  writeFileSync(join(folder, 'genesis.block'), genesis);
  const store = await open(folder);
  store.append(toNewBlock(genesis));
  await store.close();
}

t.test('restore: leaves a channel that was added again, and takes one alone', async (t) => {
  const home = await makeTempFolder(t);
  await unpackReleased('format-6', home);
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: home });
  const [file, folder] = [join(home, 'backup'), join(home, 'orderer3/channels/second')];
  await addChannel(folder);
  t.match(await run('backup', file, '--orderer', '1'), {
    code: 6,
    stderr: /lacks channel "second", which orderer1 has not joined/,
  });
  t.match(await run('backup', file), { code: 0, stdout: /channel "second"/ });
  rmSync(folder, { recursive: true });
  await addChannel(folder);
  const before = fingerprint(folder);
  t.match(await run('restore', file), {
    code: 0,
    stdout: /of channel "main", as .*\nChannel "second" .*added again/,
  });
  t.match(await run('restore', file, '--channel', 'second'), { code: 3, stderr: /added again/ });
  t.match(await run('restore', file, '--channel', 'third'), { code: 2, stderr: /main, second/ });
  t.equal(fingerprint(folder), before);

  rmSync(folder, { recursive: true });
  const first = fingerprint(join(home, 'orderer1/journal'));
  t.match(await run('restore', file, '--channel', 'second', '--orderer', '1', '3'), { code: 0 });
  t.equal(fingerprint(join(home, 'orderer1/journal')), first, 'the first channel stays');
  t.strictSame(
    readFileSync(join(home, 'channels/second.block')),
    readFileSync(join(folder, 'genesis.block')),
  );
});

t.test('backup, restore and scrub: cover the further channels of a REST orderer', async (t) => {
  const home = await makeTempFolder(t);
  await unpackReleased('format-6', home);
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: home });
  const [file, folder] = [join(home, 'backup'), join(home, 'orderer1/channels/second')];
  await addChannel(folder);
  t.match(await run('backup', file, '--orderer', '1'), { stdout: /0 to 0 of channel "second"/ });
  t.match(await run('restore', file, '--orderer', '1', '2'), {
    code: 0,
    stdout: /second\/replaced-1/,
  });
  t.strictSame(readdirSync(join(home, 'orderer2/channels/second')).sort(), [
    'genesis.block',
    'ledger',
    'tip',
  ]);
  t.match(await run('scrub', '--home', join(home, 'orderer2')), {
    code: 0,
    stdout: /^Orderer 2: \d+ blocks, 0 damaged\nOrderer 2, channel second: 1 blocks, 0 damaged$/m,
  });
});
