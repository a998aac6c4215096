/** Folders of orderers that were copied while the network ran, and are put back later. */

import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { DualSlotFile } from '../../base/io/dual-slot-file.ts';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { fetchHealth } from '../../cli/network/health.ts';
import { apiUrl, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { fileNames } from '../../ledger/store/file-names.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { copyLiveFolder } from '../support/live-copy.ts';

const network = await startNetwork(t, { writers: 'anyone' });
const client = new Client({ orderers: network.orderers.map((id) => apiUrl(network, id)) });
const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: network.home });

const copyOf = (id: number): string => `${ordererHome(network.home, id)}.copy`;

function copyFolder(id: number): void {
  copyLiveFolder(ordererHome(network.home, id), copyOf(id));
}

function putBack(id: number): void {
  rmSync(ordererHome(network.home, id), { recursive: true });
  renameSync(copyOf(id), ordererHome(network.home, id));
}

/** Waits until the ledger files of this orderer have all blocks that any orderer has. */
async function untilInLedger(id: number): Promise<void> {
  const heights = network.orderers.map(async (each) => {
    const { height } = await new Client({ orderers: [apiUrl(network, each)] }).chain();
    return Number(height);
  });
  const height = Math.max(...(await Promise.all(heights)));
  const folder = diskFolder(ordererHome(network.home, id));
  for (; ; await sleep(20)) {
    const tip = await DualSlotFile.open(folder, fileNames.tip);
    await tip?.close();
    if (tip !== undefined && tip.value.height >= height) return;
  }
}

/** Submits transactions one after the other. Returns the IDs, each with its place. */
async function submit(count: number): Promise<{ id: string; place: unknown }[]> {
  const submitted = [];
  for (let i = 0; i < count; i++) {
    const { id, block } = await client.submitData(Buffer.from(`${Math.random()}`));
    submitted.push({ id, place: block });
  }
  return submitted;
}

const placesOf = (transactions: readonly { id: string }[]) =>
  Promise.all(
    transactions.map(async ({ id }) => ({ id, place: (await client.transaction(id)).block })),
  );

/** `network up` names the command that continues, and that command works. */
async function restartAfterRestore(t: Test): Promise<void> {
  const up = await run('network', 'up');
  t.match(up, { code: 1, stderr: /verbatim network restart/ });
  t.match(await run('network', 'status'), { stdout: /verbatim network restart/ });
  t.match(await run('network', 'restart'), { code: 0 });
}

t.test('restore: with one intact orderer, no certified transaction is lost', async (t) => {
  const before = await submit(5);
  for (const id of [1, 2, 3]) copyFolder(id);
  const after = await submit(20);
  await supervise(network).stop();
  for (const id of [1, 2, 3]) putBack(id);
  await restartAfterRestore(t);
  t.strictSame(await placesOf([...before, ...after]), [...before, ...after]);
  const last = await submit(1);
  await auditNetwork(
    network,
    [...before, ...after, ...last].map(({ id }) => id),
  );
});

t.test('restore: copies of all orderers, taken one after the other', async (t) => {
  const before = [];
  for (const id of network.orderers) {
    before.push(...(await submit(3)));
    // Blocks reach the ledger 100 ms after their certificate, and only the last copy has them all.
    if (id === network.orderers.at(-1)) await untilInLedger(id);
    copyFolder(id);
  }
  await submit(10);
  await supervise(network).stop();
  for (const id of network.orderers) putBack(id);
  await restartAfterRestore(t);
  t.strictSame(await placesOf(before), before);
  const last = await submit(1);
  await auditNetwork(
    network,
    [...before, ...last].map(({ id }) => id),
  );
});

t.test(
  'restore: copies that are written over their folders, without a start in between',
  async (t) => {
    for (const id of [1, 2, 3]) copyFolder(id);
    const after = await submit(5);
    await supervise(network).stop();
    for (const id of [1, 2, 3]) {
      execFileSync('cp', ['-a', `${copyOf(id)}/.`, ordererHome(network.home, id)]);
      rmSync(copyOf(id), { recursive: true });
    }
    // The only orderer with the later blocks is down, so its chain cannot expose the copies.
    const restored = { ...network, orderers: [1, 2, 3] };
    await supervise(restored).launch();
    for (const id of restored.orderers) {
      const url = apiUrl(network, id);
      // After a slow start, the orderer answers before its channel is open.
      const fetchCheck = async () => (await fetchHealth(url))?.checks['recovering'];
      while ((await fetchCheck()) === undefined) await sleep(50);
      t.equal((await fetchCheck())?.status, 'fail');
    }
    await restartAfterRestore(t);
    t.strictSame(await placesOf(after), after);
  },
);

t.test('restore: snapshots of the disks of three orderers', async (t) => {
  const before = await submit(5);
  for (const id of [1, 2, 3]) copyFolder(id);
  const after = await submit(10);
  await supervise(network).stop();
  for (const id of [1, 2, 3]) putBack(id);
  // With this setting, the orderers know as little of the copy as after a snapshot of a volume.
  const environment = { VERBATIM_HOME: network.home, VERBATIM_COPIED_FOLDER: 'vote' };
  // An orderer can pass as ready before it has read the chains of the others.
  const { stderr } = await verbatim(['network', 'up'], environment);
  t.notMatch(stderr, /is not ready after/);
  await restartAfterRestore(t);
  t.strictSame(await placesOf([...before, ...after]), [...before, ...after]);
});

t.test('restore: a copy of one orderer votes again by itself', async (t) => {
  await run('network', 'down');
  copyFolder(2);
  t.match(await run('network', 'up'), { code: 0 });
  const before = await submit(3);
  await run('network', 'down');
  putBack(2);
  t.match(await run('network', 'up'), { code: 0 });
  t.strictSame(await placesOf(before), before);
});

t.test('restore: copiedFolder=vote trusts folders that were moved', async (t) => {
  await run('network', 'down');
  for (const id of network.orderers) copyFolder(id);
  for (const id of network.orderers) putBack(id);
  const environment = { VERBATIM_HOME: network.home, VERBATIM_COPIED_FOLDER: 'vote' };
  t.match(await verbatim(['network', 'up'], environment), { code: 0 });
  await run('network', 'down');
  t.match(await run('network', 'up'), { code: 0 });
});
