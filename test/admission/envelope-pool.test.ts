import t from 'tap';
import { allocateColumns } from '../../ledger/bulk/bulk.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { createAdmission, envelope } from '../support/admission.ts';

t.test('envelope pool: a batch has no more envelopes than other orderers can scan', async (t) => {
  const { admission, pool } = createAdmission({ batch: 1_000 });
  const list = encodeList(['1', '2', '3'].map((nonce) => envelope(nonce)));
  await admission.submit(list, { wait: 'admitted', timeoutMs: 0 });
  t.equal(pool.countFitting(allocateColumns(5), 0, 5), 2);
});

t.test('envelope pool: a large envelope gets in beside small ones, and fills it', async (t) => {
  const [small, large] = [envelope('small'), envelope('large', 'data'.repeat(100))];
  const { admission, pool } = createAdmission({ pool: large.length });
  const admitted = { wait: 'admitted', timeoutMs: 0 } as const;
  await admission.submit(encodeList([small]), admitted);
  t.notOk(pool.isFull());
  const result = await admission.submit(encodeList([large, envelope('late')]), admitted);
  t.match([result?.item(0), result?.item(1)], [{ kind: 'admitted' }, { code: 'pool-full' }]);
  t.ok(pool.isFull(), 'so further requests are rejected before they are read');
});

t.test('envelope pool: only a single envelope exceeds the preferred size of a batch', async (t) => {
  const { pool } = createAdmission({ batch: 1_000, batchBytesPreferred: 250 });
  const rows = allocateColumns(5);
  rows.length.set([100, 100, 100, 900, 1]);
  t.strictSame(
    [0, 2, 3].map((from) => pool.countFitting(rows, from, 5)),
    [2, 1, 1],
  );
});
