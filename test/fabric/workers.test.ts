/**
 * The gRPC service with two workers behind a shared port, with mutual TLS and a channel in memory, and the
 * REST port of a whole orderer with one worker.
 */
import { createHash, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { ChannelCredentials } from '@grpc/grpc-js';
import { common, type orderer } from '@hyperledger/fabric-protos';
import t, { type Test } from 'tap';
import { hashToken } from '../../api/access/client-list.ts';
import { createEnvelope } from '../../api/client/create-envelope.ts';
import { createConfigBlock } from '../../cli/fabric/config-block.ts';
import { createFabricNetwork, readOrderer } from '../../cli/fabric/create-network.ts';
import {
  blockFile,
  ordererFolder,
  ordererMsp,
  ordererMspFolder,
  ordererTlsRoot,
  settingsFile,
} from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { portsOf } from '../../cli/fabric/orderers.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { signEnvelope } from '../../fabric/channels/own-envelope.ts';
import { type FabricRegistrar, openRegistrar } from '../../fabric/channels/registrar.ts';
import { encodeSeekRange } from '../../fabric/channels/seek-info.ts';
import { RateLimiter } from '../../fabric/grpc/rate-limiter.ts';
import { LogLevels } from '../../fabric/operations/log-levels.ts';
import { startOrderer } from '../../fabric/orderer.ts';
import { loadLocalMsp } from '../../fabric/settings/local-msp.ts';
import { readMspFolder } from '../../fabric/settings/msp-folder.ts';
import { readOrdererSettings } from '../../fabric/settings/orderer-settings.ts';
import { openGrpcService, shareOfLimits } from '../../fabric/workers/grpc-service.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { headerTypes } from '../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { listen } from '../../orderer/host/listen.ts';
import { workerMetrics } from '../../orderer/host/operations/host-metrics.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { ownConnectionsMax } from '../../orderer/host/workers/api-workers.ts';
import { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { until } from '../deployment/tools.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TestAuthority } from './support/certificates.ts';
import { connect, Responses, settings, signedEnvelope } from './support/grpc-fixture.ts';
import { createHttpClient } from './support/http.ts';
import { MemoryRegistrar } from './support/memory-channels.ts';

const network = await createFabricNetwork(join(await makeTempFolder(t), 'network'), {
  channel: 'mychannel',
  peers: '3',
  basePort: await findFreeBasePort(4, undefined, portsOf),
  orderers: [1, 2, 3, 4],
  organisations: parseOrganisations(['Org1']),
});
const firstBlock = readFileSync(blockFile(network));
const folder = ordererFolder(network.home, 1);
const { identity } = loadLocalMsp({ id: ordererMsp, folder: join(folder, 'msp') });
const certificate = readFileSync(join(folder, 'tls/server.crt'));
const key = readFileSync(join(folder, 'tls/server.key'));
const tls = {
  certificate: `${certificate}`,
  privateKey: `${key}`,
  clientAuthRequired: true,
  clientRoots: [],
};
const tlsCertificateHash = createHash('sha256')
  .update(new X509Certificate(certificate).raw)
  .digest();

function envelope(
  type: number = headerTypes.endorserTransaction,
  data: Uint8Array = Buffer.from('data'),
) {
  const bytes = signEnvelope(identity, { type, channel: 'mychannel', data, tlsCertificateHash });
  return common.Envelope.deserializeBinary(bytes);
}

async function broadcast(
  client: orderer.AtomicBroadcastClient,
  request = envelope(),
): Promise<string> {
  const call = client.broadcast();
  const responses = new Responses(call);
  call.end(request);
  const { code } = await responses.ended;
  const [response] = responses.messages;
  return response ? `${response.getStatus()} ${response.getInfo()}`.trim() : `gRPC ${code}`;
}

/** `clients` has one connection to the main thread, and one to each worker. */
async function start(t: Test, rate = 0) {
  const registrar = new MemoryRegistrar([], (block) => fabricConfigOfBlock(nodeCrypto, block));
  const channel = await registrar.join(firstBlock);
  const [metrics, errors, threads] = [new MetricRegistry(), [] as string[], [] as Worker[]];
  const onWorker = (thread: Worker) => threads.push(thread);
  process.on('worker', onWorker);
  const service = openGrpcService({
    workers: 2,
    registrar,
    identity,
    crypto: nodeCrypto,
    getTls: () => tls,
    settings: { ...settings, throttling: { rate, inactivityTimeoutMs: 60_000 } },
    metrics,
    log: ({ level, message }) => void (level === 'error' && errors.push(message)),
  });
  metrics.add(() => workerMetrics(service.workers));
  await service.started;
  const listener = new SharedPorts().createServer(service.accept, 5_000);
  const { port } = await listen(listener, { host: '127.0.0.1', port: 0 }, 'test', () => {});
  t.teardown(async () => {
    process.off('worker', onWorker);
    listener.close();
    await service.close();
  });
  const open = async () => {
    const credentials = ChannelCredentials.createSsl(
      readFileSync(ordererTlsRoot(network.home)),
      key,
      certificate,
    );
    const client = connect(t, `localhost:${port}`, credentials, {
      'grpc.use_local_subchannel_pool': 1,
    });
    t.equal(await broadcast(client), '200');
    return client;
  };
  for (let count = 1; count < ownConnectionsMax; count++) await open();
  const clients = [await open(), await open(), await open()] as const;
  t.equal(threads.length, 2);
  t.match(
    await metrics.text(),
    /^verbatim_worker_connections 2$/m,
    'the main thread keeps the first clients',
  );
  return { registrar, channel, metrics, errors, threads, clients, open };
}

t.test('gRPC workers: answer as the main thread does, and follow its channels', async (t) => {
  const { registrar, channel, errors, clients } = await start(t);
  const [, one, other] = clients;
  const repeated = envelope();
  t.equal(await broadcast(one, repeated), '200');
  const refused = {
    duplicate: repeated,
    stranger: signedEnvelope(),
    update: envelope(headerTypes.configUpdate),
  };
  for (const [name, request] of Object.entries(refused)) {
    const expected = await broadcast(clients[0], request);
    t.match(expected, /^[45]0\d /, name);
    t.equal(await broadcast(other, request), expected, name);
  }

  const call = other.deliver();
  const blocks = new Responses(call);
  call.write(envelope(headerTypes.deliverSeekInfo, encodeSeekRange(0, 1_000)));
  const { height } = channel;
  await blocks.atLeast(height);
  await broadcast(one);
  const numbers = (await blocks.atLeast(height + 1)).map((each) =>
    each.getBlock()?.getHeader()?.getNumber(),
  );
  t.strictSame(numbers, [...Array(height + 1).keys()]);

  await registrar.remove('mychannel');
  t.equal(await broadcast(one), '400 channel does not exist');
  await blocks.ended;
  t.equal(blocks.messages.at(-1)?.getStatus(), 503);
  await registrar.join(firstBlock);
  t.equal(await broadcast(one), '200');
  t.strictSame(errors, []);
});

t.test('gRPC workers: divide the cache of blocks, and each keeps at least 32 MiB', async (t) => {
  const mebibytes = (workers: number, limits = {}) =>
    shareOfLimits({ workers, settings, limits }).cachedBytesMax >> 20;
  t.strictSame(
    [1, 2, 3, 16].map((workers) => mebibytes(workers)),
    [64, 32, 32, 32],
  );
  t.equal(mebibytes(4, { cachedBytesMax: 8 << 20 }), 8, 'but not more than the whole');
});

t.test('gRPC workers: share one rate limit, from which a cancelled call is removed', async (t) => {
  const { clients } = await start(t, 1_000);
  const waits: { limiter: RateLimiter; name: string; isCancelled: () => boolean }[] = [];
  t.capture(
    RateLimiter.prototype,
    'wait',
    function (this: RateLimiter, name: string, isCancelled: () => boolean) {
      return new Promise(() => waits.push({ limiter: this, name, isCancelled }));
    },
  );
  const calls = clients.map((client) => client.broadcast().on('error', () => {}));
  for (const call of calls) call.write(envelope());
  await until(() => waits.length === 3);
  t.ok(
    waits.every(({ limiter, name }) => limiter === waits[0]!.limiter && name === waits[0]!.name),
  );
  t.notOk(waits.some(({ isCancelled }) => isCancelled()));
  for (const call of calls) call.cancel();
  await until(() => waits.every(({ isCancelled }) => isCancelled()));
});

t.test(
  'gRPC workers: one that crashes loses nothing acknowledged and no reported count, and is replaced',
  async (t) => {
    const { channel, metrics, errors, threads, clients, open } = await start(t);
    const counts = async () =>
      (await metrics.text()).match(/(?<=^broadcast_processed_count\{.*\} )\d+/gm);
    await until(async () => `${await counts()}` === '4');
    const last = envelope();
    t.equal(await broadcast(clients[1], last), '200');
    await threads[0]!.terminate();
    await until(() => errors.length > 0);
    t.strictSame(errors, ['worker of the gRPC interface failed']);
    t.match(await channel.order(last.serializeBinary()), { kind: 'ordered' });
    t.match(`${await counts()}`, /^[45]$/);
    t.match(await metrics.text(), /^verbatim_worker_failures_total 1$/m);
    await until(async () => (await open()) && threads.length === 3);
  },
);

t.test(
  'REST workers: answer as the main thread does, and follow channels, clients and TLS files',
  async (t) => {
    const write = (name: string, text: string): string => {
      writeFileSync(join(folder, name), text);
      return join(folder, name);
    };
    const writeClients = (token: string) => {
      const client = { roles: ['administrator'], tokenSha256: hashToken(token) };
      return write('clients.json', JSON.stringify({ client }));
    };
    const [known, other] = [new TestAuthority('known'), new TestAuthority('other')];
    const hosts = ['127.0.0.1'];
    const server = known.issue({ name: 'orderer', hosts });
    const [metrics, messages] = [new MetricRegistry(), [] as string[]];
    let registrar!: FabricRegistrar;
    const { addresses, close } = await startOrderer({
      settings: readOrdererSettings(settingsFile(network.home, 1), {
        ORDERER_VERBATIM_WORKERS: '1',
        ORDERER_VERBATIM_LISTENADDRESS: '127.0.0.1:0',
        ORDERER_VERBATIM_ACCESS: 'clients',
        ORDERER_VERBATIM_CLIENTSFILE: writeClients('first'),
        ORDERER_VERBATIM_TLS_ENABLED: 'true',
        ORDERER_VERBATIM_TLS_CERTIFICATE: write('rest.crt', server.certificate),
        ORDERER_VERBATIM_TLS_PRIVATEKEY: write('rest.key', server.privateKeyPem),
        ORDERER_VERBATIM_TLS_CLIENTAUTHREQUIRED: 'true',
        ORDERER_VERBATIM_TLS_CLIENTROOTCAS: `[${write('rest-ca.crt', known.certificate)}]`,
      }),
      openChannels: async (options) =>
        (registrar = await openRegistrar({ ...options, ports: new SharedPorts() })),
      logs:
        () =>
        ({ message }) =>
          void messages.push(message),
      levels: new LogLevels(),
      metrics,
      version: { version: '1.2.3', commit: 'abc' },
    });
    t.teardown(close);
    const headers = { authorization: 'Bearer first', 'x-request-id': 'test' };
    const operations = createHttpClient(addresses.operations.port);
    await until(
      async () => !(await operations('GET', '/readyz', { headers })).text.includes('"workers"'),
    );

    /** A client with a connection of its own. */
    const open = async (authority = known) => {
      const { certificate: cert, privateKeyPem: key } = authority.issue({ name: 'client', hosts });
      const tls = { ca: known.certificate, cert, key, agent: new Agent({ keepAlive: true }) };
      t.teardown(() => tls.agent.destroy());
      const request = createHttpClient(addresses.rest!.port);
      const send = async (path: string, method = 'GET', body?: Buffer) => {
        const content = body && {
          body,
          headers: { ...headers, 'content-type': 'application/octet-stream' },
        };
        const { status, text } = await request(method, path, { headers, tls, ...content });
        return { status, text };
      };
      await send('/livez');
      return send;
    };
    for (let count = 1; count < ownConnectionsMax; count++) await open();
    const [main, worker] = [await open(), await open()];
    t.match(await metrics.text(), /^verbatim_workers 2$/m);
    t.match(await metrics.text(), /^verbatim_worker_connections 1$/m);
    const compare = async (status: number, path: string, method?: string) =>
      t.strictSame(await worker(path, method), { ...(await main(path, method)), status }, path);

    await compare(404, '/v1/blocks/0');
    await registrar.join(firstBlock);
    await compare(200, '/v1/blocks/0');
    await compare(200, '/channels/mychannel/v1/blocks/0');
    await compare(404, '/v1/channels/mychannel', 'DELETE');
    await registrar.remove('mychannel');
    await compare(404, '/v1/blocks/0');

    const msp = readMspFolder(ordererMspFolder(network.home), ordererMsp);
    await registrar.join(
      createConfigBlock({
        channel: 'single',
        peers: '3',
        ordererOrganisation: { name: 'OrdererOrg', mspId: ordererMsp, msp },
        consenters: [readOrderer(network.home, network, 1)],
        peerOrganisations: [{ name: ordererMsp, mspId: ordererMsp, msp, anchorPeers: [] }],
        timestampMs: Date.now(),
        nonce: new Uint8Array(24),
      }),
    );
    await until(async () => (await worker('/readyz')).status === 200);
    const submit = async ({
      certificate,
      signer,
    }: Pick<typeof identity, 'certificate' | 'signer'>) => {
      const signed = createEnvelope({
        channel: 'single',
        msp: ordererMsp,
        certificate,
        signer,
        data: Buffer.from('data'),
      });
      return JSON.parse(
        (
          await worker(
            '/channels/single/v1/transactions?wait=certified',
            'POST',
            Buffer.from(signed),
          )
        ).text,
      );
    };
    const answer = await submit(identity);
    t.match(answer, { status: 'certified' });
    await compare(200, `/channels/single/v1/transactions/${answer.id}/receipt`);
    t.match(await submit(server), { code: 'not-a-writer' });

    await t.rejects(open(other));
    await until(() => messages.includes('client certificate refused'));
    write('rest-ca.crt', known.certificate + other.certificate);
    writeClients('second');
    await until(() => open(other).then(Boolean, () => false));
    t.match(await metrics.text(), /^verbatim_worker_connections 2$/m);
    await until(async () => (await worker('/v1/channels')).status === 401);
    await compare(401, '/v1/channels');
  },
);
