import { copyFile, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import {
  createIncarnation,
  hasForeignFiles,
  isCopiedFolder,
  isSameMachineStart,
  nextIncarnation,
  readMachineStart,
} from '../../orderer/recovery/incarnation.ts';

const startSecond = 1_700_000_000;

/** An orderer's folder, and a clock that only `sleep` advances. */
async function setUp(t: Test) {
  const home = diskFolder(t.testdir({}));
  await createIncarnation(home);
  const clock = { ms: 1000 * startSecond };
  const sleep = async (ms: number): Promise<void> => {
    clock.ms += ms;
  };
  const start = (): Promise<number> => nextIncarnation(home, () => clock.ms, sleep);
  return { home, file: join(home.path, 'boot'), clock, start };
}

t.test('incarnation: each start has a higher number, even if the clock goes back', async (t) => {
  const { clock, start } = await setUp(t);
  t.equal(await start(), startSecond);
  t.equal(await start(), startSecond + 1);
  clock.ms = 0;
  t.equal(await start(), startSecond + 2);
  clock.ms = 1000 * (startSecond + 100);
  t.equal(await start(), startSecond + 100);
});

t.test('incarnation: a start after a restart of the machine is recognised', async (t) => {
  const { home, clock, start } = await setUp(t);
  const [first, second] = [1, 2].map((byte) => new Uint8Array(16).fill(byte)) as [
    Uint8Array,
    Uint8Array,
  ];
  t.notOk(await isSameMachineStart(home, first), 'it was never started');
  const sleep = async () => {};
  await nextIncarnation(home, () => clock.ms, sleep, first);
  t.ok(await isSameMachineStart(home, first));
  t.notOk(await isSameMachineStart(home, second));
  t.notOk(await isCopiedFolder(home));
  await start();
  t.notOk(await isSameMachineStart(home, first), 'earlier versions do not record it');
  t.equal(readMachineStart()?.length, 16);
});

t.test('incarnation: no number is repeated after damage to the file', async (t) => {
  const { file, start } = await setUp(t);
  const numbers = [await start(), await start()];
  for (const copy of [0, 4096]) {
    const bytes = await readFile(file);
    bytes[copy + 20]! ^= 1;
    await writeFile(file, bytes);
    numbers.push(await start(), await start());
  }
  t.strictSame(new Set(numbers).size, numbers.length, `${numbers}`);
});

t.test('incarnation: no number is repeated after a restored backup (D19)', async (t) => {
  const { file, clock, start } = await setUp(t);
  await start();
  await copyFile(file, `${file}.old`);
  for (let i = 1; i < 10; i++) await start();
  await copyFile(`${file}.old`, file);
  clock.ms += 60_000;
  t.equal(await start(), startSecond + 60);
});

t.test('incarnation: no number is repeated after the loss of the file (R50)', async (t) => {
  const { file, start } = await setUp(t);
  t.equal(await start(), startSecond);
  await rm(file);
  t.equal(await start(), startSecond + 1);
  await writeFile(file, 'garbage');
  t.equal(await start(), startSecond + 2);
});

t.test('incarnation: a copy of the folder is detected until the next start', async (t) => {
  const { home, file, start } = await setUp(t);
  const copyTo = async (name: string): Promise<void> => {
    const bytes = await readFile(file);
    await rm(name, { force: true });
    await writeFile(name, bytes);
  };
  await copyTo(`${file}.old`);
  await rename(`${file}.old`, file);
  t.notOk(await isCopiedFolder(home), 'before its first start, a folder may be copied');
  t.ok(await hasForeignFiles(home), 'but its files may not be durable');
  await start();
  t.notOk(await isCopiedFolder(home));
  t.notOk(await hasForeignFiles(home));
  await copyTo(`${file}.old`);
  await start();
  t.notOk(await isCopiedFolder(home), 'a restart is no copy');
  await copyFile(`${file}.old`, file);
  t.ok(await isCopiedFolder(home), 'written over the newer file');
  await rename(`${file}.old`, file);
  t.ok(await isCopiedFolder(home), 'in place of the newer file');
  t.ok(await isCopiedFolder(home), 'until the loss is recorded');
  t.ok(await hasForeignFiles(home));
  await start();
  t.notOk(await isCopiedFolder(home));
});
