import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { loadLocalMsp } from '../../../fabric/settings/local-msp.ts';
import { readMspFolder } from '../../../fabric/settings/msp-folder.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';
import { SettingsError } from '../../../orderer/settings/settings-reader.ts';
import { TestOrganisation } from '../../support/fabric/organisation.ts';
import { root } from '../../support/sources.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { writeMspFolder } from '../support/msp-folder.ts';

const organisation = new TestOrganisation('OrdererMSP', true);
const orderer = organisation.identity('orderer.example.com', { units: ['orderer'] });
const message = toUtf8('message');

t.test(
  'local MSP: the key of the certificate is found under any name, in PKCS #8 and SEC 1',
  async (t) => {
    const key = createPrivateKey(orderer.privateKeyPem);
    const other = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
    const sec1 = key.export({ type: 'sec1', format: 'pem' });
    const forms = {
      priv_sk: orderer.privateKeyPem,
      'key.pem': sec1,
      // As `openssl ecparam -genkey` writes it.
      'server.key': `-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n${sec1}`,
    };
    for (const [name, pem] of Object.entries(forms)) {
      const folder = await makeTempFolder(t);
      writeMspFolder(folder, organisation, orderer);
      rmSync(join(folder, 'keystore'), { recursive: true });
      mkdirSync(join(folder, 'keystore'));
      writeFileSync(join(folder, 'keystore/a'), 'no key');
      writeFileSync(join(folder, 'keystore/b'), other.export({ type: 'pkcs8', format: 'pem' }));
      writeFileSync(join(folder, 'keystore', name), pem);
      const { identity, warnings } = loadLocalMsp({ id: 'OrdererMSP', folder });
      t.strictSame(warnings, [], name);
      t.equal(identity.mspId, 'OrdererMSP');
      t.equal(identity.certificate, orderer.certificate);
      const publicKey = nodeCrypto.publicKey(identity.certificate);
      t.ok(publicKey?.verify(message, identity.signer.sign(message)));
    }
  },
);

t.test('local MSP: a wrong folder is an error that names it', async (t) => {
  const folder = await makeTempFolder(t);
  const load = (id = 'OrdererMSP') => loadLocalMsp({ id, folder });
  const isRefused = (message: RegExp): void => {
    t.throws(load, { constructor: SettingsError, message });
    rmSync(folder, { recursive: true });
    mkdirSync(folder);
    writeMspFolder(folder, organisation, orderer);
  };
  isRefused(/MSP folder .* is invalid: .*expected at least one CA certificate/);
  t.equal(load().identity.mspId, 'OrdererMSP');
  rmSync(join(folder, 'signcerts'), { recursive: true });
  isRefused(/no certificate found in .*\/signcerts/);
  writeFileSync(join(folder, 'keystore/priv_sk'), '');
  isRefused(/no private key .*\/keystore/);
  const stranger = new TestOrganisation('OrdererMSP').identity('stranger');
  writeFileSync(join(folder, 'signcerts/cert.pem'), stranger.certificate);
  isRefused(/signcerts is malformed/);
  writeFileSync(join(folder, 'config.yaml'), 'NodeOUs: [');
  isRefused(/config\.yaml cannot be read/);
  rmSync(folder, { recursive: true });
  t.throws(load, { message: `MSP folder ${folder} does not exist` });
});

t.test('local MSP: an identity that channels refuse causes a warning', async (t) => {
  const folder = await makeTempFolder(t);
  writeMspFolder(folder, organisation, organisation.identity('nobody', { units: ['nobody'] }));
  const { warnings } = loadLocalMsp({ id: 'OrdererMSP', folder });
  t.match(warnings, [/^identity .*invalid: .* OU/]);
});

t.test('MSP folder: becomes the same bytes as in a config block of configtxgen', async (t) => {
  const vectors = join(root, 'test/vectors/fabric');
  const block = readFileSync(join(vectors, 'bft-nano/mychannel.block'));
  const folders = {
    OrdererMSP: 'ordererOrganizations/example.com/msp',
    Org1MSP: 'peerOrganizations/org1.example.com/msp',
  };
  for (const [id, folder] of Object.entries(folders)) {
    const config = Buffer.from(readMspFolder(join(vectors, 'crypto-config-bft', folder), id));
    t.ok(config.length > 1_000 && block.includes(config), id);
  }
});
