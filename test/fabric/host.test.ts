/** What Fabric's orderer has from the host: tokens and roles, metrics of channels, and draining. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseDocument } from 'yaml';
import { hashToken } from '../../api/access/client-list.ts';
import { createFabricNetwork } from '../../cli/fabric/create-network.ts';
import {
  adminAddress,
  administratorFolder,
  operationsPort,
  ordererFolder,
  settingsFile,
} from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { ParticipationClient, readAdminTls } from '../../cli/fabric/participation.ts';
import { blockFile, restPort } from '../../cli/network/fabric-files.ts';
import {
  counterSeries,
  findMissing,
  isForGateways,
  readAlerts,
} from '../networks/monitoring-queries.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

const channel = 'mychannel';
/** An orderer has these only after a fault. */
const faultSeries = [
  'verbatim_check_passes{check="history"}',
  'verbatim_offences_total{peer=""}',
  'verbatim_setting_ignored{setting=""}',
];

t.test('Fabric’s orderer: has roles, the metrics of the alerts, and a drain time', async (t) => {
  const home = join(await makeTempFolder(t), 'network');
  const network = { basePort: await reserveBasePort(t) };
  const organisations = parseOrganisations(['Org1']);
  const orderers = [1, 2, 3, 4];
  await createFabricNetwork(home, { ...network, channel, peers: '3', orderers, organisations });
  const [file, clientsFile] = [settingsFile(home, 1), join(home, 'test-clients.json')];
  const set = (key: string, value: unknown): void => {
    const document = parseDocument(readFileSync(file, 'utf8'));
    document.setIn(['Verbatim', key], value);
    writeFileSync(file, String(document));
  };
  /** Each role has a client with the name of the role as its token. */
  const setClients = (...roles: readonly string[]): void => {
    const entries = roles.map((role) => [role, { roles: [role], tokenSha256: hashToken(role) }]);
    writeFileSync(clientsFile, JSON.stringify(Object.fromEntries(entries)));
  };
  set('ListenAddress', `127.0.0.1:${restPort(network, 1)}`);
  set('Access', 'clients');
  set('ClientsFile', clientsFile);
  set('DrainSeconds', 600);
  setClients('reader', 'operator');

  const env = { ...process.env, FABRIC_CFG_PATH: ordererFolder(home, 1) };
  const program = join(root, 'deploy/orderer.mjs');
  const orderer = spawn(process.execPath, [program], { env, stdio: ['ignore', 'ignore', 'pipe'] });
  t.teardown(() => orderer.kill('SIGKILL'));
  let log = '';
  orderer.stderr.on('data', (chunk) => {
    log += chunk;
  });
  await until(() => log.includes('Beginning to serve requests'));
  const tls = readAdminTls(join(administratorFolder(home), 'tls'));
  const admin = new ParticipationClient(adminAddress(network, 1), tls);
  await admin.join(readFileSync(blockFile({ home, channel })));

  const getAt = (port: number) => async (path: string, token?: string) => {
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers });
    return { status: response.status, text: await response.text() };
  };
  const [rest, operations] = [getAt(restPort(network, 1)), getAt(operationsPort(network, 1))];
  const statuses = (get: typeof rest, path: string) =>
    Promise.all([undefined, 'reader', 'operator'].map(async (it) => (await get(path, it)).status));
  const chain = `/channels/${channel}/v1/chain`;
  await until(async () => (await rest(chain, 'reader')).status === 200);
  t.strictSame(await statuses(rest, chain), [401, 200, 200]);
  t.strictSame(await statuses(operations, '/metrics'), [401, 403, 200]);
  t.strictSame(await statuses(operations, '/logspec'), [401, 403, 200]);
  for (const path of ['/livez', '/version'])
    t.strictSame(await statuses(operations, path), [200, 200, 200], path);
  // The other three orderers do not run.
  await until(async () => (await operations('/readyz', 'reader')).text.includes('"quorum"'));
  t.strictSame(await operations('/readyz'), { status: 503, text: '{"ready":false}\n' });

  let metrics = '';
  await until(async () => {
    metrics = (await operations('/metrics', 'operator')).text;
    return metrics.includes(`verbatim_height{channel="${channel}"} 1`);
  });
  t.match(metrics, `verbatim_check_passes{channel="${channel}",check="quorum"} 0`);
  t.match(metrics, `ledger_blockchain_height{channel="${channel}"} 1`);
  const series = [...metrics.match(/^verbatim_\S+/gm)!, ...faultSeries, counterSeries];
  // Channels of Fabric are not pruned, so there is no limit of the disk.
  const alerts = readAlerts().filter(({ alert }) => alert !== 'VerbatimDiskLimitUnmet');
  for (const { expr, annotations } of alerts.filter((alert) => !isForGateways(alert)))
    t.strictSame(findMissing(expr, annotations.summary, series), [], expr);

  setClients('operator');
  await until(async () => (await rest(chain, 'reader')).status === 401);
  set('TickMs', 20);
  const hasWarning = async (text: string) =>
    (await operations('/readyz', 'operator')).text.includes(text);
  await until(() => hasWarning('Verbatim.TickMs has changed in orderer.yaml'));
  const settings = readFileSync(file);
  writeFileSync(file, '');
  await until(() => hasWarning('Verbatim.DrainSeconds has changed in orderer.yaml'));
  t.equal((await rest(chain)).status, 401, 'an emptied file opens nothing');
  writeFileSync(file, settings);
  set('Access', 'anyone');
  await until(async () => (await rest(chain)).status === 200);

  orderer.kill('SIGTERM');
  await until(() => hasWarning('"stopping"'));
  t.match(await rest('/readyz'), { status: 503, text: /draining/ });
  t.equal((await rest(chain)).status, 200, 'it serves while it drains');
  const exit = once(orderer, 'exit');
  orderer.kill('SIGINT');
  t.strictSame(await exit, [0, null]);
});
