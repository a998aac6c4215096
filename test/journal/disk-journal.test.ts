import { fork } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { cp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { type DiskFile, diskFolder } from '../../base/io/disk.ts';
import { createJournal, openJournal } from '../../orderer/journal/disk-journal.ts';
import type { Journal, JournalState } from '../../orderer/journal/journal.ts';
import type { JournalOptions } from '../../orderer/journal/journal-options.ts';
import { fillerByte } from '../../orderer/journal/segment-files.ts';
import { type JournalUnderTest, journalSuite } from '../conformance/journal.ts';
import { copyLiveFolder } from '../support/live-copy.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { VirtualDisk } from '../support/virtual-disk.ts';

const genesis = new Uint8Array(32).fill(7);
const untilDurable = (journal: Journal): Promise<void> =>
  new Promise((done) => journal.whenDurable(done));

/**
 * Simulates a crash by copying the files: later writes of the old journal do not reach the copy.
 */
async function createSubject(t: Test): Promise<JournalUnderTest> {
  const root = await makeTempFolder(t);
  let incarnation = 0;
  const location = () => ({
    folder: diskFolder(join(root, String(incarnation))),
    orderer: 2,
    genesis,
    segmentBytes: 4 << 20,
  });
  await createJournal(location());
  return {
    open: (mode, visit) => openJournal({ ...location(), mode }, visit),
    async crash() {
      const { path } = location().folder;
      incarnation += 1;
      copyLiveFolder(path, location().folder.path);
    },
  };
}

journalSuite(t, createSubject);

/** Creates a journal with small segments. Returns the options to open it. */
async function createSmallJournal(t: Test): Promise<JournalOptions> {
  const options = {
    folder: diskFolder(join(await makeTempFolder(t), 'journal')),
    orderer: 2,
    genesis,
    segmentBytes: 32_768,
    mode: 'sync',
  } as const;
  await createJournal(options);
  return options;
}

/** Opens and closes the journal. Returns the sequences of its records. */
async function readSequences(
  options: JournalOptions,
): Promise<{ state: JournalState; found: number[] }> {
  const found: number[] = [];
  const { journal, state } = await openJournal(options, ({ sequence }) => found.push(sequence));
  await journal.close();
  return { state, found };
}

/** Appends one record of 3,000 bytes for each sequence, each in a group of its own. */
async function appendRecords(
  options: JournalOptions,
  from: number,
  to: number,
  keptCount = to,
): Promise<void> {
  const { journal } = await openJournal(options, () => {});
  for (let sequence = from; sequence <= to; sequence += 1) {
    journal.append(1, sequence, 0, [new Uint8Array(3_000).fill(sequence)]);
    journal.trim(sequence - keptCount);
    await untilDurable(journal);
  }
  await journal.close();
}

t.test('disk journal: segments are reused, and their old records are not replayed', async (t) => {
  const options = await createSmallJournal(t);
  await appendRecords(options, 1, 200, 10);
  const { state, found } = await readSequences(options);
  t.strictSame(state, { kind: 'intact' });
  t.strictSame(
    found,
    found.toSorted((a, b) => a - b),
  );
  t.strictSame(found.slice(-10), [191, 192, 193, 194, 195, 196, 197, 198, 199, 200]);
  t.ok(found.length < 40, `${found.length} records are kept`);
  t.ok((await readdir(options.folder.path)).length < 12);
});

t.test('disk journal: the loss of any file is detected', async (t) => {
  const options = await createSmallJournal(t);
  await appendRecords(options, 1, 25);
  const files = (await readdir(options.folder.path)).toSorted();
  t.ok(files.length > 4);
  // Not the last file: its loss is harmless if the one before it is prepared, but still unused.
  for (const file of files.slice(0, -1)) {
    const directory = join(await makeTempFolder(t), 'copy');
    await cp(options.folder.path, directory, { recursive: true });
    await rm(join(directory, file));
    const { state, found } = await readSequences({ ...options, folder: diskFolder(directory) });
    t.equal(state.kind, 'amnesia', `${file}: ${state.kind === 'amnesia' && state.why}`);
    t.strictSame(found, []);
  }
});

t.test('disk journal: two exchanged files are detected', async (t) => {
  const options = await createSmallJournal(t);
  await appendRecords(options, 1, 25);
  const [first, second] = (await readdir(options.folder.path))
    .toSorted()
    .map((file) => join(options.folder.path, file));
  await rename(first!, `${first}.x`);
  await rename(second!, first!);
  await rename(`${first}.x`, second!);
  t.equal((await readSequences(options)).state.kind, 'amnesia');
});

t.test(
  'disk journal: a damaged journal is moved to aside/, which keeps only the last one',
  async (t) => {
    const options = await createSmallJournal(t);
    for (const round of [1, 2]) {
      await appendRecords(options, 1, 3);
      const [name] = (await readdir(options.folder.path)).filter((name) => name !== 'aside').sort();
      const file = join(options.folder.path, name!);
      const bytes = await readFile(file);
      bytes[5_000]! ^= 1;
      await writeFile(file, bytes);
      t.equal((await readSequences(options)).state.kind, 'amnesia', `round ${round}`);
      const aside = await readFile(join(options.folder.path, 'aside', name!));
      t.ok(aside.equals(bytes));
    }
  },
);

t.test(
  'disk journal: a torn last group is removed, and the next one is written in its place (R41)',
  async (t) => {
    const options = await createSmallJournal(t);
    await appendRecords(options, 1, 2);
    const file = join(options.folder.path, 'segment-0000000001');
    const bytes = await readFile(file);
    // Groups: created, 1, 2, closed; a page each. Erase the last one and half of the one before.
    bytes.fill(fillerByte, 3 * 4096 - 2048, 4 * 4096);
    await writeFile(file, bytes);
    const { journal, isCut } = await openJournal(options, () => {});
    t.equal(isCut, true);
    await journal.close();
    await appendRecords(options, 3, 3);
    t.strictSame(await readSequences(options), { state: { kind: 'intact' }, found: [1, 3] });
  },
);

t.test('disk journal: the journal of another orderer or channel is rejected', async (t) => {
  const options = await createSmallJournal(t);
  await t.rejects(
    openJournal({ ...options, orderer: 3 }, () => {}),
    /journal of orderer 2, not 3/,
  );
  const other = { ...options, genesis: new Uint8Array(32) };
  await t.rejects(
    openJournal(other, () => {}),
    /another channel/,
  );
  await t.rejects(createJournal(options), /already holds a journal/);
  t.strictSame((await readSequences(options)).state, { kind: 'intact' }, 'the files are unchanged');
});

t.test('disk journal: a missing journal is treated as lost', async (t) => {
  const { state } = await readSequences({
    folder: diskFolder(join(await makeTempFolder(t), 'nothing')),
    orderer: 1,
    genesis,
    mode: 'sync',
    segmentBytes: 8192,
  });
  t.strictSame(state, { kind: 'amnesia', why: 'the journal is missing' });
});

t.test('disk journal: an unreadable sector is damage, an unreachable disk is not', async (t) => {
  const disk = new VirtualDisk({
    random: new SeededRandom(1n, 'disk'),
    scheduleCompletion: queueMicrotask,
  });
  const options = () =>
    ({ folder: disk.mount(), orderer: 2, genesis, segmentBytes: 8192, mode: 'sync' }) as const;
  await createJournal(options());
  disk.faults.add('offline');
  await t.rejects(readSequences(options()), { code: 'EIO' });
  disk.faults.clear();
  t.strictSame((await readSequences(options())).state, { kind: 'intact' });
  disk.corrupt('segment', 'unreadable');
  t.match((await readSequences(options())).state, { kind: 'amnesia', why: /read segment 1$/ });
});

t.test('disk journal: nothing is reported durable after a failed write', async (t) => {
  const disk = new VirtualDisk({
    random: new SeededRandom(1n, 'disk'),
    scheduleCompletion: queueMicrotask,
  });
  const options = { folder: disk.mount(), orderer: 2, genesis, segmentBytes: 8192 };
  await createJournal(options);
  let failure: Error | undefined;
  const onFatal = (error: Error): void => {
    failure = error;
  };
  const { journal } = await openJournal({ ...options, mode: 'sync', onFatal }, () => {});
  disk.faults.add('failing');
  journal.append(1, 1, 0, []);
  journal.whenDurable(() => t.fail('not durable'));
  await nextTurn();
  t.match(failure, { message: 'cannot write the journal', cause: { code: 'EIO' } });
  t.throws(() => journal.append(1, 1, 0, []), /failed/);
  await journal.close();
});

/** Opens a journal that passes its later writes to `writeUrgently`. */
async function openWithWrites(
  t: Test,
  writeUrgently: NonNullable<DiskFile['writeUrgently']>,
  overrides: Partial<JournalOptions> = {},
): Promise<Journal> {
  const options = await createSmallJournal(t);
  const openDurable = options.folder.openDurable.bind(options.folder);
  options.folder.openDurable = async (name) =>
    Object.assign(await openDurable(name), { writeUrgently });
  const { journal } = await openJournal({ ...options, ...overrides }, () => {});
  t.teardown(() => journal.close());
  return journal;
}

t.test('disk journal: each write follows all promises of its turn', async (t) => {
  const events: string[] = [];
  const journal = await openWithWrites(t, () => void events.push('write'));
  const answer = async (): Promise<void> => {
    for (let hop = 0; hop < 20; hop++) await null;
    events.push('answer');
  };
  const turn = (onDurable: () => void): void => {
    journal.append(1, 1, 0, []);
    journal.whenDurable(onDurable);
    void answer();
  };
  await new Promise<void>((resolve) => setImmediate(() => turn(() => turn(resolve))));
  t.strictSame(events, ['answer', 'write', 'answer', 'write']);
});

t.test('disk journal: a record that nothing waits for shares a later write', async (t) => {
  const journal = await openWithWrites(t, () => undefined);
  journal.append(1, 1, 0, []);
  journal.whenDurable(() => journal.append(1, 2, 0, []));
  await nextTurn();
  t.equal(journal.statistics().groups, 1);
  journal.append(1, 3, 0, []);
  await untilDurable(journal);
  t.equal(journal.statistics().groups, 2);
});

t.test('disk journal: a write that hangs shows in waitMs, and delays its callbacks', async (t) => {
  let nowMs = 0;
  let endWrite = (): void => {};
  const hanging = new Promise<void>((resolve) => {
    endWrite = resolve;
  });
  const journal = await openWithWrites(t, () => hanging, { clock: () => nowMs });
  journal.append(1, 1, 0, []);
  const durableAtMs = untilDurable(journal).then(() => nowMs);
  await nextTurn();
  nowMs = 5_000;
  t.equal(journal.waitMs, 5_000);
  endWrite();
  t.equal(await durableAtMs, 5_000);
});

t.test('disk journal: a write that fails at once ends the journal', async (t) => {
  const failures: Error[] = [];
  const fail = (): never => {
    throw new Error('no space');
  };
  const journal = await openWithWrites(t, fail, { onFatal: (error) => failures.push(error) });
  journal.append(1, 1, 0, []);
  journal.whenDurable(() => t.fail('not durable'));
  await nextTurn();
  t.match(failures, [{ message: 'cannot write the journal', cause: { message: 'no space' } }]);
  t.throws(() => journal.append(1, 1, 0, []), /failed/);
});

t.test('disk journal: a record larger than a segment is rejected', async (t) => {
  const { journal } = await openJournal(await createSmallJournal(t), () => {});
  t.throws(() => journal.append(1, 1, 0, [new Uint8Array(32_768)]), RangeError);
  await journal.close();
});

t.test('disk journal: durable records survive SIGKILL at any moment', async (t) => {
  const options = await createSmallJournal(t);
  let last = 0;
  for (let round = 0; round < 4; round += 1) {
    const script = join(import.meta.dirname, 'appender.js');
    const child = fork(script, [options.folder.path], { execArgv: [] });
    last = await new Promise<number>((resolve) => {
      let durableSequence = last;
      child.on('message', (sequence: number) => {
        durableSequence = sequence;
        if (durableSequence >= last + 40 + round * 7) child.kill('SIGKILL');
      });
      child.on('exit', () => resolve(durableSequence));
    });
    const { state, found } = await readSequences(options);
    t.strictSame(state, { kind: 'intact' });
    t.ok(found.includes(last), `record ${last} is replayed`);
    t.strictSame(found, [...Array(found.at(-1)!).keys()].map((i) => i + 1).slice(-found.length));
    last = found.at(-1)!;
  }
});

t.test('journal: segments stay small while they fill slowly, and grow under load', async (t) => {
  let nowMs = 0;
  const folder = diskFolder(join(await makeTempFolder(t), 'journal'));
  const sizes = { segmentBytes: 1 << 19, segmentBytesMin: 1 << 15 };
  const options = {
    folder,
    orderer: 2,
    genesis,
    ...sizes,
    mode: 'sync',
    clock: () => nowMs,
  } as const;
  await createJournal(options);
  const { journal } = await openJournal(options, () => {});
  let sequence = 0;
  /** Returns the size of the newest segment. */
  const write = async (count: number, pauseMs: number, bytes = 100): Promise<number> => {
    for (let index = 0; index < count; index++) {
      nowMs += pauseMs;
      journal.append(1, ++sequence, 0, [new Uint8Array(bytes)]);
      await untilDurable(journal);
    }
    const names = (await readdir(folder.path)).sort();
    const files = await Promise.all(names.map((name) => readFile(join(folder.path, name))));
    return files.findLast((file) => file.some((byte) => byte !== fillerByte))!.length;
  };
  t.equal(await write(20, 1_000), 1 << 15);
  t.equal(await write(50, 1), 1 << 19, 'under load');
  t.equal(await write(170, 10_000), 1 << 15, 'when the load is over');
  t.equal(await write(1, 10_000, 1 << 18), 1 << 19, 'a large record gets a large segment');
  await journal.close();
  let count = 0;
  const reopened = await openJournal(options, () => count++);
  await reopened.journal.close();
  t.match([reopened.state, count], [{ kind: 'intact' }, sequence]);
});

/** A journal with records up to sequence 1,000 in large files, whose preferred size is then lowered. */
async function lowerPreferredSize(t: Test) {
  const folder = diskFolder(join(await makeTempFolder(t), 'journal'));
  let preferred = 1 << 19;
  const sizes = { segmentBytes: preferred, segmentBytesPreferred: () => preferred };
  const options = { folder, orderer: 2, genesis, ...sizes, mode: 'sync' } as const;
  await createJournal(options);
  const { journal } = await openJournal(options, () => {});
  const write = (sequence: number, bytes = 100): Promise<void> => {
    journal.append(1, sequence, 0, [new Uint8Array(bytes)]);
    return untilDurable(journal);
  };
  for (let left = 5; left > 0; left--) await write(1_000, 200_000);
  preferred = 1 << 15;
  const hasOnlySmallFiles = (): boolean =>
    readdirSync(folder.path).every(
      (name) =>
        (statSync(join(folder.path, name), { throwIfNoEntry: false })?.size ?? 0) <= preferred,
    );
  return { journal, options, write, hasOnlySmallFiles };
}

t.test('disk journal: one write after starting over frees all earlier files', async (t) => {
  const { journal, options, write, hasOnlySmallFiles } = await lowerPreferredSize(t);
  journal.append(1, 999, 0, [new Uint8Array(1)]);
  journal.startOver();
  await write(7);
  await until(hasOnlySmallFiles);
  await journal.close();
  t.strictSame(await readSequences(options), { state: { kind: 'intact' }, found: [7] });
});

t.test('disk journal: a file above a lowered size is left before it is full', async (t) => {
  const { journal, options, write, hasOnlySmallFiles } = await lowerPreferredSize(t);
  for (const sequence of [1_001, 1_002]) {
    journal.trim(1_000);
    await write(sequence);
  }
  await until(hasOnlySmallFiles);
  await journal.close();
  t.strictSame(await readSequences(options), { state: { kind: 'intact' }, found: [1_001, 1_002] });
});

t.test('disk journal: a segment is prepared once more after a shortage', async (t) => {
  const fill = async (...codes: string[]) => {
    const options = await createSmallJournal(t);
    let onEnd = (_error?: Error): void => {};
    const { journal } = await openJournal({ ...options, onFatal: (e) => onEnd(e) }, () => {});
    const openDurable = options.folder.openDurable.bind(options.folder);
    options.folder.openDurable = (name) =>
      codes.length > 0 ? Promise.reject({ code: codes.shift() }) : openDurable(name);
    let failure: Error | undefined;
    for (let sequence = 1; sequence <= 12 && failure === undefined; sequence++) {
      failure = await new Promise<Error | undefined>((resolve) => {
        onEnd = resolve;
        journal.append(1, sequence, 0, []);
        journal.whenDurable(() => onEnd());
      });
    }
    await journal.close();
    t.notOk((await options.folder.list()).includes('unfinished'), 'no unfinished file takes space');
    return failure?.cause ?? (await readSequences(options)).found.length;
  };
  t.equal(await fill('EMFILE'), 12);
  t.strictSame(await fill('ENOSPC', 'EDQUOT'), { code: 'EDQUOT' });
  t.strictSame(await fill('EIO'), { code: 'EIO' });
});

t.test('disk journal: a lost end is noticed at any length, also without the mark', async (t) => {
  const disk = new VirtualDisk({
    random: new SeededRandom(1n, 'disk'),
    scheduleCompletion: queueMicrotask,
  });
  const options = () =>
    ({ folder: disk.mount(), orderer: 2, genesis, segmentBytes: 16_384, mode: 'sync' }) as const;
  await createJournal(options());
  const { journal } = await openJournal(options(), () => {});
  for (const sequence of [1, 2, 3, 4, 5]) {
    journal.append(1, sequence, 0, [new Uint8Array(3_900).fill(sequence)]);
    await untilDurable(journal);
  }
  const restore = disk.snapshot();
  const damages = {
    truncated: (bytes: Uint8Array, at: number) => bytes.subarray(0, at),
    zeroed: (bytes: Uint8Array, at: number) => bytes.fill(0, at),
  };
  const unnoticed: string[] = [];
  for (const [damage, apply] of Object.entries(damages))
    for (let at = 0; at < 16_384; at += at % 512 === 0 ? 30 : 482) {
      restore('image');
      const [folder, name] = [disk.mount(), 'segment-0000000002'];
      const bytes = await (await folder.open(name, 'r')).read(0, new Uint8Array(16_384));
      await (await folder.open(name, 'w+')).write(0, apply(bytes, at));
      const { state, found } = await readSequences(options());
      if (state.kind === 'intact' && found.length < 5) unnoticed.push(`${damage} at ${at}`);
    }
  t.strictSame(unnoticed, []);
});

t.test('disk journal: a lost journal that is put back later is not continued', async (t) => {
  const plain = await createSmallJournal(t);
  const { path } = plain.folder;
  const mark = { folder: diskFolder(`${path}-mark`), setTimer: () => () => {}, onError: t.error };
  const options = { ...plain, mark };
  await appendRecords(options, 1, 25);
  await rename(path, `${path}-lost`);
  await appendRecords(options, 26, 27);
  await rm(path, { recursive: true });
  await rename(`${path}-lost`, path);
  t.match((await readSequences(options)).state, { why: /written up to group/ });
});
