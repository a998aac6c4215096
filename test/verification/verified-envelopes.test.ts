import t from 'tap';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { VerifiedEnvelopes } from '../../orderer/verification/verified-envelopes.ts';

t.test('verified envelopes: finds equal bytes only', async (t) => {
  const verified = new VerifiedEnvelopes();
  const digest = (text: string): Uint8Array => nodeCrypto.sha256(Buffer.from(text));
  t.notOk(verified.has(digest('a')));
  verified.add(digest('a'));
  t.strictSame([verified.has(digest('a')), verified.has(digest('b'))], [true, false]);
});

t.test('verified envelopes: no envelope passes in the place of another', async (t) => {
  const verified = new VerifiedEnvelopes();
  // Far more than it remembers.
  const count = 50_000;
  for (let index = 0; index < count; index++)
    verified.add(nodeCrypto.sha256(Buffer.from(`valid ${index}`)));
  let accepted = 0;
  for (let index = 0; index < count; index++)
    if (verified.has(nodeCrypto.sha256(Buffer.from(`forged ${index}`)))) accepted++;
  t.equal(accepted, 0);
});
