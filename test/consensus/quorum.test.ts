/** Quorum sizes for any number of replicas, also other than 3f+1 (M5). */

import t from 'tap';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { agreedValue } from '../../orderer/consensus/shared/quorum.ts';

const sizes = Array.from({ length: 31 }, (_, i) => i + 1);

t.test(
  'quorum: two quorums share a correct replica, and all correct ones make a quorum',
  async (t) => {
    for (const n of sizes) {
      const { f, quorum } = byzantineFaultModel(n);
      t.ok(2 * quorum - n > f, `${n} replicas`);
      t.ok(quorum <= n - f, `${n} replicas without f faulty ones`);
    }
  },
);

t.test('quorum: agreedValue finds the value with enough votes at any positions', async (t) => {
  const values = ['x', undefined, 'y', 'z', 'y', 'y', 'x'];

  t.equal(agreedValue(values, 3), 'y');
  t.equal(agreedValue(values, 4), undefined);
});
