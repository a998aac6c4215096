/** The counter's files: a state is continued for certain, or gives way to a new instance. */
import fs, {
  chmodSync,
  chownSync,
  cpSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { CounterState } from '../../counter/counter.ts';
import { type CounterCall, identityOf } from '../../counter/interface.ts';
import {
  callStoppedCounter,
  createCounter,
  OpenFolder,
  readCounter,
} from '../../counter/process/folder.ts';
import { lockFolder } from '../../counter/process/lock.ts';
import {
  channelsMax,
  type Loss,
  readState,
  StateWriter,
} from '../../counter/process/state-file.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { channel, digestOf, epochWith, reportOf } from './counters.ts';

const propose = { kind: 'propose', digests: [digestOf(0xaa)] } as const;

async function create(t: Test, isMovable = false) {
  const parent = await makeTempFolder(t);
  const folder = join(parent, 'counter');
  const member = await createCounter(folder, { isMovable });
  const open = { kind: 'open', epoch: epochWith([member]) } as const;
  /** Starts the counter, opens the epoch, makes the calls, and stops it. Returns the last answer. */
  const run = async (at: string, ...calls: CounterCall[]) => {
    const counters = await OpenFolder.open(at);
    const answers = [open, ...calls].map((call) => counters.call({ channel, call }));
    await counters.close();
    return { loss: counters.loss, answer: answers.at(-1)! };
  };
  return { folder, copy: join(parent, 'copy'), state: join(folder, 'state'), member, open, run };
}

t.test('counter folder: the state outlives a stop and a rename', async (t) => {
  const { folder, copy, member, run } = await create(t);
  const vote = reportOf((await run(folder, propose)).answer);
  renameSync(folder, copy);
  t.strictSame(await run(copy), { loss: undefined, answer: { kind: 'report', report: vote } });
  t.strictSame(readCounter(copy, channel), member);
  t.strictSame(readdirSync(copy).sort(), ['key.pem', 'state']);
  await t.rejects(createCounter(copy), /has a counter already/);
  t.strictSame(readCounter(copy), member);
});

type Files = Awaited<ReturnType<typeof create>>;
const changeBytes = (file: string, change: (bytes: Buffer) => void): void => {
  const bytes = readFileSync(file);
  change(bytes);
  writeFileSync(file, bytes);
};
/** Writes the state of the channel as a running counter does, and leaves the files as its crash would. */
async function writeAndCrash(folder: string, state: CounterState): Promise<void> {
  const writer = new StateWriter(folder, [channel]);
  writer.write(channel, state);
  writer.sync();
  await writer.flushMark();
  writer.close();
}
const losses: Record<string, [Loss, (files: Files) => unknown]> = {
  'a removed file': ['missing', ({ state }) => rmSync(state)],
  'a shortened file': ['damaged', ({ state }) => truncateSync(state, 512)],
  'a changed bit': [
    'damaged',
    ({ state }) => changeBytes(state, (bytes) => bytes.writeUInt8(bytes[590]! ^ 1, 590)),
  ],
  'a sector of zeros': [
    'damaged',
    ({ state }) => changeBytes(state, (bytes) => bytes.fill(0, 512, 1024)),
  ],
  'a misplaced free sector': [
    'damaged',
    ({ state }) => changeBytes(state, (bytes) => bytes.copyWithin(512, 1024, 1536)),
  ],
  'a restored folder': [
    'a copy',
    ({ folder, copy }) => {
      cpSync(folder, copy, { recursive: true, preserveTimestamps: true });
      rmSync(folder, { recursive: true });
      renameSync(copy, folder);
    },
  ],
  'a hard link in another folder': [
    'a copy',
    ({ folder, copy }) => {
      renameSync(folder, copy);
      mkdirSync(folder);
      for (const name of readdirSync(copy)) linkSync(join(copy, name), join(folder, name));
    },
  ],
  'a hard link from before a start, moved back': [
    'damaged',
    async ({ folder, state, copy, run }) => {
      linkSync(state, copy);
      await run(folder, propose);
      renameSync(copy, state);
    },
  ],
  'a hard link from before a stop, moved back': [
    'damaged',
    async ({ folder, state, copy, run }) => {
      const counters = await OpenFolder.open(folder);
      linkSync(state, copy);
      await counters.close();
      await run(folder, propose);
      renameSync(copy, state);
    },
  ],
  'content of the same run, written over the file': [
    'a copy',
    async ({ folder, state, open }) => {
      const counters = await OpenFolder.open(folder);
      const earlier = readFileSync(state);
      for (const call of [open, propose]) counters.call({ channel, call });
      await counters.close();
      writeFileSync(state, earlier);
    },
  ],
  'earlier content, written over the file after a crash': [
    'outdated',
    async ({ folder, state, member }) => {
      const earlier = readFileSync(state);
      await writeAndCrash(folder, { instance: member.instance });
      writeFileSync(state, earlier);
    },
  ],
};

for (const [name, [loss, cause]] of Object.entries(losses)) {
  t.test(`counter folder: ${name} gives a new instance, and the same key`, async (t) => {
    const files = await create(t);
    const { folder, member, run } = files;
    await run(folder, propose);
    await cause(files);
    t.throws(() => readCounter(folder), new RegExp(`is ${loss},.*draws a new`));
    t.strictSame(await run(folder), { loss, answer: { kind: 'refusal', code: 'other-instance' } });
    t.equal(readCounter(folder, channel).key, member.key);
  });
}

t.test('counter folder: a view that was left stays left after a stop', async (t) => {
  const { folder, run } = await create(t);
  await run(folder, propose, { kind: 'leave', view: 2 });
  t.match(await run(folder), { answer: { report: { view: 2, votedView: 0, sequence: 101 } } });
  t.match(await run(folder, propose), { answer: { kind: 'refusal', code: 'not-primary' } });
});

t.test('counter folder: the whole state outlives a crash', async (t) => {
  const { folder, member, run } = await create(t);
  await run(folder, propose);
  const position = { view: 5, votedView: 3, sequence: 107, head: digestOf(0xbb) };
  const state = { instance: member.instance, epoch: { number: 8, digest: digestOf(1), position } };
  await writeAndCrash(folder, state);
  t.strictSame(readState(folder), {
    firstInstance: member.instance,
    channels: new Map([[channel, state]]),
  });
});

t.test('counter folder: each loss gives another instance', async (t) => {
  const { folder, state, member } = await create(t);
  const instances = new Set([member.instance]);
  for (const _ of [1, 2]) {
    rmSync(state);
    instances.add((await callStoppedCounter(folder, channel, { kind: 'identify' })).instance);
  }
  t.equal(instances.size, 3);
});

t.test('counter folder: a movable counter may be copied only before its first start', async (t) => {
  const { folder, copy, run } = await create(t, true);
  cpSync(folder, copy, { recursive: true });
  t.match(await run(copy), { loss: undefined, answer: { kind: 'report' } });
  cpSync(copy, folder, { recursive: true });
  t.match(await run(folder), { loss: 'a copy' });
});

t.test(
  'counter folder: channels begin with one instance, and are renewed one by one',
  async (t) => {
    const { folder, member, run } = await create(t);
    await run(folder, propose);
    const { instance } = await callStoppedCounter(folder, 'other', { kind: 'renew' });
    t.not(instance, member.instance);
    t.strictSame(
      ['other', channel, 'third'].map((name) => readCounter(folder, name).instance),
      [instance, member.instance, member.instance],
    );
    t.match(await run(folder), { answer: { report: { sequence: 101 } } });
  },
);

t.test('counter folder: a channel without room is refused, and the others go on', async (t) => {
  const { folder, member, open } = await create(t);
  const counters = await OpenFolder.open(folder);
  for (let index = 0; index < channelsMax; index++)
    counters.call({ channel: `${index}`.padEnd(255, 'x'), call: { kind: 'renew' } });
  t.strictSame(counters.call({ channel, call: open }), { kind: 'refusal', code: 'full' });
  t.strictSame(counters.call({ channel, call: propose }), { kind: 'refusal', code: 'no-epoch' });
  const longest = '0'.padEnd(255, 'x');
  const listed = identityOf(counters.call({ channel: longest, call: { kind: 'identify' } }));
  const epoch = { ...epochWith([listed]), channel: longest };
  t.match(counters.call({ channel: longest, call: { kind: 'open', epoch } }), { kind: 'report' });
  await counters.close();
  t.strictSame(readCounter(folder, channel), member);
  t.equal(readCounter(folder, longest).instance, listed.instance);
});

t.test('counter folder: a changed state is synced, and an unchanged one is not', async (t) => {
  const { folder, open } = await create(t);
  const counters = await OpenFolder.open(folder);
  const syncs = t.capture(fs, 'fdatasyncSync', fs.fdatasyncSync);
  syncBuiltinESMExports();
  t.after(syncBuiltinESMExports);
  const calls: CounterCall[] = [{ kind: 'identify' }, open, open, propose, { kind: 'report' }];
  const counts = calls.map((call) => {
    counters.call({ channel, call });
    counters.sync();
    return syncs().length;
  });
  t.strictSame(counts, [0, 1, 0, 1, 0]);
  await counters.close();
});

t.test('counter folder: of those that lock it together, at most one succeeds', async (t) => {
  const { folder } = await create(t);
  const results = await Promise.allSettled([1, 2, 3].map(() => lockFolder(folder)));
  const unlocks = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  t.ok(unlocks.length <= 1);
  for (const unlock of unlocks) unlock();

  const counters = await OpenFolder.open(folder);
  await t.rejects(OpenFolder.open(folder), /another process uses/);
  await t.rejects(callStoppedCounter(folder, channel, { kind: 'renew' }), /another process/);
  await counters.close();
});

t.test(
  'counter folder: other users lose their access, and a bad key changes nothing',
  async (t) => {
    const { folder, state, run } = await create(t);
    const key = join(folder, 'key.pem');
    for (const path of [folder, key, state]) chmodSync(path, 0o777);
    await run(folder);
    t.strictSame(
      [folder, key, state].map((path) => statSync(path).mode & 0o777),
      [0o755, 0o600, 0o600],
    );
    const before = readFileSync(state);
    writeFileSync(key, 'no key');
    await t.rejects(run(folder), /key.pem is not an Ed25519 private key/);
    rmSync(key);
    await t.rejects(run(folder), /has no counter, because .*key.pem is missing/);
    t.ok(readFileSync(state).equals(before));
  },
);

const skipReason = () => process.geteuid?.() !== 0 && 'only root can give a file away';

t.test(
  'counter folder: another owner is refused, and another group is not',
  { skip: skipReason() },
  async (t) => {
    const { folder, state, run } = await create(t);
    for (const path of [folder, state]) {
      chownSync(path, 10001, 10001);
      await t.rejects(run(folder), { message: `${path} belongs to user 10001` });
      chownSync(path, 0, 10001);
    }
    // As the `fsGroup` of a pod leaves it.
    chmodSync(folder, 0o2770);
    t.match(await run(folder), { loss: undefined, answer: { kind: 'report' } });
    t.equal(statSync(folder).mode & 0o777, 0o750);
  },
);
