/** Several times the limit of the disk is written, in huge and in tiny transactions. */

import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { diskFolder } from '../../../base/io/disk.ts';
import { fetchChain, fetchCluster } from '../../../cli/network/health.ts';
import { apiUrl, ordererHome } from '../../../cli/network/home.ts';
import { readSettingsFile, settingsFile } from '../../../cli/network/orderer-settings.ts';
import { supervise } from '../../../cli/network/orderers.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { createStore, openStore } from '../../../ledger/store/disk-store.ts';
import { whenDurable } from '../../../ledger/store/when-durable.ts';
import { readGenesis } from '../../../ledger/verify/audit.ts';
import { ConfigHistory } from '../../../orderer/epoch/config-history.ts';
import { DiskLimit } from '../../../orderer/host/rest/disk-limit.ts';
import { Pruner } from '../../../orderer/pruning/pruner.ts';
import { verbatim } from '../../networks/command-line.ts';
import { startNetwork, startOrderers } from '../../networks/network.ts';
import { sizeOf } from '../../support/folder-size.ts';
import { SignedChain } from '../../support/signed-chain.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { namedEnvelope, nextBlock } from '../../support/unsigned-chain.ts';
import { until } from '../../support/until.ts';

/** Each transaction is decided before the next one is sent, so each has a block of its own. */
async function write(base: string, bytes: number): Promise<void> {
  const body = 'x'.repeat(500_000);
  for (let left = bytes; left > 0;) {
    const response = await fetch(`${base}/v1/transactions?wait=decided`, { method: 'POST', body });
    const text = await response.text();
    if (response.ok) left -= body.length;
    else if (response.status === 503) await sleep(20);
    else throw new Error(text);
  }
}

t.test('disk limit: one command frees the space at once, and it stays free', async (t) => {
  const limitBytes = 80e6;
  const network = await startNetwork(t, { orderers: 1, writers: 'anyone' });
  const [home, url] = [ordererHome(network.home, 1), apiUrl(network, 1)];
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: network.home });
  t.match(await run('network', 'settings', 'pruning=allowed'), { code: 0, stderr: /for good/ });
  await write(url, 1.5 * limitBytes);
  const file = settingsFile(home);
  const ledger = { keepGigabytes: limitBytes / 1e9 };
  writeFileSync(file, JSON.stringify({ ...readSettingsFile(file), ledger }));
  const warning = async () => (await fetchCluster(url)).warnings?.[0]?.detail ?? '';
  await until(async () => (await warning()).includes('512 blocks'));
  t.match(await run('status'), { stdout: /allows 80 MB.* main .*`verbatim network limit 0.08`/ });
  const metrics = await (await fetch(`http://127.0.0.1:${network.basePort + 100}/metrics`)).text();
  t.match(metrics, 'verbatim_disk_limit_unmet{cause="blocks-needed"} 1');

  t.match(await run('network', 'limit', '0.08'), { code: 0, stdout: /at most 0.08 GB/ });
  await until(async () => sizeOf(home) <= limitBytes && (await warning()) === '');
  const { height } = await fetchChain(url);
  t.match(await run('network', 'limit', '0.07'), { code: 0 });
  t.match(readSettingsFile(file), { ledger: { keepGigabytes: 0.07 } });
  for (let round = 0; round < 2; round++) {
    await write(url, 70e6);
    await until(() => sizeOf(home) <= 70e6);
    t.pass(`${sizeOf(home)} bytes after round ${round}`);
  }
  await supervise(network).stop([1]);
  await startOrderers(network);
  await write(url, 1);
  t.ok(Number((await fetchChain(url)).oldest) > Number(height) + 100);
});

t.test('disk limit: it holds for blocks that are smaller than their records', async (t) => {
  const limitBytes = 10e6;
  const folder = await makeTempFolder(t);
  const home = diskFolder(folder);
  await createStore(home);
  const store = await openStore({ home, crypto, segmentBytes: 1 << 18 });
  t.teardown(() => store.close());
  const { config, newBlock } = readGenesis(crypto, new SignedChain(1).blocks[0]!);
  const settings = { ...config.settings, duplicateWindow: 1_000, pruning: 'allowed' } as const;
  const configs = new ConfigHistory({ ...config, settings });
  const pruner = new Pruner({
    summaries: {} as never,
    crypto,
    store,
    configs,
    clock: Date.now,
    log() {},
  });
  const limit = new DiskLimit({
    limitBytes: () => limitBytes,
    channels: () => [{ name: 'main', folder, pruneOldest: (bytes) => pruner.pruneOldest(bytes) }],
    readFreeBytes: () => undefined,
    log() {},
  });
  let block = newBlock;
  store.append(block);
  const appendSome = async (): Promise<void> => {
    for (let count = 0; count < 960; count++) {
      block = nextBlock(block, [namedEnvelope(`${block.number}`, 300)]);
      store.append(block);
    }
    await whenDurable(store, store.height);
  };
  await appendSome();
  const rounds = (10 * limitBytes) / sizeOf(folder);
  let [bytesMax, blocksMin] = [0, Number.POSITIVE_INFINITY];
  for (let round = 0; round < rounds; round++) {
    await appendSome();
    while (await limit.enforce());
    bytesMax = Math.max(bytesMax, sizeOf(folder));
    if (store.oldest > 0) blocksMin = Math.min(blocksMin, store.height - store.oldest);
  }
  t.ok(bytesMax <= limitBytes, `at most ${bytesMax} bytes`);
  t.ok(blocksMin > 2_000, `at least ${blocksMin} of ${store.height} blocks`);
});
