/** Reading a log through rotations, with and without a restart in between. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { FollowedFile, type Line } from '../../cli/client/followed-file.ts';
import {
  type FollowedPosition,
  firstPosition,
  readPosition,
  writePosition,
} from '../../cli/client/followed-position.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.jobs = 8;

/** A log, its rotations as logrotate makes them, and a chain that takes each ID once. */
async function createLog(t: Test) {
  const folder = await makeTempFolder(t);
  const [path, positionFile] = [join(folder, 'app.log'), join(folder, 'app.log.position')];
  const ordered = new Map<string, string>();
  const notes: string[] = [];
  const onLoss = (note: string) => notes.push(note);
  let file: FollowedFile | undefined;
  let clock = Date.now() / 1000;
  // The clock of a file system is too coarse for steps that follow each other at once.
  const touch = (name: string) => fs.utimesSync(name, ++clock, clock);
  const store = (position: Parameters<typeof writePosition>[2]) =>
    writePosition(positionFile, 'key', position);
  const log = {
    path,
    write(text: string | Buffer, name = path) {
      fs.appendFileSync(name, text);
      touch(name);
    },
    rotate(how: 'rename' | 'copy', isCompressed = false) {
      for (const number of [3, 2, 1])
        for (const end of ['', '.gz'].filter((each) => fs.existsSync(`${path}.${number}${each}`)))
          fs.renameSync(`${path}.${number}${end}`, `${path}.${number + 1}${end}`);
      (how === 'rename' ? fs.renameSync : fs.copyFileSync)(path, `${path}.1`);
      if (how === 'copy') touch(`${path}.1`);
      fs.writeFileSync(path, '');
      if (!isCompressed) return;
      log.write(gzipSync(fs.readFileSync(`${path}.1`)), `${path}.1.gz`);
      fs.rmSync(`${path}.1`);
    },
    async stop() {
      await file?.close();
      file = undefined;
    },
    /** Returns all lines that are ordered. With `isKilled`, it ends before it learns of its first submission. */
    async read({ isKilled = false } = {}): Promise<string[]> {
      if (!fs.existsSync(positionFile)) await store(firstPosition(path));
      file ??= new FollowedFile(path, readPosition(positionFile, 'key')!, { store, onLoss });
      const submit = async (lines: readonly Line[]) => {
        for (const { fileIndex, number, bytes } of lines) {
          const id = `${fileIndex} ${number}`;
          if ((ordered.get(id) ?? `${bytes}`) !== `${bytes}`) t.fail(`two lines have the ID ${id}`);
          ordered.set(id, `${bytes}`);
        }
        if (isKilled) throw new Error('killed');
        return undefined;
      };
      try {
        while (await file.advance(submit));
      } catch (error) {
        await log.stop();
        if (!isKilled) throw error;
      }
      return [...ordered.values()];
    },
    notes: () => notes,
  };
  t.teardown(log.stop);
  return log;
}

for (const how of ['rename', 'copy'] as const)
  for (const isCompressed of [false, true])
    for (const isStopped of [false, true]) {
      const title = `${how}${isCompressed ? ' and gzip' : ''}, ${isStopped ? 'while stopped' : 'while running'}`;
      t.test(`followed file: each line once after ${title}`, async (t) => {
        const log = await createLog(t);
        log.write('earlier\n');
        log.rotate(how, isCompressed);
        log.write('head\na\n{"pay":10');
        t.strictSame(await log.read(), ['head', 'a']);
        if (isStopped) await log.stop();
        for (const text of ['00}\n', 'head\nb\n', '']) {
          log.write(text);
          log.rotate(how, isCompressed);
        }
        const lines = ['head', 'a', '{"pay":1000}', 'head', 'b'];
        t.strictSame(await log.read(), lines);
        if (isStopped) await log.stop();
        log.write('head\nb\nlonger than the files before\n');
        t.strictSame(await log.read(), [...lines, 'head', 'b', 'longer than the files before']);
        t.strictSame(log.notes(), []);
      });
    }

t.test('followed file: lines keep their IDs through kills and rotations at random', async (t) => {
  const log = await createLog(t);
  const written: string[] = [];
  let seed = 7;
  const pick = (count: number): number => {
    seed = (seed * 48271) % 2147483647;
    return seed % count;
  };
  await log.read();
  for (let round = 0; round < 12; round++) {
    for (let count = 1 + pick(3); count > 0; count--) {
      written.push(`${written.length}`.repeat(1 + pick(2) * 3000));
      log.write(`${written.at(-1)}\n`);
    }
    if (pick(2) === 0) log.rotate(pick(2) === 0 ? 'copy' : 'rename', pick(2) === 0);
    await log.read({ isKilled: round % 3 !== 2 });
  }
  t.strictSame(await log.read(), written);
});

t.test('followed file: a truncated file is new although it has the same heading', async (t) => {
  const log = await createLog(t);
  log.write('head\n');
  await log.read();
  fs.copyFileSync(log.path, `${log.path}.1`);
  log.write('', `${log.path}.1`);
  log.write('a\n');
  t.strictSame(await log.read(), ['head', 'a'], 'a copy alone is no rotation');
  for (const line of ['b', 'c']) {
    log.write(`${line}\n`);
    log.rotate('copy');
    log.write('head\na\n');
    await log.read();
    await log.stop();
  }
  t.strictSame(await log.read(), ['head', 'a', 'b', 'head', 'a', 'c', 'head', 'a']);
});

t.test('followed file: a writer may notice a rotation late, or be cut within a line', async (t) => {
  const log = await createLog(t);
  log.write('a\n');
  await log.read();
  log.rotate('rename');
  await log.read();
  log.write('late\nnever whole', `${log.path}.1`);
  log.write('b\n{"pay":10');
  t.strictSame(await log.read(), ['a', 'late', 'b']);
  log.rotate('copy');
  // This writer goes on at its old offset.
  log.write(Buffer.concat([Buffer.alloc(300_000), Buffer.from('00}\n{"lost":')]));
  await log.read({ isKilled: true });
  await log.read();
  log.rotate('copy');
  log.write('{"new":1}\n');
  t.strictSame(await log.read(), ['a', 'late', 'b', '{"pay":1000}', '{"new":1}']);
  t.match(log.notes(), { length: 2, 0: /within a line/, 1: /within a line/ });
});

t.test(
  'followed file: says what it cannot find, and takes no other log for a rotated one',
  async (t) => {
    const log = await createLog(t);
    log.write('a\nb\n');
    await log.read();
    log.write('other\n', log.path.replace('.log', '-2.log'));
    log.write('a\n', `${log.path}.2`);
    log.write('c\n', `${log.path}.1`);
    fs.writeFileSync(log.path, 'd\n');
    t.strictSame(await log.read(), ['a', 'b', 'c', 'd']);
    t.match(log.notes(), [/after line 2,.* nor .*app\.log\.2\.$/]);
  },
);

t.test('followed file: a replaced file continues, unless its lines were changed', async (t) => {
  const log = await createLog(t);
  const replace = (text: string) => {
    log.write(text, `${log.path}~`);
    fs.renameSync(`${log.path}~`, log.path);
  };
  const long = 'x'.repeat(600_000);
  log.write(`${long}\na\n`);
  await log.read();
  replace(`${long}\na\nb\n`);
  t.strictSame(await log.read(), [long, 'a', 'b']);
  replace(`${long}\nb\nc\n`);
  await t.rejects(log.read(), { kind: 'failed', message: /are changed/ });
  const file = `${log.path}.position`;
  t.throws(() => readPosition(file, 'other'), /position of the key "key"/);
  for (const text of ['', '{"version":1}', '2@00']) {
    fs.writeFileSync(file, text);
    t.throws(() => readPosition(file, 'key'), {
      kind: 'configuration',
      message: /hold a position/,
    });
  }
});

type Log = Awaited<ReturnType<typeof createLog>>;

/** Each rotates a log that has the line `a`, and leaves the line `lost` where the command does not read it. */
const losses: Readonly<Record<string, (log: Log) => void>> = {
  'a number before the extension'(log) {
    fs.renameSync(log.path, log.path.replace('.log', '.2.log'));
    log.write('lost\n');
    fs.renameSync(log.path, log.path.replace('.log', '.1.log'));
  },
  'numbers that rise with time'(log) {
    fs.renameSync(log.path, `${log.path}.1`);
    log.write('lost\n');
    fs.renameSync(log.path, `${log.path}.2`);
  },
  'a change to dates'(log) {
    log.rotate('rename');
    log.write('lost\n');
    fs.renameSync(log.path, `${log.path}-20270106`);
  },
  'another folder'(log) {
    const old = join(log.path, '../old');
    fs.mkdirSync(old);
    fs.renameSync(log.path, join(old, 'app.log.2'));
    log.write('lost\n');
    fs.renameSync(log.path, join(old, 'app.log.1'));
  },
  ...Object.fromEntries(
    (['rename', 'copy'] as const).map((how) => [
      `a deleted file after a ${how}`,
      (log: Log) => {
        for (const text of ['', 'lost\n', '']) {
          log.write(text);
          log.rotate(how);
        }
        fs.rmSync(`${log.path}.2`);
      },
    ]),
  ),
  'a compression that it cannot read'(log) {
    log.rotate('rename');
    log.write('lost\n');
    log.rotate('rename');
    fs.renameSync(`${log.path}.1`, `${log.path}.1.zst`);
  },
};

for (const [title, lose] of Object.entries(losses))
  for (const isStopped of [false, true])
    t.test(`followed file: reports ${title}, ${isStopped ? 'stopped' : 'held up'}`, async (t) => {
      const log = await createLog(t);
      log.write('a\n');
      await log.read();
      if (isStopped) await log.stop();
      lose(log);
      log.write('b\n');
      t.strictSame(await log.read(), ['a', 'b']);
      t.equal(log.notes().length, 1, log.notes().join());
    });

t.test('followed file: reports nothing after one rotation of any kind that it sees', async (t) => {
  const log = await createLog(t);
  fs.mkdirSync(join(log.path, '../old'));
  const names = ['old/app.log.1', 'app.log.7', 'app.3.log', 'app.log-20270106'];
  for (const name of names) {
    log.write(`${name}\n`);
    await log.read();
    fs.renameSync(log.path, join(log.path, '..', name));
  }
  log.write('last\n');
  t.strictSame([await log.read(), log.notes()], [[...names, 'last'], []]);
});

t.test('followed file: reports nothing after one rotation with rising numbers', async (t) => {
  const log = await createLog(t);
  log.write('earlier\n', `${log.path}.6`);
  log.write('a\n');
  await log.read();
  await log.stop();
  fs.renameSync(log.path, `${log.path}.7`);
  log.write('b\n');
  t.strictSame([await log.read(), log.notes()], [['a', 'b'], []]);
});

for (const isStopped of [false, true])
  t.test(`followed file: reports a late line in a file that it has left`, async (t) => {
    const log = await createLog(t);
    log.write('a\n');
    await log.read();
    log.rotate('rename');
    log.write('b\n');
    await log.read();
    if (isStopped) await log.stop();
    log.write('late\n', `${log.path}.1`);
    if (!isStopped) fs.rmSync(`${log.path}.1`);
    t.strictSame(await log.read(), ['a', 'b']);
    t.match(log.notes(), { length: 1, 0: /from byte 2 on/ });
  });

t.test('followed file: reports lines that end with carriage returns alone', async (t) => {
  const log = await createLog(t);
  log.write('a\rb\r');
  t.strictSame([await log.read(), log.notes().length], [[], 1]);
});

t.test('format 20 (first commit 27b97627): a stored position continues its log', async (t) => {
  const folder = await makeTempFolder(t);
  const vector = join(root, 'test/vectors/released/followed-log-20.json');
  const files: Record<string, string> = JSON.parse(fs.readFileSync(vector, 'utf8'));
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(folder, name), text);
  const [path, positionFile] = [join(folder, 'app.log'), join(folder, 'app.position')];
  fs.appendFileSync(path, '{"event":"logout"}\n');
  const store = (position: FollowedPosition) => writePosition(positionFile, 'app', position);
  const file = new FollowedFile(path, readPosition(positionFile, 'app')!, {
    store,
    onLoss: (message) => t.fail(message),
  });
  const submitted: Line[] = [];
  while (await file.advance(async (lines) => void submitted.push(...lines)));
  await file.close();
  t.same(submitted, [{ bytes: Buffer.from('{"event":"logout"}'), number: 3, fileIndex: 1 }]);
});

t.test('format 22 (first commit 4f6dac12): a stored position notices a late line', async (t) => {
  const folder = await makeTempFolder(t);
  const [path, positionFile] = [join(folder, 'app.log'), join(folder, 'app.position')];
  fs.writeFileSync(path, 'b\n');
  fs.writeFileSync(`${path}.1`, 'a\nlate\n');
  const vector = fs.readFileSync(join(root, 'test/vectors/released/followed-log-22.json'), 'utf8');
  const inode = String(fs.statSync(`${path}.1`, { bigint: true }).ino);
  fs.writeFileSync(positionFile, vector.replace(JSON.parse(vector).left.inode, inode));
  const losses: string[] = [];
  const position = readPosition(positionFile, 'app')!;
  const file = new FollowedFile(path, position, {
    store: async () => {},
    onLoss: (loss) => losses.push(loss),
  });
  await file.advance(async () => undefined);
  await file.close();
  t.match([position.block, losses], [/^2@/, [/from byte 2 on/]]);
});
