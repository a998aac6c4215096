/** The commands for Fabric, with orderers whose admin ports answer slowly. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { openChannels } from '../../../cli/fabric/change-orderers.ts';
import { adminAddress } from '../../../cli/fabric/home.ts';
import { ParticipationClient } from '../../../cli/fabric/participation.ts';
import { createScriptedNetwork } from '../support/scripted-network.ts';

t.test('admin port: the time for a state ends although its bytes keep coming', async (t) => {
  const deadline = new AbortController();
  t.capture(AbortSignal, 'timeout', () => deadline.signal);
  const server = createServer((_, response) => {
    response.write(' ');
    deadline.abort();
    response.end('{}');
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = new ParticipationClient(`127.0.0.1:${port}`, undefined);
  await t.rejects(client.find('trade'), /does not answer/);
  await t.rejects(client.state('trade'), /does not answer/);
  await t.rejects(client.list(), /does not answer/);
});

t.test('channels: the one orderer with a fast link hides none', async (t) => {
  const { network } = await createScriptedNetwork(t);
  t.capture(ParticipationClient.prototype, 'list', async function (this: ParticipationClient) {
    return this.address === adminAddress(network, 1) ? [] : sleep(5_200, ['trade']);
  });
  t.strictSame(
    (await openChannels(network)).map(({ name }) => name),
    ['trade', undefined],
  );
});
