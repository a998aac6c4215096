import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { ChannelCredentials } from '@grpc/grpc-js';
import t, { type Test } from 'tap';
import { histogram } from '../../base/metrics/metric.ts';
import { HistogramSeries } from '../../base/metrics/series.ts';
import type { Credentials } from '../../fabric/channels/own-credentials.ts';
import { LogLevels } from '../../fabric/operations/log-levels.ts';
import { type OpenChannels, type OrdererOptions, startOrderer } from '../../fabric/orderer.ts';
import type { OrdererIdentity } from '../../fabric/settings/local-msp.ts';
import { readOrdererSettings } from '../../fabric/settings/orderer-settings.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { TestOrganisation } from '../support/fabric/organisation.ts';
import { createHttpClient } from '../support/http-client.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { encodeForm } from './participation/form.ts';
import { connect, Responses, signedEnvelope } from './support/grpc-fixture.ts';
import { MemoryRegistrar } from './support/memory-channels.ts';
import { writeMspFolder } from './support/msp-folder.ts';

const genesis = readFileSync(join(root, 'test/vectors/fabric/bft-nano/mychannel.block'));
const organisation = new TestOrganisation('OrdererMSP', true);
const orderer = organisation.identity('orderer', { units: ['orderer'] });
const server = organisation.tlsAuthority.issue({
  name: 'orderer',
  hosts: ['localhost', '127.0.0.1'],
});

/** Writes `orderer.yaml`, the MSP folder and the TLS files of an orderer. */
async function prepare(t: Test, environment: Readonly<Record<string, string>> = {}) {
  const folder = await makeTempFolder(t);
  writeMspFolder(join(folder, 'msp'), organisation, orderer);
  mkdirSync(join(folder, 'tls'));
  writeFileSync(join(folder, 'tls/ca.crt'), organisation.tlsAuthority.certificate);
  writeFileSync(join(folder, 'tls/server.crt'), server.certificate);
  writeFileSync(join(folder, 'tls/server.key'), server.privateKeyPem);
  const tls = `{ Enabled: true, PrivateKey: tls/server.key, Certificate: tls/server.crt,
    ClientAuthRequired: true, ClientRootCAs: [tls/ca.crt] }`;
  const file = join(folder, 'orderer.yaml');
  writeFileSync(
    file,
    `
General: { ListenAddress: 127.0.0.1, LocalMSPID: OrdererMSP, TLS: ${tls} }
FileLedger: { Location: ledger }
Admin: { ListenAddress: "127.0.0.1:0", TLS: ${tls} }
Operations: { ListenAddress: "127.0.0.1:0" }
Metrics: { Provider: prometheus }
Verbatim: { ListenAddress: "127.0.0.1:0", TLS: ${tls} }
`,
  );
  const { general, ...settings } = readOrdererSettings(file, environment);
  // Port 0 stands for 7050 in the file.
  const listen = { ...general.listen, port: 0 };
  return { folder, settings: { ...settings, general: { ...general, listen } } };
}

/** Channels in memory, with a port of their own. */
function memoryChannels() {
  const opened: Parameters<OpenChannels>[0][] = [];
  const added: Credentials<OrdererIdentity>[] = [];
  const registrar = new MemoryRegistrar([], (block) => fabricConfigOfBlock(nodeCrypto, block));
  let closed = 0;
  const openChannels: OpenChannels = async (options) => {
    opened.push(options);
    return Object.assign(registrar, {
      createPort: (onClient: (socket: Socket) => void) => createServer(onClient),
      checkKeptKeys: async () => ({ damage: [], repaired: [] }),
      addCredentials: async (credentials: Credentials<OrdererIdentity>) =>
        void added.push(credentials),
      close: async () => void closed++,
    });
  };
  return { registrar, opened, added, openChannels, closings: () => closed };
}

function start(options: Pick<OrdererOptions, 'settings' | 'openChannels'>) {
  const logged: Readonly<Record<string, unknown>>[] = [];
  const orderer = startOrderer({
    ...options,
    logs: () => (entry) => logged.push(entry),
    levels: new LogLevels(),
    metrics: new MetricRegistry(),
    version: { version: '1.2.3', commit: 'abc' },
  });
  return { logged, orderer };
}

/** PEM */
async function serverCertificate(port: number, tls: ConnectionOptions): Promise<string> {
  const socket = connectTls({ port, host: '127.0.0.1', ALPNProtocols: ['h2', 'http/1.1'], ...tls });
  await once(socket, 'secureConnect');
  const certificate = socket.getPeerX509Certificate();
  socket.destroy();
  return String(certificate);
}

t.test('orderer: serves clients, administrators and monitoring until it is closed', async (t) => {
  const { folder, settings } = await prepare(t);
  const channels = memoryChannels();
  const { logged, orderer: starting } = start({ settings, openChannels: channels.openChannels });
  const { addresses, reload, close } = await starting;
  t.teardown(close);
  t.strictSame(logged, []);
  t.equal(channels.opened[0]?.folder, join(folder, 'ledger'));
  t.equal(channels.opened[0]?.identity.certificate, orderer.certificate);
  t.strictSame(channels.opened[0]?.clientTls, {
    certificate: server.certificate,
    privateKey: server.privateKeyPem,
    roots: [],
  });

  const tls = {
    ca: organisation.tlsAuthority.certificate,
    cert: server.certificate,
    key: server.privateKeyPem,
  };
  const askAdmin = createHttpClient(addresses.admin.port);
  const upload = encodeForm([{ name: 'config-block', data: genesis, fileName: 'config.block' }]);
  const joined = await askAdmin('POST', '/participation/v1/channels', { ...upload, tls });
  t.match(joined, { status: 201, headers: { location: '/participation/v1/channels/mychannel' } });

  const address = `127.0.0.1:${addresses.general.port}`;
  const credentials = ChannelCredentials.createSsl(
    Buffer.from(tls.ca),
    Buffer.from(tls.key),
    Buffer.from(tls.cert),
  );
  const call = connect(t, address, credentials).broadcast();
  const responses = new Responses(call);
  call.write(signedEnvelope());
  call.write(signedEnvelope());
  // Its signer is no member of the channel.
  t.equal((await responses.atLeast(1))[0]?.getStatus(), 403);
  t.equal((await responses.ended).code, 0);

  const askRest = createHttpClient(addresses.rest!.port);
  const chain = '/channels/mychannel/v1/chain';
  t.match(await askRest('GET', chain, { tls }), { status: 503, text: /is not running/ });

  const storage = new HistogramSeries();
  for (const seconds of [0.25, 0.5]) storage.observe(seconds);
  Object.assign(channels.registrar.find('mychannel')!, {
    metrics: async () => [histogram('ledger_blockstorage_commit_time', 'Help.', [storage])],
  });
  const askOperations = createHttpClient(addresses.operations.port);
  t.equal((await askOperations('GET', '/healthz')).status, 200);
  const metrics = (await askOperations('GET', '/metrics')).text;
  t.match(metrics, /^ledger_blockchain_height\{channel="mychannel"\} 1$/m);
  t.match(metrics, /^ledger_blockstorage_commit_time_sum\{channel="mychannel"\} 0\.75$/m);
  t.match(metrics, /^grpc_server_stream_requests_received\{.*method="Broadcast"\} 1$/m);
  t.match(metrics, /^fabric_version\{version="1\.2\.3"\} 1$/m);
  t.match(metrics, /^# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total [\d.]+$/m);
  t.match(metrics, /^process_open_fds \d+$/m);
  t.match(metrics, /^broadcast_processed_count\{.*status="FORBIDDEN"\} 1$/m);
  channels.registrar.change('mychannel', { status: 'failed' });
  t.match(await askOperations('GET', '/healthz'), {
    status: 503,
    text: /all channels have failed/,
  });

  // Certificates are renewed without a restart, and without a signal.
  const renewed = organisation.tlsAuthority.issue({
    name: 'orderer',
    hosts: ['localhost', '127.0.0.1'],
  });
  writeFileSync(join(folder, 'tls/server.crt'), renewed.certificate);
  t.match(reload(), [/not belong/]);
  t.equal((await askAdmin('GET', '/participation/v1/channels', { tls })).status, 200);
  writeFileSync(join(folder, 'tls/server.key'), renewed.privateKeyPem);
  while (channels.added.length === 0) await sleep(20);
  t.match(channels.added, [
    { clientTls: { certificate: renewed.certificate, privateKey: renewed.privateKeyPem } },
  ]);
  for (const { port } of [addresses.admin, addresses.general, addresses.rest!])
    t.equal(await serverCertificate(port, tls), renewed.certificate);

  await close();
  t.equal(channels.closings(), 1);
  for (const { port } of Object.values(addresses))
    await t.rejects(createHttpClient(port)('GET', '/'), { code: 'ECONNREFUSED' });
});

t.test('orderer: a statsd server gets the metrics', async (t) => {
  const statsd = createServer();
  await new Promise<void>((resolve) => statsd.listen(0, '127.0.0.1', resolve));
  t.teardown(() => statsd.close());
  const { settings } = await prepare(t, {
    ORDERER_METRICS_PROVIDER: 'statsd',
    ORDERER_METRICS_STATSD_NETWORK: 'tcp',
    ORDERER_METRICS_STATSD_ADDRESS: `127.0.0.1:${(statsd.address() as AddressInfo).port}`,
    ORDERER_METRICS_STATSD_WRITEINTERVAL: '100ms',
    ORDERER_METRICS_STATSD_PREFIX: 'ordererorg_orderer',
  });
  const { registrar, openChannels } = memoryChannels();
  await registrar.join(genesis);
  const connected = once(statsd, 'connection');
  const { orderer, logged } = start({ settings, openChannels });
  const { addresses, close } = await orderer;
  t.teardown(close);
  const [socket] = await connected;
  let received = '';
  for await (const data of socket) received += data;
  for (const line of [
    'fabric_version.1_2_3:1.000000|g',
    'go.mem.gc_completed_count:',
    'ledger.blockchain_height.mychannel:1.000000|g',
    'process.resident_memory_bytes:',
  ])
    t.match(received, `ordererorg_orderer.${line}`);
  const ask = createHttpClient(addresses.operations.port);
  t.equal((await ask('GET', '/metrics')).status, 404);
  t.strictSame(logged, []);
});

t.test('orderer: a port for other orderers is open besides, if it is set', async (t) => {
  const { settings } = await prepare(t);
  const port = await reserveBasePort(t);
  const cluster = { ...settings.cluster, listen: { host: '127.0.0.1', port } };
  const { openChannels } = memoryChannels();
  const { close, addresses } = await start({ settings: { ...settings, cluster }, openChannels })
    .orderer;
  t.teardown(close);
  for (const open of [port, addresses.general.port]) {
    const socket = connectTls({ port: open, host: '127.0.0.1', rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    socket.destroy();
  }
});

t.test('orderer: an update with PUT has the checks and texts of Broadcast', async (t) => {
  const { settings } = await prepare(t, { ORDERER_ADMIN_TLS_ENABLED: 'false' });
  const { orderer } = start({ settings, openChannels: memoryChannels().openChannels });
  const { addresses, close } = await orderer;
  t.teardown(close);
  const ask = createHttpClient(addresses.admin.port);
  const channels = '/participation/v1/channels';
  const file = (name: string, data: Uint8Array) => encodeForm([{ name, data, fileName: 'file' }]);
  t.equal((await ask('POST', channels, file('config-block', genesis))).status, 201);
  const vector = 'test/vectors/fabric/config-update/sender_not_writer_badmsp.envelope.pb';
  const update = readFileSync(join(root, vector));
  const refused = await ask('PUT', channels, file('config-update-envelope', update));
  t.equal(refused.status, 400);
  t.match(
    JSON.parse(refused.text).error,
    /^cannot update: .* initial checks: .*permission denied$/,
  );
});

t.test('orderer: a start that fails names the cause and leaves nothing open', async (t) => {
  const { folder, settings } = await prepare(t);
  const occupied = createServer();
  await new Promise<void>((resolve) => occupied.listen(0, '127.0.0.1', resolve));
  t.teardown(() => occupied.close());
  const { port } = occupied.address() as { port: number };
  const listen = { host: '127.0.0.1', port };
  const channels = memoryChannels();
  const refused = async (changes: Partial<typeof settings>, message: RegExp) => {
    const { openChannels } = channels;
    await t.rejects(start({ settings: { ...settings, ...changes }, openChannels }).orderer, {
      message,
    });
  };
  const { general, admin, operations } = settings;
  await refused(
    { operations: { ...operations, listen } },
    /^Operations\.ListenAddress .*EADDRINUSE/,
  );
  t.equal(channels.opened.length, 0);
  await refused({ admin: { ...admin, listen } }, /^Admin\.ListenAddress .*EADDRINUSE/);
  await refused({ general: { ...general, listen } }, /^General\.ListenAddress .*EADDRINUSE/);
  t.equal(channels.closings(), 2);
  const missing = { ...admin.tls, certificate: join(folder, 'missing') };
  await refused({ admin: { ...admin, tls: missing } }, /^Admin\.TLS: .*missing/);
  await refused({ msp: { ...settings.msp, folder: '/missing' } }, /MSP folder \/missing/);
});
