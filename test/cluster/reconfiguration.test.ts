/** Orderers are added, removed, replaced and deleted under load. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { openNetwork, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { ClientLoad } from '../networks/client-load.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';

const network = await startNetwork(t);
const { home } = network;
const load = new ClientLoad(network, () => {});

async function changeMembers(t: Test, args: string): Promise<void> {
  const { code, stderr } = await verbatim(['network', ...args.split(' ')], {
    VERBATIM_HOME: home,
  });
  t.equal(code, 0, `${args}: ${stderr}`);
  await load.waitForProgress();
}

async function kill(id: number): Promise<void> {
  supervise(network).signal(id, 'SIGKILL');
  while (supervise(network).isRunning(id)) await sleep(5);
}

t.test('reconfiguration: orderers join, leave and are replaced (S12, U4)', async (t) => {
  await load.waitForProgress();
  await kill(4);
  rmSync(ordererHome(home, 4), { recursive: true });
  await changeMembers(t, 'add');
  await changeMembers(t, 'replace 4');
  supervise(network).signal(2, 'SIGSTOP');
  await changeMembers(t, 'remove 2');
  t.strictSame(openNetwork(home).orderers, [1, 3, 4, 5]);
  await changeMembers(t, 'rekey 1');
});

t.test('recovery: an orderer that lost all files but its key votes again', async (t) => {
  await kill(3);
  for (const name of ['ledger', 'journal', 'tip', 'boot'])
    rmSync(join(ordererHome(home, 3), name), { recursive: true });
  const network = openNetwork(home);
  await supervise(network).launch(network.orderers, { detached: false });
  await supervise(network).waitUntilReady();
  await kill(5);
  await load.waitForProgress();
  t.ok(supervise(network).isRunning(3), 'orderer 3 is needed for a quorum');
  await supervise(network).launch(network.orderers, { detached: false });
});

t.test('chain: all orderers have the same chain with all certified envelopes', async (t) => {
  await load.stop();
  const expected = load.certified.map((envelope) =>
    toHex(computeEnvelopeId(nodeCrypto.sha256, envelope)),
  );
  const network = openNetwork(home);
  await supervise(network).waitUntilReady();
  t.match(await auditNetwork(network, expected), { blocks: Number });
});
