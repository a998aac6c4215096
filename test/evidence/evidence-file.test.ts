import { strict as assert } from 'node:assert';
import t from 'tap';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { EvidenceFile } from '../../orderer/evidence/evidence-file.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { VirtualDisk } from '../support/virtual-disk.ts';

const statement = { signed: new Uint8Array(40), signature: new Uint8Array(64) };
const evidenceAbout = (consenter: number) =>
  makeEvidence(consenter, 'checkpoint', [statement, statement], 0);

const createDisk = (seed: number): VirtualDisk =>
  new VirtualDisk({
    random: new SeededRandom(BigInt(seed), 'disk'),
    scheduleCompletion: setImmediate,
  });

const open = (disk: VirtualDisk): Promise<EvidenceFile> =>
  EvidenceFile.open(disk.mount(), assert.fail);

async function untilListed(file: EvidenceFile, count: number): Promise<void> {
  while (file.list.length < count) await new Promise(setImmediate);
}

t.test('evidence file: evidence that is listed survives a power failure', async (t) => {
  for (let seed = 0; seed < 10; seed++) {
    const disk = createDisk(seed);
    const file = await open(disk);
    for (const consenter of [1, 2, 1]) file.add(evidenceAbout(consenter));
    await untilListed(file, 2);
    disk.cutPower();
    const { list, isReplaced } = await open(disk);
    t.strictSame({ list, isReplaced }, { list: [1, 2].map(evidenceAbout), isReplaced: false });
  }
});

t.test('evidence file: an unreadable file is moved aside', async (t) => {
  const disk = createDisk(1);
  const file = await open(disk);
  file.add(evidenceAbout(1));
  await untilListed(file, 1);
  await file.close();
  t.ok(disk.corrupt('evidence', 'unreadable'));
  const replaced = await open(disk);
  t.ok(replaced.isReplaced);
  replaced.add(evidenceAbout(2));
  await untilListed(replaced, 1);
  t.strictSame(await disk.mount().list(), ['evidence.aside', 'evidence']);
  const { list, isReplaced } = await open(disk);
  t.strictSame({ list, isReplaced }, { list: [evidenceAbout(2)], isReplaced: false });
});
