/** `verbatim seed`: which folders get a journal, and what is left after a failure. */
import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { initNetwork } from '../../cli/network/create-network.ts';
import { type SeedOptions, seedCard, seedOrderer } from '../../cli/volume/seed.ts';
import { seedCounter } from '../../cli/volume/seed-counter.ts';
import { folderRecords, kubernetesRecords } from '../../cli/volume/seed-records.ts';
import { createCounter, readCounter } from '../../counter/process/folder.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

async function prepare(t: Test) {
  const folder = await makeTempFolder(t);
  const network = join(folder, 'network');
  const defaults = { channel: 'main', writers: 'listed', durability: 'sync' } as const;
  await initNetwork(network, { ...defaults, orderers: 1, basePort: 8001, provider: 'tcp' });
  const [home, records] = [join(folder, 'orderer'), join(folder, 'records')];
  mkdirSync(records);
  const warnings: string[] = [];
  const options: SeedOptions = {
    home,
    settings: join(network, 'orderer1/orderer.json'),
    key: join(network, 'orderer1/key.pem'),
    addRecord: folderRecords(records),
    environment: { VERBATIM_GENESIS: join(network, 'genesis.block') },
    onWarning: (message) => warnings.push(message),
  };
  const seed = async (changes: Partial<SeedOptions> = {}) =>
    (await seedOrderer({ ...options, ...changes })).kind;
  return { folder, home, records, options, seed, warnings };
}

t.test('seed: only the first folder of an orderer has a journal', async (t) => {
  const { home, records, options, seed, warnings } = await prepare(t);
  t.equal(await seed(), 'first');
  t.equal(await seed(), 'kept');
  t.ok(existsSync(join(home, 'journal')));
  t.equal(statSync(join(home, 'key.pem')).mode & 0o777, 0o600);

  writeFileSync(`${options.key}.next`, 'next');
  rmSync(records, { recursive: true });
  t.equal(await seed(), 'kept', 'an existing folder needs no record');
  t.match(warnings, [/records.* is missing/]);
  t.ok(existsSync(join(home, 'key.pem.next')));

  rmSync(`${options.key}.next`);
  mkdirSync(records);
  t.equal(await seed(), 'kept', 'a missing record is added');
  t.notOk(existsSync(join(home, 'key.pem.next')));
  rmSync(home, { recursive: true });
  t.equal(await seed(), 'again');
  t.notOk(existsSync(join(home, 'journal')));
});

t.test('seed: the root of a new volume counts as empty, and gets all files', async (t) => {
  const { folder, home, options, seed } = await prepare(t);
  mkdirSync(join(home, 'lost+found'), { recursive: true });
  const { key: _, ...withoutKey } = options;
  const { ordererKey } = await seedCard(withoutKey, undefined);
  t.strictSame(readdirSync(folder).sort(), ['network', 'orderer', 'records'], 'no key is outside');
  t.strictSame([await seed({ key: undefined }), await seed({ key: undefined })], ['first', 'kept']);
  t.equal(loadIdentity(join(home, 'key.pem')).publicKeyPem, ordererKey);
  t.strictSame(
    readdirSync(home)
      .filter((name) => /^\.|journal|lost/.test(name))
      .sort(),
    ['journal', 'lost+found'],
  );
});

t.test('seed: a failure leaves no folder, and does not use up the first one', async (t) => {
  const { folder, records, options, seed } = await prepare(t);
  const missing = join(folder, 'missing');
  await t.rejects(seed({ key: missing }), /missing/);
  await t.rejects(seed({ environment: { VERBATIM_GENESIS: options.settings } }), /not a block 0/);
  await t.rejects(seed({ environment: { VERBATIM_ID: 'x' } }), /VERBATIM_ID must be/);
  await t.rejects(seed({ addRecord: folderRecords(missing) }), /records.* is missing/);
  t.throws(() => kubernetesRecords({}), /only in a pod/);
  t.strictSame([readdirSync(folder).sort(), readdirSync(records)], [['network', 'records'], []]);
  t.equal(await seed(), 'first');
});

t.test('seed: only the first folder of a counter has the instance of block 0', async (t) => {
  const folder = await makeTempFolder(t);
  const [home, records] = [join(folder, 'counter'), join(folder, 'records')];
  const createSource = async (name: string) => {
    const member = await createCounter(join(folder, name));
    const files = { key: join(folder, name, 'key.pem'), entry: join(folder, name, 'entry') };
    writeFileSync(files.entry, `${member.key}:${member.instance}\n`);
    return { member, files };
  };
  const [own, other] = [await createSource('own'), await createSource('other')];
  const options = { home, ...own.files, addRecord: folderRecords(records), onWarning: t.fail };
  await t.rejects(seedCounter(options), /records.* is missing/);
  mkdirSync(records);
  await t.rejects(seedCounter({ ...options, entry: other.files.entry }), /entry must have what/);
  await t.rejects(seedCounter({ ...options, key: own.files.entry }), /not an Ed25519 private key/);

  t.strictSame([await seedCounter(options), await seedCounter(options)], ['first', 'kept']);
  await t.rejects(seedCounter({ ...options, ...other.files }), /has another key/);
  t.strictSame(readCounter(home), own.member);
  rmSync(home, { recursive: true });
  t.equal(await seedCounter(options), 'again');
  t.equal(readCounter(home).key, own.member.key);
  t.not(readCounter(home).instance, own.member.instance);
});
