import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { computeEnvelopeId, encodeList } from '../../ledger/envelope.ts';
import { createAdmission, envelope } from '../support/admission.ts';

const admitted = { wait: 'admitted', timeoutMs: 1000 } as const;

t.test(
  'admission: a false positive of the filter does not change the order of a list',
  async (t) => {
    const old = envelope('old');
    const { admission, dependencies, pool } = createAdmission({ batch: 20 }, [old]);
    const [a, b, c, d, e, other] = [...'abcdeo'].map((nonce) => envelope(nonce));
    const suspectedIds = [b!, d!, old].map((each) =>
      Buffer.from(computeEnvelopeId(referenceBulk.sha256, each)),
    );
    const { chain } = dependencies;
    chain.mayHave = (ids, count, maybe) => {
      for (let row = 0; row < count; row++)
        maybe[row] = Number(
          suspectedIds.some((id) => id.equals(ids.subarray(32 * row, 32 * row + 32))),
        );
      return count;
    };
    const lookUps = t.capture(chain, 'transaction', chain.transaction);
    const [first, result] = await Promise.all([
      admission.queue.submit(encodeList([envelope('first')]), admitted),
      admission.queue.submit(encodeList([a!, b!, c!, old, Uint8Array.of(1), d!, e!]), admitted),
      admission.queue.submit(encodeList([other!]), admitted),
    ]);
    t.equal(first?.admittedCount, 1);
    t.match(
      [3, 4, 6].map((row) => result?.item(row)),
      [{ duplicate: true }, { code: 'bad-envelope' }, { duplicate: false }],
    );
    t.strictSame(
      Buffer.from(pool.unsealedBatch().envelopes),
      Buffer.concat([envelope('first'), a!, other!, b!, c!, d!, e!]),
      'the list of another client does not wait',
    );
    t.equal(lookUps().length, 3, 'only the suspected rows are looked up');
  },
);
