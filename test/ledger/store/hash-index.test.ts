import { strict as assert } from 'node:assert';
import t, { type Test } from 'tap';
import type { Folder } from '../../../base/io/disk.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';
import { HashIndex } from '../../../ledger/store/hash-index.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { VirtualDisk } from '../../support/virtual-disk.ts';

/** Enough for a file. */
const blocks = 10_000;
const hashOf = (name: string): Uint8Array => nodeCrypto.sha256(toUtf8(name));
const envelopeIds = Array.from({ length: blocks }, (_, number) => hashOf(`envelope ${number}`));

class Subject {
  readonly disk = new VirtualDisk({
    random: new SeededRandom(1n, 'disk'),
    scheduleCompletion: setImmediate,
  });
  readonly damage: string[] = [];
  readonly missing: number[] = [];
  /** Blocks whose IDs are lost. */
  readonly lost = new Set<number>();
  folder!: Folder;
  index!: HashIndex;

  /** Opens the index, and adds the blocks that no file covers. Returns their number. */
  async open(): Promise<number> {
    this.folder = this.disk.mount();
    this.index = await HashIndex.open(
      this.folder,
      blocks,
      async (from, to) =>
        envelopeIds
          .slice(from, to)
          .map((id, i) => (this.lost.has(from + i) ? undefined : id.subarray(0, 8))),
      assert.fail,
    );
    this.index.onDamage = (why) => this.damage.push(why);
    this.index.onMissingBlock = (number) => this.missing.push(number);
    const { height } = this.index;
    await this.index.addStoredBlocks(blocks);
    return blocks - height;
  }

  /** Waits until a file covers the first blocks. */
  async untilWritten(): Promise<void> {
    while (!(await this.folder.list()).some((name) => /^run-0-\d+$/.test(name)))
      await new Promise(setImmediate);
  }

  /**
   * Looks up the first blocks, and a sample of the others that reaches all pages. Returns those that
   * are not found.
   */
  async notFound(): Promise<number[]> {
    const numbers: number[] = [];
    for (const [number, id] of envelopeIds.entries()) {
      if (number > 10 && number % 20 > 0) continue;
      if (!(await this.index.find(id)).includes(number)) numbers.push(number);
    }
    return numbers;
  }
}

async function createSubject(t: Test): Promise<Subject> {
  const subject = new Subject();
  t.equal(await subject.open(), blocks);
  await subject.untilWritten();
  await subject.index.close();
  return subject;
}

for (const kind of ['flipped', 'unreadable'] as const) {
  t.test(`hash index: a page that is ${kind} is rebuilt while the index is open`, async (t) => {
    const subject = await createSubject(t);
    t.ok((await subject.open()) < blocks, 'a file covers some blocks');
    const { disk, damage } = subject;
    // The summary at the end of the file is in memory.
    while (damage.length === 0) {
      disk.corrupt('run-0', kind);
      t.strictSame(await subject.notFound(), []);
    }
    t.equal(damage.length, 1);
    t.match(damage, [kind === 'flipped' ? /checksum/ : /EIO/]);
    await subject.index.close();
    t.ok((await subject.open()) < blocks, 'the rebuilt file is used');
    t.strictSame(await subject.notFound(), []);
    await subject.index.close();
  });
}

t.test('hash index: blocks that are damaged, too, are reported and added later', async (t) => {
  const subject = await createSubject(t);
  await subject.open();
  subject.lost.add(5).add(7);
  while (subject.damage.length === 0) {
    subject.disk.corrupt('run-0');
    await subject.notFound();
  }
  t.strictSame(subject.missing, [5, 7]);
  t.strictSame(await subject.notFound(), [5, 7]);
  for (const number of [7, 5]) subject.index.addRepaired(number, envelopeIds[number]!);
  t.strictSame(await subject.notFound(), []);
  await subject.index.close();
  t.equal(await subject.open(), blocks, 'no file covers a block without its IDs');
  await subject.index.close();
});

t.test(
  'hash index: runs are merged although a block is missing, and not trusted by the next start',
  async (t) => {
    const subject = new Subject();
    subject.lost.add(5);
    await subject.open();
    const { index } = subject;
    for (let turn = 0; turn < 1_000; turn++) await new Promise(setImmediate);
    t.not((await subject.folder.list()).length, 0, 'a merged run was written');
    t.strictSame(await subject.notFound(), [5]);
    index.addRepaired(5, envelopeIds[5]!);
    t.strictSame(await subject.notFound(), []);
    await index.close();
    subject.lost.clear();
    t.equal(await subject.open(), blocks);
    t.strictSame(await subject.notFound(), []);
    await subject.index.close();
  },
);

t.test('hash index: a run that is rebuilt without its pruned blocks is complete', async (t) => {
  const subject = await createSubject(t);
  await subject.open();
  subject.lost.add(0);
  await subject.index.prune(1);
  while (subject.damage.length === 0) {
    subject.disk.corrupt('run-0');
    await subject.notFound();
  }
  await subject.index.close();
  t.ok((await subject.open()) < blocks);
  await subject.index.close();
});

t.test('hash index: a file of another chain, or of other blocks, is built again', async (t) => {
  const subject = new Subject();
  await subject.open();
  await subject.untilWritten();
  await subject.index.close();
  const restore = subject.disk.snapshot();
  const idsOf = (chain: string) => async (from: number, to: number) =>
    Array.from({ length: to - from }, (_, i) => hashOf(`${chain} ${from + i}`).subarray(0, 8));
  const heightIn = async (chain: string): Promise<number> =>
    (await HashIndex.open(subject.disk.mount(), blocks, idsOf(chain), assert.fail)).height;
  const height = await heightIn('envelope');
  t.ok(height > 0);
  t.equal(await heightIn('another chain'), 0);
  restore('image');
  await subject.disk.mount().rename(`run-0-${height}`, `run-0-${height - 1}`);
  t.equal(await heightIn('envelope'), 0);
});
