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
