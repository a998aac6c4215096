import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';

t.test('identity: a key file is rejected if other users can read it', async (t) => {
  const file = join(t.testdir(), 'key.pem');
  const { signer, privateKeyPem } = generateSigner('ed25519');
  writeFileSync(file, privateKeyPem, { mode: 0o600 });
  const message = new Uint8Array([1, 2, 3]);
  const signature = loadIdentity(file).sign(message);
  t.ok(nodeCrypto.publicKey(signer.publicKeyPem)?.verify(message, signature));
  chmodSync(file, 0o640);
  t.throws(() => loadIdentity(file), { name: 'FileError', message: /other users/ });
});

t.test('identity: a missing file, or one without a key, gives an error message', async (t) => {
  const file = join(t.testdir(), 'key.pem');
  t.throws(() => loadIdentity(file), {
    name: 'FileError',
    message: /key\.pem is missing: restore/,
  });
  // Not `chmod 600`: another file was named by mistake.
  writeFileSync(file, 'hello', { mode: 0o644 });
  t.throws(() => loadIdentity(file), /has no Ed25519 or P-256 private key/);
});
