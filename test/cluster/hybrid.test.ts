/** Three orderers and their counters under load: each failure of `docs/backup.md`, and its recovery. */

import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { fetchConfig } from '../../cli/channel/administration.ts';
import { apiUrl, counterHome, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { stateFileName } from '../../counter/process/state-file.ts';
import { kill } from '../networks/network.ts';
import { startLoadedNetwork } from './loaded-network.ts';

const { network, load, run, succeed, audit } = await startLoadedNetwork(t, {
  faultModel: 'hybrid',
});
const orderer = (id: number): string => ordererHome(network.home, id);
const counter = (id: number): string => counterHome(network.home, id);
const stateOf = (id: number): string => join(counter(id), stateFileName);

async function listedCounter(id: number) {
  const { consenters } = await fetchConfig(network.orderers.map((id) => apiUrl(network, id)));
  return consenters[id - 1]!.counter!;
}

/** Starts what is stopped. Returns the primary, once all vote. */
async function recover(): Promise<number> {
  await supervise(network).launch(network.orderers, { detached: false });
  const primary = await waitUntilAllVote(network);
  await load.waitForProgress();
  return primary;
}

/** Expects that the counter gets a new instance under its key, and that its orderer votes again. */
async function recoverWithNewInstance(t: Test, id: number): Promise<void> {
  const before = await listedCounter(id);
  await recover();
  const after = await listedCounter(id);
  t.strictSame(after.key, before.key);
  t.strictNotSame(after.instance, before.instance);
}

t.test('hybrid: the status says what the counters protect against', async (t) => {
  const notes =
    /hybrid\. It tolerates 1 of 3 .* not against root .*Orderers 1, 2 and 3 have a counter that runs as the user/s;
  t.match(await succeed(t, 'status'), notes);
  t.match(await succeed(t, 'network status'), notes);
});

t.test('hybrid: the primary is killed, and then the counter of the next one', async (t) => {
  await kill(orderer(await recover()));
  await load.waitForProgress();
  const primary = await recover();
  await succeed(t, `network kill ${primary} --counter`);
  await load.waitForProgress();
  t.match(await succeed(t, 'network up'), `Counters started: ${primary}`);
});

t.test('hybrid: a counter that has lost its state gets a new instance', async (t) => {
  await kill(counter(1));
  rmSync(stateOf(1));
  await recoverWithNewInstance(t, 1);
});

t.test('hybrid: so does one whose state is an old copy', async (t) => {
  copyFileSync(stateOf(2), `${counter(2)}.copy`);
  await load.waitForProgress();
  await kill(counter(2));
  rmSync(stateOf(2));
  copyFileSync(`${counter(2)}.copy`, stateOf(2));
  await recoverWithNewInstance(t, 2);
});

t.test('hybrid: a counter that has lost its key is replaced by the administrator', async (t) => {
  const before = await listedCounter(3);
  await kill(counter(3));
  rmSync(counter(3), { recursive: true });
  await load.waitForProgress();
  t.match(await run('network up'), { code: 1, stderr: /counter 3 is missing.*faultModel=hybrid/ });
  t.match(await succeed(t, 'network settings faultModel=hybrid'), 'new counter for orderer 3');
  await recover();
  t.strictNotSame((await listedCounter(3)).key, before.key);
});

t.test('hybrid: all orderers and counters are killed at once', async () => {
  await kill(...network.orderers.flatMap((id) => [orderer(id), counter(id)]));
  await recover();
});

t.test('hybrid: with two lost counters, a restart loses nothing that was certified', async (t) => {
  await kill(counter(1), counter(2));
  rmSync(stateOf(1));
  rmSync(counter(2), { recursive: true });
  t.match(await run('network up'), { code: 1, stderr: /verbatim network restart/ });
  await succeed(t, 'network restart');
  await load.waitForProgress();
  await audit(t);
});
