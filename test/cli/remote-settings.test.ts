import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { InstallationJson } from '../../api/formats/json-types.ts';
import { createRemoteSettings } from '../../cli/members/remote-settings.ts';
import { initNetwork } from '../../cli/network/create-network.ts';
import { ordererHome } from '../../cli/network/home.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('network add: without an orderer folder, settings are those of the others', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const hosts = [1, 2, 3, 4].map((last) => `192.0.2.${last}`);
  const options = { channel: 'main', orderers: 4, writers: 'listed', durability: 'sync' } as const;
  await initNetwork(home, { ...options, basePort: 8001, hosts });
  for (const id of [1, 2, 3, 4]) rmSync(ordererHome(home, id), { recursive: true });
  const addresses = { api: '192.0.2.5:8001', transport: '192.0.2.5:7001' };
  const create = (provider: string) => {
    const running = { provider, durability: 'memory' } as const;
    return createRemoteSettings(home, 5, { ...addresses, running: [running, running] });
  };
  const liar = { provider: 'verbs', durability: 'memory' } as const;
  const correct = { provider: 'tcp', durability: 'sync' } as const;
  for (const running of [[liar, correct, correct], [{ ...liar, provider: 'tcp' }]])
    t.match(createRemoteSettings(home, 5, { ...addresses, running }), { durability: 'sync' });
  t.throws(() => create('verbs'), { message: /RDMA.* --settings <file>/ });
  t.match(create('tcp'), {
    id: 5,
    durability: 'memory',
    operations: { listen: '127.0.0.1:8101' },
    transport: { provider: 'tcp', addresses: { 1: '192.0.2.1:7001', 5: '192.0.2.5:7001' } },
  });
});

t.test('network replace: addresses are those that most running orderers use', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const hosts = [1, 2, 3, 4].map((last) => `192.0.2.${last}`);
  const options = { channel: 'main', orderers: 4, writers: 'listed', durability: 'sync' } as const;
  await initNetwork(home, { ...options, basePort: 8001, hosts });
  const installations = ['192.0.2.66', '192.0.2.6', '192.0.2.6'].map(
    (host) =>
      ({
        addresses: { 2: `${host}:7001`, 5: '192.0.2.5:7001' },
        fallback: {},
      }) as unknown as InstallationJson,
  );
  const known = { installations, endpoints: { 2: 'http://192.0.2.6:8001' }, isReplacement: true };
  const { api, transport } = createRemoteSettings(home, 2, known);
  t.equal(api['listen'], '192.0.2.6:8001');
  t.match(transport.addresses, {
    1: '192.0.2.1:7001',
    2: '192.0.2.6:7001',
    5: '192.0.2.5:7001',
  });
});
