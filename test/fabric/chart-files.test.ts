/** An orderer with the files that Kubernetes and the charts for Fabric make, and with renewed ones. */

import { once } from 'node:events';
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect } from 'node:tls';
import t, { type Test } from 'tap';
import { LogLevels } from '../../fabric/operations/log-levels.ts';
import { startOrderer } from '../../fabric/orderer.ts';
import { readOrdererSettings } from '../../fabric/settings/orderer-settings.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { LogEntry } from '../../orderer/observability/log.ts';
import { reserveBasePort } from '../networks/ports.ts';
import {
  type CertificateOptions,
  extensions,
  generateKey,
  type Issued,
  issue,
} from '../support/fabric/certificate-writer.ts';
import { memoryConfig } from '../support/fabric/organisation.ts';
import { createHttpClient } from '../support/http-client.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { MemoryChannel, MemoryRegistrar } from './support/memory-channels.ts';

const [serverAuth, clientAuth] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];
const root = issue({ isCa: true, commonName: 'root' });
const intermediate = issue({ isCa: true, commonName: 'intermediate', issuer: root });
const config = memoryConfig([], { tlsRoots: [Buffer.from(root.pem)] });
const anHourAgo = `${new Date(Date.now() - 3_600_000).toISOString().replace(/\D/g, '').slice(2, 14)}Z`;

const keyOf = ({ key }: Issued): string => String(key.export({ type: 'pkcs8', format: 'pem' }));

function issueTls(
  options: CertificateOptions = {},
  usages = [serverAuth, clientAuth],
  host = 'localhost',
): Issued {
  const names = extensions.alternativeNames([2, host]);
  const added = [names, extensions.extendedKeyUsage(...usages)];
  return issue({ issuer: intermediate, commonName: 'tls', extensions: added, ...options });
}

const tlsSecret = (issued: Issued, chain = intermediate.pem) => ({
  'tls.crt': `${issued.pem}${chain}`,
  'tls.key': keyOf(issued),
  'intermediate.crt': intermediate.pem,
  'empty.crt': '',
});

const identitySecrets = (issued: Issued) => ({
  'msp/signcerts': { 'cert.pem': issued.pem },
  'msp/keystore': { 'key.pem': keyOf(issued) },
});

let generation = 0;

/** Writes volumes as the kubelet does: each file is a link into `..data`, which is a link, too. */
function mount(folder: string, volumes: Record<string, Record<string, string>>): void {
  for (const [path, files] of Object.entries(volumes)) {
    const [volume, data] = [join(folder, path), `..${generation++}`];
    mkdirSync(join(volume, data), { recursive: true });
    for (const [name, content] of Object.entries(files)) {
      writeFileSync(join(volume, data, name), content);
      rmSync(join(volume, name), { force: true });
      symlinkSync(join('..data', name), join(volume, name));
    }
    symlinkSync(data, join(volume, '..new'));
    renameSync(join(volume, '..new'), join(volume, '..data'));
  }
}

async function start(t: Test, environment: Readonly<Record<string, string>> = {}) {
  const folder = await makeTempFolder(t);
  const identity = issue({ issuer: root, units: ['orderer'], key: generateKey('p384') });
  const units = ['Admin', 'Orderer'].map(
    (role) =>
      `${role}OUIdentifier: { Certificate: cacerts, OrganizationalUnitIdentifier: ${role.toLowerCase()} }`,
  );
  mount(folder, {
    msp: { 'config.yaml': `NodeOUs: { Enable: yes, ${units.join(', ')} }` },
    'msp/cacerts': { 'ca.pem': root.pem, 'notes.txt': 'a file begins with -----BEGIN CERTIFICATE' },
    'msp/admincerts': { 'admin.crt': '\n' },
    'msp/tlsintermediatecerts': { 'ca.pem': intermediate.pem },
    ...identitySecrets(identity),
    tls: tlsSecret(issueTls()),
    cluster: tlsSecret(issueTls({ commonName: 'cluster' })),
  });
  const pair = 'Enabled: true, Certificate: tls/tls.crt, PrivateKey: tls/tls.key';
  const yaml = `
General:
  TLS: { ${pair}, RootCAs: [tls/empty.crt], ClientRootCAs: [tls/*] }
Admin:
  TLS: { ${pair}, ClientAuthRequired: true, ClientRootCAs: [tls/intermediate.crt, tls/empty.crt] }
Metrics: { Provider: prometheus }
`;
  writeFileSync(join(folder, 'orderer.yaml'), yaml);
  const read = readOrdererSettings(join(folder, 'orderer.yaml'), environment);
  const general = { ...read.general, listen: { host: '127.0.0.1', port: 0 } };
  const logged: LogEntry[] = [];
  const orderer = await startOrderer({
    settings: { ...read, general },
    openChannels: async () =>
      Object.assign(new MemoryRegistrar([new MemoryChannel({ config })]), {
        createPort: (onClient: (socket: Socket) => void) => createServer(onClient),
        checkKeptKeys: async () => ({ damage: [], repaired: [] }),
        addCredentials: async () => {},
        close: async () => {},
      }),
    logs: () => (entry) => logged.push(entry),
    levels: new LogLevels(),
    metrics: new MetricRegistry(),
    version: { version: '1.2.3', commit: 'abc' },
  });
  t.teardown(orderer.close);
  const listChannels = async (client: Issued): Promise<number> => {
    const tls = { ca: root.pem, cert: client.pem, key: keyOf(client), servername: 'localhost' };
    const send = createHttpClient(orderer.addresses.admin.port);
    return (await send('GET', '/participation/v1/channels', { tls })).status;
  };
  return { folder, orderer, logged, listChannels, identity };
}

async function nameAt(port: number): Promise<unknown> {
  const socket = connect({ port, host: '127.0.0.1', servername: 'localhost', ca: root.pem });
  await once(socket, 'secureConnect');
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  return subject.CN;
}

t.test(
  'chart files: the admin port trusts an intermediate, and names what it refuses',
  async (t) => {
    const { logged, listChannels } = await start(t);
    t.strictSame(logged, []);
    t.equal(await listChannels(issueTls()), 200);
    await t.rejects(listChannels(issueTls({ issuer: root })));
    await t.rejects(listChannels(issueTls({ notAfter: anHourAgo })));
    await t.rejects(listChannels(issueTls({ serial: 0xabc }, [serverAuth])));
    t.match(logged.at(-1), {
      message: 'client certificate refused',
      why: /subject CN=tls; issuer CN=intermediate; serial number 0ABC; extended key usage serverAuth,/,
    });
  },
);

t.test(
  'chart files: TLSHandshakeTimeShift lets a certificate pass that expired since',
  async (t) => {
    const { logged, listChannels } = await start(t, {
      ORDERER_ADMIN_TLS_TLSHANDSHAKETIMESHIFT: '96h',
    });
    t.strictSame(logged, []);
    t.equal(await listChannels(issueTls({ notAfter: anHourAgo })), 200);
  },
);

t.test('chart files: the port for the cluster has its own certificate', async (t) => {
  const port = await reserveBasePort(t);
  const { orderer } = await start(t, {
    ORDERER_GENERAL_CLUSTER_LISTENADDRESS: '127.0.0.1',
    ORDERER_GENERAL_CLUSTER_LISTENPORT: String(port),
    ORDERER_GENERAL_CLUSTER_SERVERCERTIFICATE: 'cluster/tls.crt',
    ORDERER_GENERAL_CLUSTER_SERVERPRIVATEKEY: 'cluster/tls.key',
  });
  t.equal(await nameAt(port), 'cluster');
  t.equal(await nameAt(orderer.addresses.general.port), 'tls');
});

t.test('chart files: renewed files that others would refuse do not take effect', async (t) => {
  const { folder, orderer, identity, listChannels } = await start(t);
  const ask = async (path: string) =>
    (await createHttpClient(orderer.addresses.operations.port)('GET', path)).text;
  const renewed = { commonName: 'renewed' };
  const good = { tls: tlsSecret(issueTls(renewed)), ...identitySecrets(identity) };
  const rsaKey = keyOf({ ...root, key: generateKey('rsa') });
  const faults = [
    [{ tls: tlsSecret(issueTls({ ...renewed, notAfter: anHourAgo })) }, /expired/],
    [{ tls: tlsSecret(issueTls(renewed, [clientAuth])) }, /lacks serverAuth/],
    [{ tls: tlsSecret(issueTls(renewed, undefined, 'other')) }, /like the previous one/],
    [{ tls: tlsSecret(issueTls(renewed), '') }, /append .*intermediate CAs/],
    [{ tls: tlsSecret(issueTls({ issuer: issue({ isCa: true }) }), '') }, /not a trusted CA/],
    [{ tls: { ...good.tls, 'tls.key': rsaKey } }, /not belong/],
    [{ tls: { ...good.tls, 'intermediate.crt': '' } }, /had certificates/],
    [identitySecrets(issue({ issuer: root, units: ['other'] })), /identity .* is invalid/],
    [identitySecrets(issue({ issuer: root, units: ['orderer'], notAfter: anHourAgo })), /expired/],
  ] as const;
  for (const [volumes, message] of faults) {
    mount(folder, { ...good, ...volumes });
    t.match(orderer.reload(), [message]);
    t.match(JSON.parse(await ask('/readyz')), { warnings: [message] });
    t.match(await ask('/metrics'), /^verbatim_file_reload_failed\{file=".+"\} 1$/m);
    t.equal(await nameAt(orderer.addresses.general.port), 'tls');
  }
  t.equal(await listChannels(issueTls()), 200);
  mount(folder, good);
  t.strictSame(orderer.reload(), []);
  t.equal(await nameAt(orderer.addresses.general.port), 'renewed');
  const metrics = await ask('/metrics');
  t.notMatch(metrics, /^verbatim_file_reload_failed\S* 1$/m);
  t.match(metrics, /^verbatim_certificate_expiry_timestamp_seconds\{file=".+tls\.crt"\} \d+$/m);
});
