/** Commands prove a key token to Fabric's orderer, too. That must not open a port that demands client certificates. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseDocument } from 'yaml';
import { createFabricNetwork } from '../../../cli/fabric/create-network.ts';
import { ordererFolder, settingsFile } from '../../../cli/fabric/home.ts';
import { parseOrganisations } from '../../../cli/fabric/options.ts';
import { restPort } from '../../../cli/network/fabric-files.ts';
import { createKeyFetch, createRandomIdentity } from '../../../client/transport/key-connection.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { root } from '../../support/sources.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { until } from '../../support/until.ts';

t.test('REST for Fabric: takes key connections, unless it demands certificates', async (t) => {
  const home = join(await makeTempFolder(t), 'network');
  const network = { basePort: await reserveBasePort(t) };
  const organisations = parseOrganisations(['Org1']);
  const options = { channel: 'mychannel', peers: '3', orderers: [1, 2, 3, 4] } as const;
  await createFabricNetwork(home, { ...network, ...options, organisations });
  const address = `127.0.0.1:${restPort(network, 1)}`;

  async function askByKey(ClientAuthRequired: boolean): Promise<number | 'refused'> {
    const settings = parseDocument(readFileSync(settingsFile(home, 1), 'utf8'));
    settings.setIn(['Verbatim', 'ListenAddress'], address);
    settings.setIn(['Verbatim', 'TLS'], { ...settings.toJS().Admin.TLS, ClientAuthRequired });
    writeFileSync(settingsFile(home, 1), String(settings));
    const orderer = spawn(process.execPath, [join(root, 'deploy/orderer.mjs')], {
      env: { ...process.env, FABRIC_CFG_PATH: ordererFolder(home, 1) },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    t.teardown(() => orderer.kill('SIGKILL'));
    let log = '';
    orderer.stderr.on('data', (chunk) => {
      log += chunk;
    });
    await until(() => log.includes('Beginning to serve requests'));
    const send = createKeyFetch({ identity: createRandomIdentity() });
    const status = await send(`https://${address}/v1/channels`, {}).then(
      (response) => response.status,
      () => 'refused' as const,
    );
    orderer.kill('SIGINT');
    await once(orderer, 'exit');
    return status;
  }

  t.equal(await askByKey(false), 200);
  t.equal(await askByKey(true), 'refused');
});
