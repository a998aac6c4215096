import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { findNetwork } from '../../cli/network/home.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';

/** The same text as editors save it. */
const encodings: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a byte order mark': (text) => Buffer.from(`\uFEFF${text}`),
  'UTF-16LE': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
};

t.test('text file: read as usual, however an editor has saved it', async (t) => {
  const home = t.testdir();
  const { signer, privateKeyPem } = generateSigner('ed25519');
  for (const [name, encode] of Object.entries(encodings)) {
    const file = join(home, 'text');
    writeFileSync(file, encode('Zürich\r\n'));
    t.equal(readTextFile(file), 'Zürich\r\n', name);
    const keyFile = join(home, 'key.pem');
    writeFileSync(keyFile, encode(privateKeyPem.replaceAll('\n', '\r\n')), { mode: 0o600 });
    t.equal(loadIdentity(keyFile).publicKeyPem, signer.publicKeyPem, name);
    const network = { channel: 'main', basePort: 8001, orderers: [1] };
    writeFileSync(join(home, 'network.json'), encode(JSON.stringify(network)));
    t.match(findNetwork(home), network, name);
  }
});
