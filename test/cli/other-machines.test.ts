import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { initNetwork } from '../../cli/network/create-network.ts';
import { networkFile, openNetwork, ordererHome } from '../../cli/network/home.ts';
import {
  readSettings,
  readSettingsFile,
  settingsFile,
} from '../../cli/network/orderer-settings.ts';
import {
  assignToThisMachine,
  findOtherMachine,
  requireThisMachine,
} from '../../cli/network/other-machines.ts';
import { verbatim } from '../networks/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const options = {
  channel: 'main',
  basePort: 8001,
  orderers: 4,
  writers: 'listed',
  durability: 'sync',
} as const;

/** As version 0.1.0 wrote it. */
function removeVersion(home: string): void {
  const { version: _, ...network } = JSON.parse(readFileSync(networkFile(home), 'utf8'));
  writeFileSync(networkFile(home), JSON.stringify(network));
}

t.test('network up: does not start what version 0.1.0 created for other machines', async (t) => {
  const home = `${await makeTempFolder(t)}/home`;
  await requireThisMachine(await initNetwork(home, { ...options, provider: 'tcp' }));
  removeVersion(home);
  const up = await verbatim(['network', 'up'], { VERBATIM_HOME: home });
  t.match(up, { code: 3, stderr: /never started here.*`verbatim network up --here`/ });
  await assignToThisMachine(openNetwork(home));
  await requireThisMachine(openNetwork(home));
});

t.test('network up: starts what version 0.1.0 created for this machine', async (t) => {
  const home = `${await makeTempFolder(t)}/home`;
  await initNetwork(home, options);
  removeVersion(home);
  await requireThisMachine(openNetwork(home));
});

t.test('network up: finds addresses of other machines in the settings', async (t) => {
  const home = `${await makeTempFolder(t)}/home`;
  const network = await initNetwork(home, { ...options, provider: 'tcp' });
  const settings = readSettings(network, 1);
  const addresses = {
    1: '0.0.0.0:7001',
    2: '203.0.113.2:7001',
    3: 'localhost:7001',
    4: '[::1]:7001',
  };
  const changed = { ...settings, transport: { ...settings.transport, addresses } };
  writeFileSync(settingsFile(ordererHome(home, 1)), JSON.stringify(changed));
  const found = await Promise.all([1, 2, 3, 4].map((id) => findOtherMachine(network, id)));
  t.strictSame(found, [undefined, '203.0.113.2:7001', undefined, undefined]);
});

t.test('network init: verbs gets the fallback of another interface, or a warning', async (t) => {
  const folder = await makeTempFolder(t);
  const hostsIn = (subnet: number) => [1, 2, 3, 4].map((id) => `10.0.${subnet}.${id}`);
  const init = (name: string, ...args: string[]) =>
    verbatim(['network', 'init', '--provider', 'verbs', '--hosts', ...hostsIn(0), ...args], {
      VERBATIM_HOME: join(folder, name),
    });
  t.match(await init('own', '--fallback', ...hostsIn(1)), { code: 0, stderr: /^$/ });
  t.match(readSettingsFile(join(folder, 'own/orderer1/orderer.json')).transport, {
    addresses: { 2: '10.0.0.2:7001' },
    fallback: { 2: '10.0.1.2:7001' },
  });
  t.match(await init('shared'), { code: 0, stderr: /10.0.0.1, .*one broken cable.*--fallback/ });
  t.match(await init('few', '--fallback', '10.0.1.1'), { code: 2, stderr: /same number/ });
});
