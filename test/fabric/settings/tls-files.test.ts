import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readOrdererSettings } from '../../../fabric/settings/orderer-settings.ts';
import { readClientTls, readTlsFiles } from '../../../fabric/settings/tls-files.ts';
import type { TlsSettings } from '../../../fabric/settings/tls-settings.ts';
import { SettingsError } from '../../../orderer/settings/settings-reader.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

t.test('TLS files: wrong files are errors that name the key and the file', async (t) => {
  const folder = await makeTempFolder(t);
  const root = new TestAuthority('root');
  const intermediate = new TestAuthority('intermediate', root);
  const [server, other] = [root.issue({ name: 'a' }), root.issue({ name: 'b' })];
  const write = (name: string, content: string) => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const settings = {
    enabled: true,
    certificate: write('server.crt', server.certificate),
    privateKey: write('server.key', server.privateKeyPem),
    clientAuthRequired: true,
    handshakeTimeShiftMs: 0,
    clientRootCas: [write('ca.crt', `${root.certificate}\n${intermediate.certificate}`)],
  };
  const read = (changes: Partial<TlsSettings>) =>
    readTlsFiles('Admin.TLS', { ...settings, ...changes });
  const files = read({})!;
  t.equal(String(files.privateKey), server.privateKeyPem);
  t.equal(read({ enabled: false, certificate: '' }), undefined);
  const wrong = [
    [{ certificate: join(folder, 'missing') }, /^Admin\.TLS: .*\/missing is missing/],
    [{ privateKey: write('junk', 'junk') }, /^Admin\.TLS: .*junk .*no private key/],
    [{ clientRootCas: [folder] }, /^Admin\.TLS\.ClientRootCAs cannot be read: /],
    [{ privateKey: write('other.key', other.privateKeyPem) }, /^Admin\.TLS: .*does not belong to/],
  ] as const;
  for (const [changes, message] of wrong)
    t.throws(() => read(changes), { constructor: SettingsError, message });
});

t.test(
  'TLS files: other orderers are connected with the cluster’s certificate, if it is set',
  async (t) => {
    const folder = await makeTempFolder(t);
    const names = [
      'orderer.yaml',
      'server.crt',
      'server.key',
      'client.crt',
      'client.key',
      'ca.crt',
    ];
    for (const name of names) writeFileSync(join(folder, name), `-----BEGIN ${name}`);
    const roots = [new TestAuthority('root').certificate];
    writeFileSync(join(folder, 'ca.crt'), roots[0]!);
    const read = (yaml: string) => {
      writeFileSync(join(folder, 'orderer.yaml'), yaml);
      return readClientTls(readOrdererSettings(join(folder, 'orderer.yaml'), {}));
    };
    const tls = 'Certificate: server.crt, PrivateKey: server.key, RootCAs: [ca.crt]';
    t.equal(read(`General: { TLS: { Enabled: false, ${tls} } }`), undefined);
    const own = { certificate: '-----BEGIN server.crt', privateKey: '-----BEGIN server.key' };
    t.strictSame(read(`General: { TLS: { Enabled: true, ${tls} } }`), { ...own, roots });
    const cluster = 'Cluster: { ClientCertificate: client.crt, ClientPrivateKey: client.key }';
    t.match(read(`General: { TLS: { Enabled: true, ${tls} }, ${cluster} }`), {
      certificate: '-----BEGIN client.crt',
      privateKey: '-----BEGIN client.key',
      roots,
    });
    t.throws(() => read('General: { Cluster: { ClientCertificate: missing } }'), {
      message: /^General\.Cluster\.ClientCertificate cannot be read: /,
    });
  },
);
