import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { apiUrl, ordererHome, transportAddresses } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { createNetwork } from '../networks/network.ts';

t.test('fallback: an orderer that shm does not reach is connected by tcp (X23)', async (t) => {
  const network = await createNetwork(t, { provider: 'shm' });
  const fallback = transportAddresses(network, 'tcp', network.orderers);
  for (const id of network.orderers) {
    const file = join(ordererHome(network.home, id), 'orderer.json');
    const settings = JSON.parse(readFileSync(file, 'utf8'));
    Object.assign(settings.transport, { fallback });
    // The lower id connects. Give orderer 1 a wrong address for orderer 2.
    if (id === 1) settings.transport.addresses[2] += '-elsewhere';
    writeFileSync(file, JSON.stringify(settings));
  }
  await supervise(network).launch(network.orderers, { detached: false });
  await waitUntilAllVote(network);
  const client = new Client({ orderers: network.orderers.map((id) => apiUrl(network, id)) });
  t.match(await client.submitData(Buffer.from('by shm and tcp'), { wait: 'certified' }), {
    status: 'certified',
  });
  const { members } = await new Client({ orderers: [apiUrl(network, 1)] }).cluster();
  t.ok(members.every(({ connected }) => connected));
});
