/** Ten times the limit of the disk is written, in huge and in tiny transactions. */
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { diskFolder } from '../../base/io/disk.ts';
import { createBenchNetwork } from '../../bench/rest/network.ts';
import { joinChannel } from '../../cli/network/channels.ts';
import { fetchChain, fetchCluster, fetchHealth } from '../../cli/network/health.ts';
import { apiUrl, genesisFile, ordererHome } from '../../cli/network/home.ts';
import { readSettingsFile, settingsFile } from '../../cli/network/orderer-settings.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { oneOfMany } from '../../orderer/host/channels/open-storage.ts';
import { DiskLimit } from '../../orderer/host/rest/disk-limit.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { Pruner } from '../../orderer/pruning/pruner.ts';
import { until } from '../deployment/tools.ts';
import { verbatim } from '../support/command-line.ts';
import { makeFurtherGenesis } from '../support/further-channels.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { namedEnvelope, nextBlock } from '../support/unsigned-chain.ts';

/** Of all files in the folder. */
function sizeOf(folder: string): number {
  return readdirSync(folder, { withFileTypes: true }).reduce((sum, entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return sum + sizeOf(path);
    return sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0);
  }, 0);
}

/** Each transaction is decided before the next one is sent, so each has a block of its own. */
async function write(base: string, bytes: number): Promise<void> {
  const body = 'x'.repeat(600_000);
  for (let left = bytes; left > 0; ) {
    const response = await fetch(`${base}/v1/transactions?wait=decided`, { method: 'POST', body });
    const text = await response.text();
    if (response.ok) left -= body.length;
    else if (response.status === 503) await sleep(20);
    else throw new Error(text);
  }
}

t.test('disk limit: an orderer holds it for huge transactions, or says why not', async (t) => {
  const limitBytes = 60e6;
  const own = await createBenchNetwork({ orderers: 1, writers: 'anyone', durability: 'sync' });
  t.teardown(() => own.close());
  const { network } = own;
  const [home, url] = [ordererHome(network.home, 1), apiUrl(network, 1)];
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: network.home });
  const ledger = { keepGigabytes: limitBytes / 1e9 };
  const file = settingsFile(home);
  writeFileSync(file, JSON.stringify({ ...readSettingsFile(file), ledger }));
  // The first channel stays idle, and would keep the first file of its journal, which has 64 MiB.
  const folder = diskFolder(home).folder('journal');
  rmSync(folder.path, { recursive: true });
  const genesis = readGenesis(crypto, readFileSync(genesisFile(network.home))).hash;
  await createJournal({ folder, orderer: 1, genesis, ...oneOfMany });
  await own.start();

  const second = `${url}/channels/second`;
  const untilReady = () => until(async () => (await fetchHealth(second))?.status === 'pass');
  const windows = { window: 8, checkpointInterval: 4, depth: 4, duplicateWindow: 4 };
  const sizes = { blockEnvelopesMax: 4, batchEnvelopesMax: 4 };
  const settings = { ...windows, ...sizes, pruning: 'allowed', writers: 'anyone' } as const;
  await joinChannel(url, 1, makeFurtherGenesis(network.home, 'second', settings));
  await untilReady();
  for (let round = 0; round < 10; round++) {
    await write(second, limitBytes);
    await until(() => sizeOf(home) <= limitBytes);
    t.pass(`${sizeOf(home)} bytes after round ${round}`);
  }
  await supervise(network).stop([1]);
  await own.start();
  await untilReady();
  await write(second, 1);
  t.ok(Number((await fetchChain(second)).oldest) > 900);

  // The first channel has the default windows.
  t.match(await run('network', 'settings', 'pruning=allowed'), { code: 0 });
  await write(url, 0.6 * limitBytes);
  const warning = async () => (await fetchCluster(url)).warnings?.[0]?.detail ?? '';
  await until(async () => (await warning()).includes('512 blocks'));
  t.match(await run('status'), { stdout: /allows 60 MB.* main .*512 blocks.*setting window/ });
  const metrics = await (await fetch(`http://127.0.0.1:${network.basePort + 100}/metrics`)).text();
  t.match(metrics, 'verbatim_disk_limit_unmet{cause="blocks-needed"} 1');
  t.match(await fetchChain(url), { oldest: '0' });
});

t.test('disk limit: it holds for blocks that are smaller than their records', async (t) => {
  const limitBytes = 8e6;
  const folder = await makeTempFolder(t);
  const home = diskFolder(folder);
  await createStore(home);
  const store = await openStore({ home, crypto, segmentBytesMin: 1 << 18 });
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
    limitBytes,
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
