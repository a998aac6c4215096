/** Reading a log through rotations, with and without a restart in between. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { FollowedFile } from '../../cli/client/followed-file.ts';
import type { Line } from '../../cli/client/followed-lines.ts';
import {
  type FollowedPosition,
  firstPosition,
  readPosition,
  writePosition,
} from '../../cli/client/followed-position.ts';
import { inodeAt } from '../../cli/client/log-file.ts';
import type { RotatedFile } from '../../cli/client/rotated-files.ts';
import { findPassedFile } from '../../cli/client/unread-files.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

t.jobs = 8;

/** A log, its rotations as logrotate makes them, and a chain that takes each ID once. */
async function createLog(t: Test, { hasRealTimes = false } = {}) {
  const folder = await makeTempFolder(t);
  const [path, positionFile] = [join(folder, 'app.log'), join(folder, 'app.log.position')];
  const ordered = new Map<string, string>();
  /** The IDs of the lines that each block has added. */
  const blocks = new Map<string, string[]>();
  let [height, sentCount] = [0, 0];
  const notes: string[] = [];
  const onLoss = (note: string) => notes.push(note);
  let file: FollowedFile | undefined;
  let clock = Date.now() / 1000;
  // The clock of a file system is too coarse for steps that follow each other at once.
  const touch = (name: string) => hasRealTimes || fs.utimesSync(name, ++clock, clock);
  const store = (position: Parameters<typeof writePosition>[2]) =>
    writePosition(positionFile, 'key', position);
  const open = async (): Promise<FollowedFile> => {
    if (!fs.existsSync(positionFile)) await store(firstPosition(path));
    file ??= new FollowedFile(path, readPosition(positionFile, 'key')!, { store, onLoss });
    return file;
  };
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
      const file = await open();
      const submit = async (lines: readonly Line[]) => {
        const [block, added] = [`${++height}@${'0'.repeat(64)}`, [] as string[]];
        blocks.set(block, added);
        sentCount += lines.length;
        for (const { fileIndex, number, bytes } of lines) {
          const id = `${fileIndex} ${number}`;
          if ((ordered.get(id) ?? `${bytes}`) !== `${bytes}`) t.fail(`two lines have the ID ${id}`);
          if (!ordered.has(id)) added.push(id);
          ordered.set(id, `${bytes}`);
        }
        if (isKilled) throw new Error('killed');
        return block;
      };
      try {
        while (await file.advance(submit));
      } catch (error) {
        await log.stop();
        if (!isKilled) throw error;
      }
      return [...ordered.values()];
    },
    /** Abandons the block with this line, and all later ones. With `isPruned`, the others cannot be compared. */
    async restore(line: string, { isPruned = false } = {}) {
      const all = [...blocks];
      const at = all.findIndex(([, ids]) => ids.some((id) => ordered.get(id) === line));
      for (const [block, ids] of all.slice(at)) {
        blocks.delete(block);
        for (const id of ids) ordered.delete(id);
      }
      sentCount = 0;
      const kept = isPruned ? 'pruned' : 'kept';
      await (await open()).rewind(async (block) => (blocks.has(block) ? kept : 'abandoned'));
    },
    ids: () => [...ordered.keys()],
    /** The number of lines that were sent since the last restore. */
    sentCount: () => sentCount,
    notes: () => notes.map((note) => note.replaceAll(`${folder}/`, '')),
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

function compress(name: string): void {
  const { atime, mtimeMs } = fs.statSync(name);
  fs.writeFileSync(`${name}.gz`, gzipSync(fs.readFileSync(name)));
  fs.utimesSync(`${name}.gz`, atime, mtimeMs / 1000);
  fs.rmSync(name);
}

/** Each writes the line `late` to `app.log.1`. */
const lateWrites: Readonly<Record<string, (log: Log) => void>> = {
  'the previous file': (log) => log.write('late\n', `${log.path}.1`),
  'a file that is then compressed'(log) {
    log.write('late\n', `${log.path}.1`);
    compress(`${log.path}.1`);
  },
  'a file that is then rotated again'(log) {
    log.write('late\n', `${log.path}.1`);
    log.rotate('rename');
  },
};

for (const [title, write] of Object.entries(lateWrites))
  for (const isStopped of [false, true])
    t.test(
      `followed file: a late line in ${title}, ${isStopped ? 'stopped' : 'running'}`,
      async (t) => {
        const log = await createLog(t);
        log.write('head\na\n');
        await log.read();
        log.rotate('rename');
        log.write('head\n');
        await log.read();
        if (isStopped) await log.stop();
        write(log);
        await log.read({ isKilled: isStopped });
        await log.read();
        log.write('b\n');
        t.strictSame([await log.read(), log.notes()], [['head', 'a', 'head', 'late', 'b'], []]);
        t.equal(log.ids()[3], '0 3');
      },
    );

t.test('followed file: late lines in an older file, and in a deleted one', async (t) => {
  const log = await createLog(t);
  for (const text of ['a\nha', 'b\n']) {
    log.write(text);
    await log.read();
    log.rotate('rename');
  }
  log.write('c\n');
  await log.read();
  await log.stop();
  log.write('lf\n', `${log.path}.2`);
  await log.read();
  const descriptor = fs.openSync(`${log.path}.1`, 'a');
  compress(`${log.path}.1`);
  await log.read();
  fs.writeSync(descriptor, 'late\n');
  fs.closeSync(descriptor);
  t.strictSame(await log.read(), ['a', 'b', 'c', 'half', 'late']);
  t.strictSame(log.ids(), ['0 1', '1 1', '2 1', '0 2', '1 2']);
  t.strictSame(log.notes(), [
    'app.log was rotated within a line. That line is not submitted unless its end follows in the rotated file.',
  ]);
});

for (const how of ['rename', 'copy'] as const)
  for (const isCompressed of [false, true]) {
    const title = `${how}${isCompressed ? ' and gzip' : ''}`;
    t.test(`followed file: sends again what a restore has abandoned, after ${title}`, async (t) => {
      const log = await createLog(t);
      const cut = how === 'copy' ? ['head\nb\nc', 'ut\nd\n'] : ['head\nb\n', 'cut\nd\n'];
      for (const text of ['head\na\n', how === 'copy' ? 'head\nx\n' : 'head\n', ...cut]) {
        if (fs.existsSync(log.path)) log.rotate(how, isCompressed);
        log.write(text);
        await log.read();
      }
      const [lines, ids] = [await log.read(), log.ids()];
      t.equal(lines.join(' '), `head a head ${how === 'copy' ? 'x ' : ''}head b cut d`);
      for (const line of ['d', 'cut', 'a', 'head']) {
        await log.restore(line);
        await log.read({ isKilled: true });
        t.strictSame([await log.read(), log.ids(), log.notes()], [lines, ids, []], line);
      }
    });

    for (const isStopped of [false, true])
      t.test(`followed file: files with only a heading hide none, after ${title}`, async (t) => {
        const log = await createLog(t, { hasRealTimes: true });
        log.write('head\n');
        await log.read();
        if (isStopped) await log.stop();
        for (const text of ['head\nbetween\n', 'head\n', 'head\nlast\n']) {
          await tick(log);
          log.rotate(how, isCompressed);
          log.write(text);
        }
        const lines = ['head', 'head', 'between', 'head', 'head', 'last'];
        t.strictSame([await log.read(), log.notes()], [lines, []]);
      });
  }

/** Resolves when the clock of the file system has moved on. */
async function tick({ path }: Log): Promise<void> {
  const read = () => {
    fs.writeFileSync(join(path, '../clock'), '.');
    return fs.statSync(join(path, '../clock')).mtimeMs;
  };
  const before = Math.max(read(), Date.now());
  await until(() => read() > before + 1);
}

t.test('followed file: goes back about as far as a restore, with a small position', async (t) => {
  const log = await createLog(t);
  for (let line = 1000; line < 1200; line++) {
    log.write(`${line}\n`);
    await log.read();
  }
  await log.restore('1190');
  t.equal((await log.read()).length, 200);
  t.ok(log.sentCount() <= 20, `${log.sentCount()} lines are sent again`);
  t.equal(readPosition(`${log.path}.position`, 'key')!.marks.length <= 16, true);
});

t.test('followed file: reports abandoned lines that are gone, or may be pruned', async (t) => {
  const log = await createLog(t);
  log.write('a\nb\n');
  await log.read();
  log.rotate('rename');
  log.write('c\nd\n');
  await log.read();
  await log.stop();
  fs.rmSync(`${log.path}.1`);
  await log.restore('b');
  t.strictSame(await log.read(), ['a', 'c', 'd']);
  log.write('e\n');
  await log.read();
  await log.restore('d', { isPruned: true });
  t.strictSame(await log.read(), ['a', 'c', 'e']);
  t.strictSame(log.notes(), [
    'A restore has abandoned lines of a file of app.log that is gone. They are not submitted again: from line 2 on, with --index 0.',
    'A restore may have abandoned lines 2 to 2 of app.log, with --index 1. They are not submitted again, because a pruned block may have them.',
  ]);
});

/** Makes the log a link to a new file with this text. */
function relink(log: Log, link: typeof fs.linkSync, name: string, text: string): void {
  const target = join(log.path, '..', name);
  fs.mkdirSync(join(target, '..'), { recursive: true });
  log.write(text, target);
  link(target, `${log.path}~`);
  fs.renameSync(`${log.path}~`, log.path);
}

const links = [
  [fs.symlinkSync, (day: number) => `app-2027-01-0${day}.log`],
  [fs.symlinkSync, (day: number) => `days/2027010${day}`],
  [fs.symlinkSync, (day: number) => `part${day}.txt`],
  [fs.linkSync, (day: number) => `app.log.2027010${day}`],
] as const;

for (const [link, nameOf] of links)
  for (const isStopped of [false, true])
    t.test(
      `followed file: a link to ${nameOf(1)}, ${isStopped ? 'stopped' : 'held up'}`,
      async (t) => {
        const log = await createLog(t);
        const begin = (...days: number[]) => {
          for (const day of days) relink(log, link, nameOf(day), `head\n${day}\n`);
        };
        const linesOf = (...days: number[]) => days.flatMap((day) => ['head', `${day}`]);
        begin(1, 2);
        await log.read();
        if (isStopped) await log.stop();
        begin(3, 4);
        compress(join(log.path, '..', nameOf(3)));
        t.strictSame([await log.read(), log.notes()], [linesOf(2, 3, 4), []]);
        if (isStopped) await log.stop();
        begin(5, 6);
        fs.rmSync(join(log.path, '..', nameOf(5)));
        t.strictSame(await log.read(), linesOf(2, 3, 4, 6));
        t.strictSame(log.notes(), [
          `Lines of app.log may not be submitted: nothing shows that no file lay between ${nameOf(4)} and app.log.`,
        ]);
        begin(9);
        t.strictSame([await log.read(), log.notes().length], [linesOf(2, 3, 4, 6, 9), 1], 'seen');
      },
    );

t.test('followed file: a link takes no file of another port for its own', async (t) => {
  const log = await createLog(t);
  relink(log, fs.symlinkSync, '8002-20270101.log', 'a\n');
  await log.read();
  await log.stop();
  log.write('other\n', join(log.path, '../8001-20270102.log'));
  relink(log, fs.symlinkSync, '8002-20270102.log', 'b\n');
  t.strictSame([await log.read(), log.notes()], [['a', 'b'], []]);
});

t.test('followed file: a log that was empty at the first start loses no file', async (t) => {
  const [dated, moved] = [await createLog(t), await createLog(t, { hasRealTimes: true })];
  for (const log of [dated, moved]) {
    log.write('');
    await log.read();
    await log.stop();
    await tick(log);
    log.write('a\n');
  }
  fs.renameSync(dated.path, dated.path.replace('.log', '-2027-01-05.log'));
  fs.renameSync(moved.path, join(moved.path, '../elsewhere'));
  fs.rmSync(join(moved.path, '../elsewhere'));
  for (const log of [dated, moved]) log.write('b\n');
  t.strictSame([await dated.read(), dated.notes()], [['a', 'b'], []]);
  t.strictSame([await moved.read(), moved.notes().length], [['b'], 1]);
});

t.test('followed file: a heading alone does not show that a new file is the old one', async (t) => {
  const log = await createLog(t, { hasRealTimes: true });
  log.write('head\n');
  await log.read();
  await log.stop();
  await tick(log);
  fs.rmSync(log.path);
  log.write('head\nb\n');
  t.strictSame([await log.read(), log.notes().length], [['head', 'b'], 1]);
});

t.test('followed file: a new file must begin when the dated one before it ends', async (t) => {
  const [day, hour] = [86_400_000, 3_600_000];
  const changedMs = new Date(2027, 0, 5, 1).getTime();
  const isShown = (name: string, laterMs: number) => {
    const from = { name, path: name, scheme: '', modifiedMs: 0, changedMs } as RotatedFile;
    const to = { name: 'app.log', path: 'app.log', inode: '', bornMs: changedMs + laterMs };
    return findPassedFile({ rotated: [from], from, to, modifiedMs: 0 }) === undefined;
  };
  t.strictSame(
    [0, hour, day].map((ms) => isShown('app.log-20270105', ms)),
    [true, true, false],
  );
  t.strictSame(
    [0, hour].map((ms) => isShown('app.log-2027010501', ms)),
    [true, false],
  );
});

const dayMs = 86_400_000;
/** The name that logrotate's `dateext` gives a file at this time. */
const datedAt = (path: string, ms: number): string =>
  `${path}-${new Date(ms).toLocaleDateString('sv').replaceAll('-', '')}`;
const setTime = (path: string, ms: number) => fs.utimesSync(path, ms / 1000, ms / 1000);

for (const story of ['is removed', 'never was', 'never was, while running'])
  t.test(`followed file: after copytruncate, a later dated file ${story}`, async (t) => {
    const log = await createLog(t, { hasRealTimes: true });
    log.write('a\n');
    await log.read();
    if (story !== 'never was, while running') await log.stop();
    fs.copyFileSync(log.path, datedAt(log.path, Date.now()));
    fs.truncateSync(log.path);
    if (story === 'never was, while running') await log.read();
    const laterMs = Date.now() + 2 * dayMs;
    log.write('b\n');
    setTime(log.path, laterMs);
    // A second copy and its removal leave only this trace.
    if (story === 'is removed') setTime(join(log.path, '..'), laterMs);
    t.strictSame(await log.read(), ['a', 'b']);
    t.equal(log.notes().length, story === 'is removed' ? 1 : 0);
  });

// The file ends some hours before the rotation that compresses it, and has the date of some days before that.
for (const [how, hours, days, noteCount] of [
  ['delaycompress, if the next one is removed', 24, 1, 1],
  ['compress', 20, 0, 0],
  ['compress with dateyesterday', 2, 1, 0],
] as const)
  t.test(`followed file: a dated file under ${how}`, async (t) => {
    const log = await createLog(t, { hasRealTimes: true });
    const endMs = Date.now() - hours * 3_600_000;
    log.write('a\n');
    setTime(log.path, endMs);
    await log.read();
    await log.stop();
    await tick(log);
    const compressed = `${datedAt(log.path, Date.now() - days * dayMs)}.gz`;
    log.write(gzipSync('a\n'), compressed);
    setTime(compressed, endMs + 1);
    fs.rmSync(log.path);
    log.write('b\n');
    t.strictSame([await log.read(), log.notes().length], [['a', 'b'], noteCount]);
  });

t.test('followed file: goes past a line that is too large, and keeps little of it', async (t) => {
  const log = await createLog(t);
  log.write(`a\n${'x'.repeat(40 << 20)}`);
  t.strictSame(await log.read(), ['a']);
  log.write('\nb\n');
  const [, long, last] = await log.read();
  t.strictSame([long!.length, last, log.ids()], [(32 << 20) - 1, 'b', ['0 1', '0 2', '0 3']]);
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

for (const [format, commit] of [
  [22, '4f6dac12'],
  [24, 'b78684f1'],
] as const)
  t.test(
    `format ${format} (first commit ${commit}): a stored position finds late and abandoned lines`,
    async (t) => {
      const folder = await makeTempFolder(t);
      const [path, positionFile] = [join(folder, 'app.log'), join(folder, 'app.position')];
      fs.writeFileSync(path, 'b\n');
      fs.writeFileSync(`${path}.1`, 'a\nlate\n');
      const vector = join(root, `test/vectors/released/followed-log-${format}.json`);
      const stored = JSON.parse(fs.readFileSync(vector, 'utf8'));
      const { birthtimeMs } = fs.statSync(path);
      Object.assign(stored, { inode: inodeAt(path), modifiedMs: birthtimeMs });
      const previous = { inode: inodeAt(`${path}.1`), bornMs: undefined };
      Object.assign(stored.left ?? stored.earlier[0], previous);
      fs.writeFileSync(positionFile, JSON.stringify(stored));
      const file = new FollowedFile(path, readPosition(positionFile, 'app')!, {
        store: async () => {},
        onLoss: (message) => t.fail(message),
      });
      const submitted: string[] = [];
      const submit = async (lines: readonly Line[]) =>
        void submitted.push(
          ...lines.map((line) => `${line.fileIndex} ${line.number} ${line.bytes}`),
        );
      while (await file.advance(submit));
      t.match(file.newestBlock, /^2@/);
      await file.rewind(async () => 'abandoned');
      while (await file.advance(submit));
      await file.close();
      t.strictSame(submitted, ['0 2 late', '0 1 a', '0 2 late', '1 1 b']);
    },
  );
