/** The promises of the coordination service, with real processes that are killed, cut off, or lie. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { apiPort, apiUrl } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { toBlob } from '../../ledger/coordination/jute.ts';
import { type GatewayProcess, startNetwork } from '../coordination/processes.ts';
import { connectClient } from '../coordination/service.ts';
import { Workload } from '../coordination/workload.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { startFaultyProxy } from '../support/faulty-proxy.ts';

const service = await startNetwork(t);
const { network } = service;
const sessionTimeoutMs = 6_000;

/** Four clients, of which two begin at each gateway. */
function connectClients(t: Test, gateways: readonly GatewayProcess[]) {
  const orders = [gateways, gateways.toReversed()];
  return Promise.all(
    [...orders, ...orders].map((order) => connectClient(t, order, { sessionTimeoutMs })),
  );
}

async function restart(gateway: GatewayProcess, environment = {}): Promise<GatewayProcess> {
  gateway.process.kill('SIGKILL');
  await once(gateway.process, 'close');
  return service.startGateway(['--listen', gateway.address], environment);
}

t.test('coordination: histories are linearizable under kills, pauses and partitions', async (t) => {
  const basePort = await reserveBasePort(t);
  const faults = { chunkBytesMax: 1 << 16, breakProbability: 0, isBlackhole: false };
  const proxies = network.orderers.map((id) => {
    const address = `127.0.0.1:${basePort + id - 1}`;
    t.teardown(startFaultyProxy(address, `127.0.0.1:${apiPort(network, id)}`, faults).close);
    return address;
  });
  const behindProxies = await service.startGateway([], { VERBATIM_API: proxies.join(',') });
  let direct = await service.startGateway();
  const workload = await Workload.start(
    '/faults',
    await connectClients(t, [behindProxies, direct]),
  );
  await workload.progress();

  t.comment('a gateway is killed, and connections to the orderers break');
  direct = await restart(direct);
  faults.breakProbability = 0.1;
  await workload.progress();
  faults.breakProbability = 0;

  t.comment('a gateway is cut off');
  faults.isBlackhole = true;
  await workload.progress();
  faults.isBlackhole = false;

  t.comment('a gateway is suspended');
  direct.process.kill('SIGSTOP');
  await workload.progress();
  direct.process.kill('SIGCONT');

  t.comment('the primary is killed');
  supervise(network).signal(1, 'SIGKILL');
  await workload.progress();
  await service.run('network', 'up');

  t.comment('all orderers pause for longer than the timeout of the sessions');
  for (const id of network.orderers) supervise(network).signal(id, 'SIGSTOP');
  await sleep(1.25 * sessionTimeoutMs);
  for (const id of network.orderers) supervise(network).signal(id, 'SIGCONT');
  await workload.progress();

  t.comment('all orderers are killed');
  for (const id of network.orderers) supervise(network).signal(id, 'SIGKILL');
  await service.run('network', 'down');
  await service.run('network', 'up');
  await workload.progress();
  await workload.check(t);
});

t.test('coordination: clients get right answers while an orderer lies', async (t) => {
  const program = join(import.meta.dirname, '../http-liar/lying-orderer.js');
  const env = { ...process.env, ...service.environment };
  const liar = spawn(process.execPath, [program], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => liar.kill('SIGKILL'));
  let output = '';
  liar.stdout.on('data', (chunk) => {
    output += chunk;
  });
  await once(liar.stdout, 'data');
  const gateways = [await service.startGateway(), await service.startGateway()];
  const clients = await connectClients(t, gateways);
  const workload = await Workload.start('/liar', clients);
  const logs = gateways.map(({ log }) => log);
  const readLogs = () => logs.map((read) => read()).join('');
  const reasons = [
    /invalid signature of consenter 2/,
    /is in no block/,
    /wrong data hash/,
    /expected block/,
  ];
  // A gateway begins with the first orderer, and gets its next lie. The gateways of the test above are
  // still running, and one of them can get a lie in between.
  for (let restarts = 0; restarts < 12; restarts++) {
    await workload.progress();
    if (restarts >= 2 && reasons.every((reason) => reason.test(readLogs()))) break;
    const index = restarts % 2;
    gateways[index] = await restart(gateways[index]!);
    logs.push(gateways[index].log);
  }
  await workload.progress(20);
  await workload.check(t);

  t.equal(new Set(output.match(/^Lied .*/gm)).size, 4, 'each lie was told');
  for (const reason of reasons) t.match(readLogs(), reason);
  const chain = new Client({ orderers: [apiUrl(network, 2)] });
  const isForgery = (block: Uint8Array) => /OrdererMSP.{0,200}VZK1/s.test(toBlob(block));
  const blocks: Uint8Array[] = [];
  for (const { height } = await chain.chain(); blocks.length < Number(height);)
    blocks.push(...(await chain.storedBlocks(blocks.length)));
  t.ok(blocks.some(isForgery), 'the chain has a bundle of the orderer');
  await clients[0]!.sync();
  t.equal(await clients[0]!.exists('/lie'), undefined);
  t.notOk((await clients[0]!.sessions()).some(({ timeoutMs }) => timeoutMs === 666_000));
});
