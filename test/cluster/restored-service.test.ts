/** One backup of orderers that prune brings the coordination tree back, to a running gateway and to new ones. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { apiUrl, genesisFile, ordererHome } from '../../cli/network/home.ts';
import { settingsFile } from '../../cli/network/orderer-settings.ts';
import { Client } from '../../client/client.ts';
import type { TransactionStreamOptions } from '../../client/follow/streams.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { startNetwork } from '../coordination/processes.ts';
import { connectClient, textOf } from '../coordination/service.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('restore: a pruned chain has the tree, and what was ahead of it goes back', async (t) => {
  const { network, run, startGateway } = await startNetwork(t, 'crash');
  const folder = await makeTempFolder(t);
  const orderers = network.orderers.map((id) => apiUrl(network, id));
  const small = 'window=8 checkpointInterval=4 depth=4 duplicateWindow=40 blockEnvelopesMax=20';
  const settings = ['pruning=allowed', 'batchEnvelopesMax=10', ...small.split(' ')];
  t.match(await run('network', 'settings', ...settings), { code: 0 });
  const gateway = await startGateway();
  const client = await connectClient(t, [gateway], { sessionTimeoutMs: 40_000 });
  const write = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) await client.add('/counter');
  };
  await client.create('/counter');
  await write(10);
  // Each start begins a file of blocks, and only whole files are pruned.
  await run('network', 'down');
  for (const id of network.orderers) {
    const file = settingsFile(ordererHome(network.home, id));
    const own = JSON.parse(readFileSync(file, 'utf8'));
    writeFileSync(file, JSON.stringify({ ...own, ledger: { keepGigabytes: 1e-9 } }));
  }
  t.match(await run('network', 'up'), { code: 0 });
  await write(90);
  for (const url of orderers)
    while ((await new Client({ orderers: [url] }).chain()).oldest === '0') await sleep(50);
  const trust = { crypto: nodeCrypto, genesis: readFileSync(genesisFile(network.home)) };
  /** The first transaction that a new follower gets. */
  const readOne = async (options: TransactionStreamOptions) => {
    const stream = new Client({ orderers, trust }).transactionStream(options);
    return (await stream.next().finally(() => stream.return())).value!;
  };
  const kept = await readOne({ from: 'latest' });
  const readCheckpoint = () => new Client({ orderers, trust }).checkpoint();
  const beforeBackup = await readCheckpoint();
  const file = join(folder, 'backup');
  t.match(await run('backup', file), { code: 0, stdout: /has blocks [1-9]\d* to/ });
  await write(60);
  const lost = await readOne({ from: 'latest' });
  const afterBackup = await readCheckpoint();
  const blocks = new Client({ orderers, trust }).blocks();
  await blocks.next();
  const followed = (async () => {
    for await (const _ of blocks);
  })().catch((error) => error);

  await run('network', 'down');
  t.match(await run('restore', file, '--orderer', ...network.orderers.map(String)), { code: 0 });
  const { code, stderr } = await run('network', 'restart');
  if (code !== 0) throw new Error(`the network has not restarted: ${stderr}`);
  while (!gateway.log().includes('snapshot fetched from the chain')) await sleep(50);
  t.match(gateway.log(), /chain was restored/);
  t.notMatch(gateway.log(), /invalid block/);
  await t.rejects(client.get('/counter'), { code: 'session-expired' });
  const added = await startGateway(['--snapshots', join(folder, 'added')]);
  for (const each of [gateway, added])
    t.equal(textOf(await (await connectClient(t, [each])).get('/counter')), '100');
  t.match(await run('coordination', 'limits', '--snapshots', join(folder, 'limits')), { code: 0 });
  t.match(await followed, { name: 'AbandonedBlockError' });

  const checkLostPosition = async (): Promise<void> => {
    await t.rejects(readOne({ position: lost.position }), { name: 'AbandonedBlockError' });
    // An orderer that cannot yet rule out that it is behind reports the problem in the stream.
    const response = await fetch(`${orderers[0]}/v1/transactions/stream?after=${lost.position}`);
    t.match(await response.text(), 'history-replaced');
  };
  await checkLostPosition();
  const reader = new Client({ orderers, trust });
  const until = Number((await reader.header('latest')).number);
  const types = new Set<string>();
  for await (const { type } of reader.transactionStream({ position: kept.position, until }))
    types.add(type);
  t.ok(types.has('CONFIG'), 'a position that the backup has leads across the block of the restart');
  const { id } = await reader.submitData(Buffer.from('after the restore'));
  t.match(verifyProof(nodeCrypto, await reader.proof(id), await reader.policy()), { ok: true, id });
  t.match(
    await reader.verifySince(beforeBackup),
    { ok: true },
    'the backup has the start of the log',
  );
  t.match(await reader.verifySince(afterBackup), { isReplaced: true });
  const writer = await connectClient(t, [gateway]);
  while (Number((await reader.chain()).height) <= lost.block + 1) await writer.add('/counter');
  await checkLostPosition();
});
