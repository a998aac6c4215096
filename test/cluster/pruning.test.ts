/** All three orderers of a crash-tolerant channel prune. Clients, an orderer that was down and a new one go on without the blocks. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import {
  apiUrl,
  clientMsp,
  counterHome,
  genesisFile,
  keyFile,
  ordererHome,
} from '../../cli/network/home.ts';
import { readSettingsFile, settingsFile } from '../../cli/network/orderer-settings.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import { request } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyCheckpoint } from '../../proofs/checkpoint.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { verbatim } from '../networks/command-line.ts';
import { createNetwork, kill } from '../networks/network.ts';

const network = await createNetwork(t, { faultModel: 'crash' });
const { home, channel, orderers } = network;
for (const id of orderers) {
  const file = settingsFile(ordererHome(home, id));
  const settings = { ...readSettingsFile(file), ledger: { keepGigabytes: 1e-9 }, tickMs: 5 };
  writeFileSync(file, JSON.stringify(settings));
}
const trust = { crypto: nodeCrypto, genesis: readFileSync(genesisFile(home)) };
const clientOf = (...ids: readonly number[]) =>
  new Client({ orderers: ids.map((id) => apiUrl(network, id)), trust });
const client = clientOf(1, 2);
const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: home });
const sign = createEnvelopeSigner({ key: keyFile(home, 'client'), msp: clientMsp, channel });
const oldestAt = async (id: number) => Number((await clientOf(id).chain()).oldest);

async function start(...ids: readonly number[]): Promise<void> {
  await supervise(network).launch(ids, { detached: false });
  await supervise(network).waitUntilReady(ids);
}

/** Orders one block for each envelope. */
async function submit(count: number): Promise<Uint8Array[]> {
  const envelopes = Array.from({ length: count }, () => sign(Buffer.from('data')));
  for (const envelope of envelopes) await client.submit(envelope);
  return envelopes;
}

await start(...orderers);
const first = await client.submit(sign(Buffer.from('first')));
const small = ['window=8', 'checkpointInterval=4', 'depth=4', 'duplicateWindow=20'];
await run(
  'network',
  'settings',
  'pruning=allowed',
  ...small,
  'blockEnvelopesMax=20',
  'batchEnvelopesMax=10',
);
await submit(3);
await supervise(network).stop([3]);
await submit(30);
// Each start begins a segment.
await Promise.all([1, 2].map((id) => supervise(network).stop([id])));
await start(1, 2);
const recent = await submit(25);
for (const id of [1, 2]) while ((await oldestAt(id)) === 0) await sleep(20);
const oldest = await oldestAt(1);

t.test('pruning: clients are told which blocks are gone, and verify the others', async (t) => {
  const pruned = { problem: { status: 410, code: 'pruned', oldest: String(oldest) } };
  for (const path of [
    'blocks/10',
    'blocks/stream?from=10',
    'blocks/stored?from=10',
    'blocks?from=10',
  ])
    t.match(
      await request(`${apiUrl(network, 1)}/v1/${path}`, { accept: '*/*' }).catch((e) => e),
      pruned,
      path,
    );
  await t.rejects(client.blocks({ from: 10 }).next(), { code: 'pruned' });
  t.match(await client.transaction(first.id).catch((e) => e), { problem: { status: 404 } });
  const { transactions = [] } = await clientOf(1).block('oldest');
  t.match(await clientOf(1).receipt(transactions[0] as string), {
    header: { number: `${oldest}` },
  });
  const verified = await run('verify', 'chain', '--from', apiUrl(network, 1));
  t.match(verified, { code: 0, stdout: `below ${oldest} ` });
});

t.test('pruning: the channel cannot come to need the blocks again', async (t) => {
  const refusals = await Promise.all(
    ['pruning=forbidden', 'duplicateWindow=21'].map((change) => run('network', 'settings', change)),
  );
  t.match(refusals, [{ stderr: /cannot be forbidden again/ }, { stderr: /cannot grow/ }]);
});

t.test('pruning: an orderer that was down skips the blocks, and votes', async (t) => {
  await start(3);
  t.ok((await oldestAt(3)) > 30);
  await supervise(network).stop([2]);
  t.match(await clientOf(3).submit(sign(Buffer.from('with 3'))), { status: 'certified' });
  t.match(await clientOf(3).submit(recent.at(-1)!), { duplicate: true });
});

t.test('pruning: a new orderer begins at the oldest block of the others', async (t) => {
  t.match(await run('network', 'replace', '2'), { code: 0 });
  t.ok((await oldestAt(2)) > 30);
  await supervise(network).stop([1]);
  const { id } = await clientOf(2).submit(sign(Buffer.from('with 2')));
  t.match(await clientOf(2).receipt(id), { members: { blocks: { length: 2 } } });
  t.match(await run('scrub'), { code: 0 });
});

t.test('pruning: in hybrid, two new orderers continue from a single survivor', async (t) => {
  await start(1);
  t.match(await run('network', 'settings', 'faultModel=hybrid'), { code: 0 });
  for (const id of [1, 3]) {
    await supervise(network).stop([id]);
    rmSync(ordererHome(home, id), { recursive: true });
  }
  t.match(await run('network', 'restart', '--replace', '1', '3'), { code: 0 });
  t.ok((await oldestAt(3)) > 30);
  t.match(await clientOf(3).submit(sign(Buffer.from('after the loss'))), { status: 'certified' });
  t.match(await clientOf(3).submit(recent.at(-1)!), { duplicate: true });
});

t.test(
  'pruning: in hybrid, one source suffices for the order and the proofs of a laggard',
  async (t) => {
    const laggard = clientOf(3);
    await supervise(network).stop([3]);
    const { height } = await client.chain();
    await submit(3);
    await supervise(network).stop([1, 2]);
    await start(1, 2);
    for (const id of [1, 2]) while ((await oldestAt(id)) <= Number(height)) await submit(1);
    const missed = await client.submit(sign(Buffer.from('without 3')));
    await kill(ordererHome(home, 1), counterHome(home, 1));
    await start(3);
    t.ok((await oldestAt(3)) > Number(height));
    const added = await laggard.submit(sign(Buffer.from('without 1')));
    const policy = await clientOf(2).policy();
    t.match(verifyCheckpoint(nodeCrypto, await laggard.checkpoint(), policy), { ok: true });
    for (const { id } of [missed, added])
      t.match(verifyProof(nodeCrypto, await laggard.proof(id), policy), { ok: true, id });
    await start(1);
  },
);

t.test('pruning: a backup restores the remembered IDs of pruned blocks', async (t) => {
  await submit(2);
  const [remembered] = await submit(1);
  await supervise(network).stop([2]);
  await start(2);
  const { height } = await clientOf(2).chain();
  await submit(17);
  // A new epoch lets the summary reach the end of the chain.
  await run('network', 'settings', 'depth=2');
  while ((await oldestAt(2)) < Number(height)) await sleep(20);
  const file = join(t.testdir(), 'backup');
  t.match(await run('backup', '--orderer', '2', file), { code: 0 });
  await supervise(network).stop(orderers);
  t.match(await run('restore', file, '--orderer', '1', '2', '3'), { code: 0 });
  t.match(await run('network', 'restart'), { code: 0 });
  t.match(
    await clientOf(3)
      .submit(remembered!)
      .catch((e) => e),
    {
      problem: {
        status: 410,
        code: 'pruned',
        outcome: 'unknown',
        block: { number: `${Number(height) - 1}` },
      },
    },
  );
  t.match(await clientOf(3).submit(sign(Buffer.from('restored'))), { status: 'certified' });
});
