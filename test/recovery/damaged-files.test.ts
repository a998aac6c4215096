/**
 * Applies each damage to each file of an orderer and of its counter. The orderer reaches no other one, so it
 * must notice by itself: it refuses to start, or is recovering, or has forgotten no vote.
 */
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import t from 'tap';
import { attempt } from '../../base/attempt.ts';
import { diskFolder } from '../../base/io/disk.ts';
import { createCounter, OpenFolder, readCounter } from '../../counter/process/folder.ts';
import { readState, StateWriter, writeState } from '../../counter/process/state-file.ts';
import type { Replica } from '../../orderer/consensus/two-phase/state.ts';
import { HeightMark } from '../../orderer/recovery/height-mark.ts';
import { nextIncarnation } from '../../orderer/recovery/incarnation.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { type Damage, damagesOf, filesIn } from './file-damage.ts';
import { createFolders, startOrderer } from './orderer-folders.ts';

const parent = await makeTempFolder(t);
const [{ own, earlier, other }, second] = await Promise.all([
  createFolders(parent, 'main'),
  createFolders(parent, 'second'),
]);

/** Copies the orderer's folder, and renews the two files by which it would recognise a copy. */
async function cloneFolder(copy: string): Promise<void> {
  cpSync(own, copy, { recursive: true });
  const home = diskFolder(copy);
  await nextIncarnation(home, Date.now, async () => {});
  const height = Number.parseInt(readdirSync(join(own, 'mark')).sort()[0]!, 10);
  const mark = await HeightMark.create(home, t.error);
  mark!.advance(height);
  await mark!.close();
}

/** What the orderer knows after a start: its votes, and each block that it would serve. */
async function startAndRead(home: string) {
  const { epochs, store, close } = await startOrderer(home, 1);
  const { consensus, protocolState } = epochs.channel;
  const votes = { last: (protocolState as Replica).own, journalled: consensus.lastJournalled };
  const blocks: (string | undefined)[] = [];
  for (let number = 0; number < store.height; number++) {
    const found = await store.block(number);
    const [record] = await store.records(number, 1);
    blocks.push(found.kind === 'block' ? record?.hash : undefined);
  }
  await close();
  return { isRecovering: consensus.recovering, votes, blocks };
}

await cloneFolder(join(parent, 'intact'));
const intact = await startAndRead(join(parent, 'intact'));
let cloneCount = 0;

/** `refused`, `recovering` and `harmless` are the outcomes that keep the promise. */
async function outcomeOf({ apply }: Damage): Promise<string> {
  const home = join(parent, `clone-${cloneCount++}`);
  await cloneFolder(home);
  apply(home);
  const found = await startAndRead(home).catch((error: Error) => error);
  rmSync(home, { recursive: true });
  if (found instanceof Error) {
    const isClear = found.name === 'FileError' || /journal of|another chain/.test(found.message);
    return isClear ? 'refused' : `refused without a clear cause: ${found.stack}`;
  }
  if (found.blocks.some((hash, number) => hash !== undefined && hash !== intact.blocks[number]))
    return 'serves a wrong block';
  if (found.isRecovering) return 'recovering';
  return isDeepStrictEqual(found.votes, intact.votes) ? 'harmless' : 'has forgotten a vote';
}

/** Puts these parts of another folder, with their names, in the place of the own ones. */
const takeFrom = (source: string, description: string, ...parts: string[]): Damage => ({
  name: `${parts.join(' and ')} taken from ${description}`,
  apply(copy) {
    for (const part of parts) {
      rmSync(join(copy, part), { recursive: true });
      cpSync(join(source, part), join(copy, part), { recursive: true });
    }
  },
});

const others = {
  'an older version': earlier,
  'another orderer': other,
  'another channel': second.own,
};

t.test('orderer folder: without damage, a start after a crash is no alarm', async (t) => {
  t.match(intact, { isRecovering: false, blocks: { length: 14 } });
  t.ok(filesIn(own).filter((file) => file.startsWith('journal/')).length > 2);
});

t.test('orderer folder: each damage to each file is noticed, or costs no vote', async (t) => {
  const parts = ['journal', 'ledger', 'ledger/blocks', 'ledger/database', 'mark'];
  // The mark of the height has another name in each clone, and no content.
  const damages = [
    ...damagesOf(own, others).filter(({ name }) => !/^mark\/\d/.test(name)),
    ...parts.map((part) => ({
      name: `${part} missing`,
      apply: (copy: string) => rmSync(join(copy, part), { recursive: true }),
    })),
    ...Object.entries(others).flatMap(([description, source]) =>
      parts.map((part) => takeFrom(source, description, part)),
    ),
  ];
  const limit = pLimit(8);
  const outcomes = await Promise.all(damages.map((damage) => limit(outcomeOf, damage)));
  const kept = ['refused', 'recovering', 'harmless'];
  t.strictSame(
    damages.flatMap(({ name }, i) =>
      kept.includes(outcomes[i]!) ? [] : `${name}: ${outcomes[i]}`,
    ),
    [],
  );
  for (const outcome of kept)
    t.ok(
      outcomes.includes(outcome),
      `${outcomes.filter((each) => each === outcome).length} ${outcome}`,
    );
});

t.test('orderer folder: a ledger that is ahead of the journal is an alarm', async (t) => {
  const { apply } = takeFrom(earlier, 'an older version', 'journal');
  const applyWithoutMarks = (copy: string): void => {
    apply(copy);
    rmSync(join(copy, 'mark'), { recursive: true });
  };
  t.equal(await outcomeOf({ name: '', apply: applyWithoutMarks }), 'recovering');
});

t.test('orderer folder: a file of blocks from another channel is refused', async (t) => {
  const apply = (copy: string): void => {
    const newestIn = (home: string) => filesIn(join(home, 'ledger/blocks')).at(-1)!;
    rmSync(join(copy, 'ledger/blocks', newestIn(copy)));
    const name = join('ledger/blocks', newestIn(second.own));
    cpSync(join(second.own, name), join(copy, name));
    rmSync(join(copy, 'tip'));
  };
  t.equal(await outcomeOf({ name: '', apply }), 'refused');
});

/** A counter after a crash, with two channels that have voted, and its files before the last vote. */
async function createCrashedCounter(name: string) {
  const [folder, before] = [join(parent, name), join(parent, `${name}-before`)];
  const { instance } = await createCounter(folder);
  await writeState(folder, { firstInstance: instance, channels: new Map() });
  const writer = new StateWriter(folder, []);
  for (const [channel, sequence] of [
    ['main', 1],
    ['second', 1],
    ['main', 2],
  ] as const) {
    if (sequence === 2) cpSync(folder, before, { recursive: true });
    const [digest, head] = ['aa'.repeat(32), 'bb'.repeat(32)];
    const position = { view: 1, votedView: 1, sequence, head };
    writer.write(channel, { instance, epoch: { number: 0, digest, position } });
    writer.sync();
    await writer.flushMark();
  }
  writer.close();
  return { folder, before };
}

t.test('counter folder: each damage to each file is noticed, or costs no vote', async (t) => {
  const { folder, before } = await createCrashedCounter('counter');
  const otherCounter = (await createCrashedCounter('other-counter')).folder;
  const [state, entry] = [readState(folder), readCounter(folder)];
  const contents = filesIn(folder).map((file) => [file, readFileSync(join(folder, file))] as const);
  const damages = damagesOf(folder, {
    'an older version': before,
    'another counter': otherCounter,
  });
  // In place, since a counter recognises each copy of its files.
  const forgetful = damages.filter(({ name, apply }) => {
    const [, missing] = /^(.*) missing$/.exec(name) ?? [];
    if (missing) renameSync(join(folder, missing), join(parent, 'missing'));
    else apply(folder);
    // With another key or instance than the config lists, the orderer does not vote.
    const isListed = isDeepStrictEqual(
      attempt(() => readCounter(folder)),
      entry,
    );
    const hasForgotten = isListed && !isDeepStrictEqual(readState(folder), state);
    if (missing) renameSync(join(parent, 'missing'), join(folder, missing));
    for (const [file, bytes] of contents) writeFileSync(join(folder, file), bytes);
    return hasForgotten;
  });
  t.strictSame(
    forgetful.map(({ name }) => name),
    [],
  );
  t.ok(damages.length > 30);
  const reopened = await OpenFolder.open(folder);
  await reopened.close();
  t.equal(reopened.loss, undefined, 'without damage, the crash is no alarm');
});
