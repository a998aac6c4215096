import t from 'tap';
import { toHex } from '../../orderer/encoding/bytes.ts';
import { randomNonce } from '../../orderer/runtime/nonces.ts';

t.test('nonces: have the requested length, and neither repeat nor change', async (t) => {
  const lengths = Array.from({ length: 1_000 }, (_, i) => (i % 100 === 0 ? 5_000 : 24));
  const nonces = lengths.map((length) => randomNonce(length));
  t.strictSame(
    nonces.map(({ length }) => length),
    lengths,
  );
  t.equal(new Set(nonces.map(toHex)).size, nonces.length);
});
