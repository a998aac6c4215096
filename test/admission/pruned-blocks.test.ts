/** What admission does with envelopes that may be in pruned blocks. */
import t from 'tap';
import { encodeList } from '../../ledger/envelope.ts';
import { createAdmission, envelope } from '../support/admission.ts';

const options = { wait: 'admitted', timeoutMs: 0 } as const;
const listOf = (nonce: string) => encodeList([envelope(nonce)]);

t.test(
  'admission: a batch names the lowest height that was searched for its envelopes',
  async (t) => {
    const { admission, dependencies, pool } = createAdmission();
    for (const height of [5, 9]) {
      dependencies.chain.storedHeight = () => height;
      await admission.submit(listOf(`${height}`), options);
    }
    t.match(pool.openBatch, { count: 2, searchedHeight: 5 });
  },
);

t.test('admission: the next epoch gets only envelopes that can be looked up', async (t) => {
  for (const first of [1, 2]) {
    const [{ admission }, next] = [createAdmission(), createAdmission()];
    const answer = admission.submit(listOf('a'), { wait: 'certified', timeoutMs: 60_000 });
    next.dependencies.chain.firstSearchable = () => first;
    admission.pause();
    admission.resume(next.dependencies);
    t.equal(next.pool.envelopes, first === 1 ? 1 : 0);
    if (first === 1) next.pool.openBatch.advanceTo('certified');
    t.match(await answer, { isComplete: false, rejectedCount: 0 }, 'no block has it: unknown');
  }
});

t.test(
  'admission: an envelope is not submitted again if blocks go during its lookup',
  async (t) => {
    const { admission, dependencies, pool } = createAdmission({}, [envelope('a')]);
    dependencies.chain.transaction = async () => {
      dependencies.chain.firstSearchable = () => 2;
      return undefined;
    };
    t.match((await admission.submit(listOf('a'), options, 1))?.item(0), { code: 'pruned' });
    t.equal(pool.envelopes, 0);
  },
);

t.test('admission: a remembered ID whose block is pruned gets its place', async (t) => {
  const { admission, dependencies, pool } = createAdmission({}, [envelope('a')]);
  Object.assign(dependencies.chain, { envelopes: async () => undefined, isPruned: () => true });
  const result = await admission.submit(listOf('a'), options);
  t.match(result?.item(0), { code: 'pruned', place: { block: 1, index: 0 } });
  t.equal(pool.envelopes, 0);
});
