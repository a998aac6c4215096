import t from 'tap';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { withSignatures } from '../../orderer/signing/orderer-signer.ts';
import { createManualDevice } from '../support/signing.ts';

const { signer: file } = generateSigner('p256');

t.test('withSignatures: a message may contain the signatures before it', async (t) => {
  const { signer, open } = createManualDevice();
  const built = withSignatures((toSigner) => {
    // ECDSA gives another signature each time, so this one must be made only once.
    const first = toSigner(file).sign(Uint8Array.of(1));
    const second = toSigner(signer).sign(Uint8Array.of(...first, 2));
    return { first, third: toSigner(signer).sign(Uint8Array.of(...second, 3)) };
  });
  await open[0]!.answer();
  await open[1]!.answer();
  const { first, third } = (await built)!;
  t.strictSame([third, open.length], [Uint8Array.of(...first, 2, 3), 2]);
});

t.test('withSignatures: with a key in a file, the code runs once', async (t) => {
  let runs = 0;
  t.ok(await withSignatures((toSigner) => toSigner(file).sign(Uint8Array.of(runs++))));
  t.equal(runs, 1);
});

t.test(
  'withSignatures: no result has a signature that is missing, or of another message',
  async (t) => {
    const { signer, open } = createManualDevice();
    const refused = withSignatures((toSigner) => toSigner(signer).sign(Uint8Array.of(1)));
    await open[0]!.answer(false);
    t.equal(await refused, undefined);
    let runs = 0;
    const changing = withSignatures((toSigner) => toSigner(signer).sign(Uint8Array.of(runs++)));
    await Promise.all([t.rejects(changing, /the same messages/), open[1]!.answer()]);
  },
);
