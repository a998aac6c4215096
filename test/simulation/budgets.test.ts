/**
 * Budgets for one lone transaction: what all orderers do for it together, as the mean of 64. Work
 * that follows the answer is included, and so are the ticks and status messages of that time.
 * The test prints the counts. Lower a budget when its count has fallen.
 */
import t from 'tap';
import { startWarm, submitOneByOne } from './lone-transactions.ts';
import { type WorkKind, workKinds } from './work-counts.ts';

const usual = {
  faultModel: 'byzantine',
  n: 4,
  wait: 'certified',
  fastPath: true,
  running: [0, 1, 2, 3],
} as const;
const cases = [
  { name: 'certified' },
  { name: 'decided', wait: 'decided' },
  { name: 'fast path off', fastPath: false },
  { name: 'one down', running: [0, 1, 2] },
  { name: 'hybrid', faultModel: 'hybrid', n: 3, running: [0, 1, 2] },
  { name: 'crash', faultModel: 'crash', n: 3, running: [0, 1, 2] },
] as const;

/** `work-counts.ts` explains the rows. The last one counts block signatures before the answer. */
// biome-ignore format: the formatter would remove the alignment of the table's columns
const budgets: Record<WorkKind | 'signedBeforeAnswer', readonly number[]> = {
  //                    certified  decided  fast path off  one down  hybrid  crash
  turns:                [    27.9,    25.7,          42.8,     25.5,   18.9,  16.0],
  batches:              [     3.0,     3.0,           3.0,      2.0,    2.0,   2.0],
  proposals:            [     3.0,     3.0,           3.0,      2.0,    8.0,   8.0],
  registers:            [    12.2,    12.2,          24.0,     12.0,    0.0,   0.0],
  frames:               [    12.6,    12.6,          12.6,      6.3,    6.3,   6.3],
  wakeups:              [    21.9,    19.0,          33.6,     17.9,   10.7,  12.1],
  fileWrites:           [     4.7,     4.7,           9.0,      6.8,    3.5,   3.5],
  ledgerWrites:         [    0.13,    0.13,          0.13,      0.1,    0.1,   0.1],
  blockSignatures:      [     4.0,     4.0,           4.0,      3.0,    3.0,   3.0],
  otherSignatures:      [     1.1,     1.1,           1.1,      1.1,    1.1,   0.1],
  verifications:        [    11.2,    11.2,          11.2,      8.1,    8.1,   3.1],
  counterCalls:         [     0.0,     0.0,           0.0,      0.0,    3.0,   0.0],
  counterWrites:        [     0.0,     0.0,           0.0,      0.0,    3.0,   0.0],
  counterSignatures:    [     0.0,     0.0,           0.0,      0.0,    3.0,   0.0],
  counterVerifications: [     0.0,     0.0,           0.0,      0.0,    2.0,   0.0],
  signedBeforeAnswer:   [     4.0,     0.2,           4.0,      3.0,    3.0,   3.0],
};

/** One checkpoint interval. */
const transactions = 64;
/** Time in which the orderers finish what they have put off, such as writing the ledger. */
const settleMs = 200;

for (const [column, each] of cases.entries()) {
  const { name, faultModel, n, wait, fastPath, running } = { ...usual, ...each };
  t.test(`budgets: a lone transaction stays within its budget: ${name}`, async (t) => {
    const scenario = await startWarm(fastPath, wait, { profile: { faultModel, n } });
    for (const orderer of scenario.orderers.slice(running.length)) orderer.kill();
    await scenario.advance(settleMs);
    const { work, checker } = scenario.cluster;
    for (const kind of workKinds) work[kind] = 0;
    const heightBefore = checker.height;
    const answers = await submitOneByOne(scenario, transactions, wait, running);
    await scenario.advance(settleMs);
    t.equal(checker.height - heightBefore, transactions, 'each has a certified block of its own');
    // A block gets n signatures. More are of earlier blocks, from a tick that fell into this transaction.
    const signed = answers.map(({ blockSignatures }) => Math.min(n, blockSignatures));
    const signedBeforeAnswer = signed.reduce((sum, count) => sum + count);
    for (const [row, total] of Object.entries({ ...work, signedBeforeAnswer })) {
      const [mean, budget] = [total / transactions, budgets[row as WorkKind][column]!];
      t.ok(mean <= budget, `${row}: ${mean.toFixed(2)} of ${budget}`);
    }
  });
}
