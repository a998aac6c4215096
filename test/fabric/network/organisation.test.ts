import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { checkServerIdentity } from 'node:tls';
import t from 'tap';
import {
  createIdentity,
  createOrganisation,
  organisationFolder,
} from '../../../cli/fabric/organisation.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

const organisation = { kind: 'orderer', domain: 'example.com' } as const;

t.test('certificates: have the fields, files and modes of cryptogen', async (t) => {
  const root = await makeTempFolder(t);
  await createOrganisation(root, organisation);
  await createIdentity(root, organisation, 'orderer', 'orderer1', ['127.0.0.1', '::1', 'a.test']);
  const folder = organisationFolder(root, organisation);
  const read = (...path: string[]) => readFileSync(join(folder, ...path), 'utf8');
  const ca = new X509Certificate(read('ca/ca.example.com-cert.pem'));
  const tlsca = new X509Certificate(read('tlsca/tlsca.example.com-cert.pem'));
  const orderer = 'orderers/orderer1.example.com';
  const identity = new X509Certificate(
    read(orderer, 'msp/signcerts/orderer1.example.com-cert.pem'),
  );
  const tls = new X509Certificate(read(orderer, 'tls/server.crt'));

  for (const [certificate, issuer] of [
    [ca, ca],
    [tlsca, tlsca],
    [identity, ca],
    [tls, tlsca],
  ] as const) {
    t.ok(certificate.verify(issuer.publicKey), certificate.subject);
    t.ok(certificate.checkIssued(issuer), certificate.subject);
    t.equal(certificate.ca, certificate === issuer);
    t.ok(new Date(certificate.validFrom).getTime() < Date.now());
    t.ok(new Date(certificate.validTo).getTime() > Date.now() + 9 * 365 * 86_400_000);
  }
  t.equal(identity.subject, 'OU=orderer\nCN=orderer1.example.com');
  t.equal(identity.subjectAltName, undefined);
  for (const host of ['orderer1.example.com', 'orderer1', '127.0.0.1', '::1', 'a.test']) {
    t.equal(checkServerIdentity(host, tls.toLegacyObject()), undefined, host);
  }
  t.ok(checkServerIdentity('b.test', tls.toLegacyObject()));

  const keys = {
    'ca/priv_sk': ca,
    'tlsca/priv_sk': tlsca,
    [`${orderer}/msp/keystore/priv_sk`]: identity,
    [`${orderer}/tls/server.key`]: tls,
  };
  for (const [file, certificate] of Object.entries(keys)) {
    t.ok(certificate.checkPrivateKey(createPrivateKey(read(file))), file);
    t.equal(statSync(join(folder, file)).mode & 0o777, 0o600, file);
  }
  await t.rejects(createIdentity(root, organisation, 'orderer', 'orderer1'), { code: 'EEXIST' });
});

t.test('certificates: the folders hold the same files as those of cryptogen', async (t) => {
  const root = await makeTempFolder(t);
  const { domain } = organisation;
  await createOrganisation(root, organisation);
  await createIdentity(root, organisation, 'orderer', 'orderer');
  await createIdentity(root, organisation, 'admin', 'Admin');
  const files = readdirSync(organisationFolder(root, organisation), { recursive: true }).sort();
  t.strictSame(
    files.filter((file) => /\.\w+$|_sk$/.test(String(file)) && !String(file).endsWith(domain)),
    [
      'ca/ca.example.com-cert.pem',
      'ca/priv_sk',
      'msp/cacerts/ca.example.com-cert.pem',
      'msp/config.yaml',
      'msp/tlscacerts/tlsca.example.com-cert.pem',
      ...['msp/cacerts/ca.example.com-cert.pem', 'msp/config.yaml', 'msp/keystore/priv_sk'].map(
        (file) => `orderers/orderer.example.com/${file}`,
      ),
      'orderers/orderer.example.com/msp/signcerts/orderer.example.com-cert.pem',
      'orderers/orderer.example.com/msp/tlscacerts/tlsca.example.com-cert.pem',
      ...['ca.crt', 'server.crt', 'server.key'].map(
        (file) => `orderers/orderer.example.com/tls/${file}`,
      ),
      'tlsca/priv_sk',
      'tlsca/tlsca.example.com-cert.pem',
      ...['msp/cacerts/ca.example.com-cert.pem', 'msp/config.yaml', 'msp/keystore/priv_sk'].map(
        (file) => `users/Admin@example.com/${file}`,
      ),
      'users/Admin@example.com/msp/signcerts/Admin@example.com-cert.pem',
      'users/Admin@example.com/msp/tlscacerts/tlsca.example.com-cert.pem',
      ...['ca.crt', 'client.crt', 'client.key'].map(
        (file) => `users/Admin@example.com/tls/${file}`,
      ),
    ],
  );
});
