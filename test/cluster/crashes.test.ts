import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { ClientLoad } from '../networks/client-load.ts';
import { startNetwork } from '../networks/network.ts';
import { ServedChains } from './served-chains.ts';

const network = await startNetwork(t);
const orderers = network.orderers;
const chains = new ServedChains(network);
const load = new ClientLoad(network, chains.onSent);

async function kill(ids: readonly number[]): Promise<void> {
  for (const id of ids) supervise(network).signal(id, 'SIGKILL');
  while (ids.some((id) => supervise(network).isRunning(id))) await sleep(5);
}

/**
 * Restarts stopped orderers. Expects that all vote, with one chain that has all certified
 * envelopes.
 */
async function recover(t: Test): Promise<void> {
  await supervise(network).launch(network.orderers, { detached: false });
  await waitUntilAllVote(network);
  await load.waitForProgress();
  t.strictSame(await chains.findViolations(load.certified), []);
}

t.test('crash: the primary is killed', async (t) => {
  await load.waitForProgress();
  await kill([await waitUntilAllVote(network)]);
  await load.waitForProgress();
  await recover(t);
});

t.test('suspension: the primary is suspended, and resumed after it was replaced', async (t) => {
  const suspended = await waitUntilAllVote(network);
  const pid = supervise(network).pid(suspended)!;
  process.kill(pid, 'SIGSTOP');
  await load.waitForProgress();
  process.kill(pid, 'SIGCONT');
  await recover(t);
});

t.test('crash: a backup is killed and loses its ledger', async (t) => {
  const backup = ((await waitUntilAllVote(network)) % orderers.length) + 1;
  await kill([backup]);
  await load.waitForProgress();
  rmSync(join(ordererHome(network.home, backup), 'ledger'), { recursive: true });
  chains.rereadFrom0(backup);
  await recover(t);
});

t.test('crash: all orderers are killed at once', async (t) => {
  await kill(orderers);
  await recover(t);
});

t.test('chain: has every submitted envelope', async (t) => {
  await load.stop();
  t.strictSame(await chains.findViolations(load.certified), []);
  t.ok(chains.height > 1);
});
