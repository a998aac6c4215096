/** The REST port of a whole orderer in this process, with mutual TLS. */

import { readFileSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import t from 'tap';
import { hashToken } from '../../api/access/client-list.ts';
import { createFabricNetwork, readOrderer } from '../../cli/fabric/create-network.ts';
import {
  ordererFolder,
  ordererMsp,
  ordererMspFolder,
  settingsFile,
} from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { type FabricRegistrar, openRegistrar } from '../../fabric/channels/registrar.ts';
import { LogLevels } from '../../fabric/operations/log-levels.ts';
import { startOrderer } from '../../fabric/orderer.ts';
import { loadLocalMsp } from '../../fabric/settings/local-msp.ts';
import { readMspFolder } from '../../fabric/settings/msp-folder.ts';
import { readOrdererSettings } from '../../fabric/settings/orderer-settings.ts';
import { createConfigBlock } from '../../ledger/config/fabric-genesis.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { TestAuthority } from '../support/fabric/certificates.ts';
import { createHttpClient } from '../support/http-client.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

const network = await createFabricNetwork(join(await makeTempFolder(t), 'network'), {
  channel: 'mychannel',
  peers: '3',
  basePort: await reserveBasePort(),
  orderers: [1, 2, 3, 4],
  organisations: parseOrganisations(['Org1']),
});
const firstBlock = readFileSync(blockFile(network));
const folder = ordererFolder(network.home, 1);
const { identity } = loadLocalMsp({ id: ordererMsp, folder: join(folder, 'msp') });

t.test('REST port: follows channels, clients and TLS files, and starts no workers', async (t) => {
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
  const headers = { authorization: 'Bearer first' };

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
  const send = await open();
  t.match(await metrics.text(), /^verbatim_workers 0$/m);
  t.match(await metrics.text(), /^verbatim_worker_connections 0$/m);
  t.match(await metrics.text(), /^verbatim_worker_failures_total 0$/m);
  const expectStatus = async (status: number, path: string, method?: string) =>
    t.equal((await send(path, method)).status, status, path);

  await expectStatus(404, '/v1/blocks/0');
  await registrar.join(firstBlock);
  await expectStatus(200, '/v1/blocks/0');
  await expectStatus(200, '/channels/mychannel/v1/blocks/0');
  await expectStatus(404, '/v1/channels/mychannel', 'DELETE');
  await registrar.remove('mychannel');
  await expectStatus(404, '/v1/blocks/0');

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
  await until(async () => (await send('/readyz')).status === 200);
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
      (await send('/channels/single/v1/transactions?wait=certified', 'POST', Buffer.from(signed)))
        .text,
    );
  };
  const answer = await submit(identity);
  t.match(answer, { status: 'certified' });
  await expectStatus(200, `/channels/single/v1/transactions/${answer.id}/receipt`);
  t.match(await submit(server), { code: 'not-a-writer' });

  await t.rejects(open(other));
  await until(() => messages.includes('client certificate refused'));
  write('rest-ca.crt', known.certificate + other.certificate);
  writeClients('second');
  await until(() => open(other).then(Boolean, () => false));
  await until(async () => (await send('/v1/channels')).status === 401);
});
