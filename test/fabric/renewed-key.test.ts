/** A lone orderer of a Raft channel gets a new TLS key before any config update, as from cert-manager. */

import { spawn } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createFabricNetwork } from '../../cli/fabric/create-network.ts';
import * as homes from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { createIdentity } from '../../cli/fabric/organisation.ts';
import { ParticipationClient, readAdminTls } from '../../cli/fabric/participation.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { keptKeysFile, readKeptKeys } from '../../fabric/channels/kept-keys.ts';
import { readOrdererSettings } from '../../fabric/settings/orderer-settings.ts';
import { verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { withoutIdentities } from './support/registrars.ts';

t.test('renewed key: the listed one outlasts a restart, until an update replaces it', async (t) => {
  const parent = await makeTempFolder(t);
  const [home, channel] = [join(parent, 'network'), 'mychannel'];
  const basePort = await reserveBasePort(t);
  const organisations = parseOrganisations(['Org1']);
  await createFabricNetwork(home, {
    channel,
    peers: '2.5',
    basePort,
    orderers: [1],
    organisations,
  });
  const folder = homes.ordererFolder(home, 1);
  const settings = readOrdererSettings(homes.settingsFile(home, 1), {});
  const keptFile = join(settings.ledgerFolder, keptKeysFile);
  const adminTls = readAdminTls(join(homes.administratorFolder(home), 'tls'));
  const admin = new ParticipationClient(homes.adminAddress({ basePort }, 1), adminTls);
  const get = (path: string) => fetch(`http://127.0.0.1:${settings.operations.listen.port}${path}`);
  const relation = async () => (await admin.find(channel))?.consensusRelation;

  let log = '';
  const start = async () => {
    const env = { ...process.env, FABRIC_CFG_PATH: folder };
    const child = spawn(process.execPath, [join(root, 'deploy/orderer.mjs')], { env });
    t.teardown(() => child.kill('SIGKILL'));
    log = '';
    child.stderr.on('data', (chunk) => {
      log += chunk;
    });
    while (!log.includes('Beginning to serve requests')) await once(child.stderr, 'data');
    return () => child.kill('SIGTERM') && once(child, 'exit');
  };

  let stop = await start();
  await admin.join(withoutIdentities(readFileSync(blockFile({ home, channel }))));
  writeFileSync(keptFile, readFileSync(keptFile).subarray(0, -90));
  t.match(await admin.beginScrub(), { damage: { length: 0 }, repaired: [{ subject: keptFile }] });
  await stop();
  t.notMatch(readFileSync(keptFile, 'utf8'), 'BEGIN PRIVATE KEY');

  const issuer = join(parent, 'issuer');
  cpSync(homes.certificatesFolder(home), homes.certificatesFolder(issuer), { recursive: true });
  rmSync(homes.ordererFolder(issuer, 1), { recursive: true });
  const [certificates, hosts] = [homes.certificatesFolder(issuer), ['localhost', '127.0.0.1']];
  await createIdentity(certificates, homes.ordererOrganisation, 'orderer', 'orderer1', hosts);
  cpSync(join(homes.ordererFolder(issuer, 1), 'tls'), join(folder, 'tls'), { recursive: true });

  renameSync(keptFile, `${keptFile}.aside`);
  stop = await start();
  t.equal(await relation(), 'follower');
  const health = await get('/healthz');
  t.match([health.status, await health.text()], [503, /with a key/]);
  await stop();

  renameSync(`${keptFile}.aside`, keptFile);
  stop = await start();
  t.match(log, 'an earlier key');
  await until(async () => (await get('/readyz')).ok);
  const address = `127.0.0.1:${homes.ordererPort({ basePort }, 1)}`;
  const replace = ['fabric', 'orderer', 'replace', '1', address, '--channel', channel];
  const flags = {
    '--certificates': `${homes.ordererMsp}=${folder}`,
    '--admin': `${homes.ordererMsp}=${homes.administratorMspFolder(home)}`,
    '--orderer': address,
    '--tls-root': join(folder, 'tls/ca.crt'),
  };
  const words = [...replace, ...Object.entries(flags).flat()];
  t.match(await verbatim(words, { VERBATIM_HOME: home }), { code: 2, stderr: /--witness/ });
  t.match(await verbatim(words, { VERBATIM_HOME: home, VERBATIM_ASK_MEMBERS: 'false' }), {
    code: 0,
    stdout: 'is in force',
  });
  await stop();

  rmSync(keptFile);
  stop = await start();
  t.equal(await relation(), 'consenter');
  await until(async () => (await get('/readyz')).ok);
  t.notMatch(log, 'earlier key');
  await stop();
});

t.test('renewed key: a released file opens, but only for the orderer that wrote it', async (t) => {
  const text = readFileSync(join(root, 'test/vectors/released/kept-tls-keys.json'), 'utf8');
  const { file, identityKey, listed, renewed, ofOtherOrderer } = JSON.parse(text);
  const folder = await makeTempFolder(t);
  writeFileSync(join(folder, keptKeysFile), `${file.slice(0, 700)}\n${file}`);
  const read = (key: string, clientTls: typeof renewed) => {
    const identity = { mspId: 'OrdererMSP', certificate: '', privateKey: createPrivateKey(key) };
    return readKeptKeys(folder, { identity, clientTls });
  };
  const kept = await read(identityKey, renewed);
  t.strictSame(
    kept.map(({ clientTls }) => clientTls),
    [listed],
    'a damaged entry is left out',
  );
  t.strictSame(await read(renewed.privateKey, renewed), []);
  t.strictSame(await read(identityKey, ofOtherOrderer), []);
});
