/** The commands for Fabric, with orderers whose admin ports answer slowly or falsely. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { openChannels } from '../../../cli/fabric/change-orderers.ts';
import { adminAddress } from '../../../cli/fabric/home.ts';
import { sortByFrequency } from '../../../cli/fabric/orderers.ts';
import { ParticipationClient } from '../../../cli/fabric/participation.ts';
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import { messageField } from '../../../ledger/protobuf.ts';
import { TwinChain } from '../../support/twin-chain.ts';
import { createScriptedNetwork } from '../support/scripted-network.ts';

t.test('admin port: the time for an answer ends although its bytes keep coming', async (t) => {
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
  await t.rejects(client.block('trade', 0), /does not answer/);
  await t.rejects(client.signRestart('trade', new Uint8Array(0)), /does not answer/);
});

async function serve(t: Test, body: string | Uint8Array): Promise<ParticipationClient> {
  const server = createServer((_, response) => response.end(body)).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  return new ParticipationClient(`127.0.0.1:${(server.address() as AddressInfo).port}`, undefined);
}

t.test(
  'admin port: the channels that a liar invents have valid names, and come last',
  async (t) => {
    const channels = ['../trade', 'lie', 'lie', 'lie'].map((name) => ({ name }));
    const liar = await serve(t, JSON.stringify({ channels }));
    t.strictSame(sortByFrequency([...(await liar.list()), 'trade', 'trade']), ['trade', 'lie']);
  },
);

t.test('admin port: a copy for peers gets the certificate of the quorum back', async (t) => {
  const stored = parseBlock(new TwinChain().extend().blocks[1]!)!;
  const metadata = stored.metadata.with(0, messageField(1001, stored.metadata[0]!));
  const client = await serve(t, encodeBlock({ ...stored, metadata }));
  t.strictSame(await client.block('main', 1), encodeBlock(stored));
});

/** The channels that a command examines if the orderers 1 and 2 of five lie, and 4 and 5 answer after `wait`. */
async function findChannels(t: Test, lie: string[], truth: string[], wait: () => Promise<void>) {
  const { network: three, genuine } = await createScriptedNetwork(t);
  const network = {
    ...three,
    orderers: [1, 2, 3, 4, 5],
    hosts: [1, 2, 3, 4, 5].map((id) => `127.0.0.${id}`),
  };
  t.capture(ParticipationClient.prototype, 'list', async function (this: ParticipationClient) {
    const id = network.orderers.find((id) => adminAddress(network, id) === this.address)!;
    if (id > 3) await wait();
    return id < 3 ? lie : truth;
  });
  const requests = t.capture(ParticipationClient.prototype, 'configBlock', async () => genuine);
  t.capture(console, 'error');
  await openChannels(network);
  return [...new Set(requests().map(({ args }) => args[0]))];
}

t.test('channels: liars do not outvote orderers that are late or down', async (t) => {
  t.strictSame(await findChannels(t, ['invented'], ['trade'], () => sleep(5_200)), ['trade']);
  t.strictSame(
    await findChannels(t, [], ['trade'], () => Promise.reject(new Error('it is down'))),
    ['trade'],
  );
});
