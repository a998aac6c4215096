import { randomUUID } from 'node:crypto';
import fs, {
  lstatSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { makeDurable } from '../../base/io/durable-folder.ts';
import { replaceFile } from '../../base/io/durable-write.ts';
import { writeDurably } from '../../cli/machine/durable-files.ts';
import { initNetwork } from '../../cli/network/create-network.ts';
import { changeEndpoints } from '../../cli/network/orderer-settings.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const identify = ({ ino, size, mtimeMs }: fs.Stats): string => `${ino} ${size} ${mtimeMs}`;

/** The state of each file and folder when it was last synced. */
function recordSyncs(t: Test): Set<string> {
  const synced = new Set<string>();
  const { fsync, fdatasync } = fs;
  const record =
    (sync: typeof fsync) =>
    (fd: number, callback: fs.NoParamCallback): void => {
      synced.add(identify(fs.fstatSync(fd)));
      sync(fd, callback);
    };
  Object.assign(fs, { fsync: record(fsync), fdatasync: record(fdatasync) });
  syncBuiltinESMExports();
  t.teardown(() => {
    Object.assign(fs, { fsync, fdatasync });
    syncBuiltinESMExports();
  });
  return synced;
}

function listAll(path: string): string[] {
  if (!lstatSync(path).isDirectory()) return [path];
  return [path, ...readdirSync(path).flatMap((name) => listAll(join(path, name)))];
}

t.test('durable files: a new network survives a power failure at once', async (t) => {
  const parent = await makeTempFolder(t);
  const home = join(parent, 'new/folders/home');
  const synced = recordSyncs(t);
  const unsynced = (): string[] =>
    [parent, join(parent, 'new'), dirname(home), ...listAll(home)].filter(
      (path) => !synced.has(identify(statSync(path))),
    );
  const options = { channel: 'main', writers: 'listed', orderers: 4, durability: 'sync' } as const;
  const network = await initNetwork(home, { ...options, basePort: 9001 });
  t.strictSame(unsynced(), []);
  await changeEndpoints(network, 9101, 'shm');
  t.strictSame(unsynced(), []);
});

t.test(
  'durable files: a file is replaced as a whole, and keeps its rights and links',
  async (t) => {
    const folder = await makeTempFolder(t);
    const [file, link] = [join(folder, 'file'), join(folder, 'link')];
    writeFileSync(file, 'old', { mode: 0o600 });
    symlinkSync('file', link);
    writeFileSync(`${file}.new`, 'left behind by a crash');
    await writeDurably(link, 'new');
    t.equal(readFileSync(file, 'utf8'), 'new');
    t.equal(statSync(file).mode & 0o777, 0o600);
    t.ok(lstatSync(link).isSymbolicLink());
    t.strictSame(readdirSync(folder), ['file', 'link']);
    await t.rejects(writeDurably(file, 'other', { isNew: true }), { code: 'EEXIST' });
    t.equal(readFileSync(file, 'utf8'), 'new');
  },
);

t.test('durable files: of several writers that create a file, one succeeds', async (t) => {
  const folder = await makeTempFolder(t);
  const file = join(folder, 'key.pem');
  const results = await Promise.allSettled(
    ['0', '1', '2', '3'].map((content) => writeDurably(file, content, { isNew: true })),
  );
  const codes = results.map((each) => (each.status === 'rejected' ? each.reason.code : 'created'));
  t.strictSame(codes.toSorted(), ['EEXIST', 'EEXIST', 'EEXIST', 'created']);
  t.equal(readFileSync(file, 'utf8'), String(codes.indexOf('created')));
  t.strictSame(readdirSync(folder), ['key.pem']);
});

t.test('durable files: writers of one file all succeed, and remove abandoned copies', async (t) => {
  const folder = await makeTempFolder(t);
  const file = join(folder, 'main.anchor');
  const others = ['main.anchor.2027-01-04', 'main.anchor.old'];
  for (const name of [...others, `main.anchor.${randomUUID()}`])
    writeFileSync(join(folder, name), '');
  await Promise.all(
    [1, 1000, 1_000_000].map((length) => replaceFile(file, 'x'.repeat(length), 0o644)),
  );
  t.ok([1, 1000, 1_000_000].includes(statSync(file).size));
  t.strictSame(readdirSync(folder).sort(), ['main.anchor', ...others]);
});

t.test(
  'durable files: a volume becomes durable for a user who cannot read lost+found',
  async (t) => {
    const volume = await makeTempFolder(t);
    fs.chmodSync(volume, 0o755);
    fs.mkdirSync(join(volume, 'lost+found'), { mode: 0 });
    // The folders above it may be closed to the other user.
    const [previous, user] = [process.cwd(), process.geteuid!()];
    process.chdir(volume);
    if (user === 0) process.seteuid!(65534);
    const result = await makeDurable('.').catch((error: Error) => error);
    process.seteuid!(user);
    process.chdir(previous);
    fs.rmdirSync(join(volume, 'lost+found'));
    t.equal(result, undefined);
  },
);
