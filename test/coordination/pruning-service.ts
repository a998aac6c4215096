/** A gateway on orderers in memory that keep few blocks, and what others get from those blocks. */
import type { Test } from 'tap';
import { checkTree } from '../../cli/backup/pruned-channel.ts';
import { ChainReader } from '../../coordination/chain/current-chain.ts';
import { fetchSnapshot } from '../../coordination/chain/fetch-snapshot.ts';
import type { OrdererConnection } from '../../coordination/chain/orderer-selector.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { PruningPoint, Store } from '../../ledger/store-interface.ts';
import { auditNextBlock, readGenesis } from '../../ledger/verify/audit.ts';
import { GatewayBlocks } from '../../orderer/pruning/gateway-blocks.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { MemoryChain } from './memory-chain.ts';
import { connectClient, startGateway } from './service.ts';

/** Each envelope has a block of its own, so the orderers keep this many blocks. */
export const keptBlocks = 64;
const settings = {
  pruning: 'allowed',
  window: 4,
  blockEnvelopesMax: 16,
  duplicateWindow: keptBlocks,
} as const;

export async function startWriter(
  t: Test,
  more: Partial<ChannelSettings> = {},
  snapshotFolder?: string,
) {
  const chain = new MemoryChain({ ...settings, ...more });
  // A snapshot then has a config block, whose certificate differs between the orderers.
  chain.reconfigure({ settings: { checkpointInterval: 1 } });
  const started = await startGateway(t, chain, { snapshotFolder });
  const client = await connectClient(t, [started], { sessionTimeoutMs: 60_000 });
  /** Afterwards the orderers prune all that they may. */
  const write = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) await client.add('/counter');
    chain.oldest = Math.max(0, chain.blocks.length - keptBlocks);
  };
  const stop = async (): Promise<void> => {
    await client.close();
    await started.gateway.close();
  };
  await client.create('/counter');
  return { ...started, client, write, stop };
}

/** What `verbatim backup` would say about the blocks that the orderers have. */
export function checkBackup(
  { blocks, oldest, credentials: { crypto, genesis } }: MemoryChain,
  gatewayFolder?: string,
) {
  const tree = checkTree({ name: 'main', genesis: '', oldest, height: blocks.length });
  let { head } = readGenesis(crypto, genesis);
  for (const block of blocks.slice(1)) {
    const audited = auditNextBlock(crypto, head, block);
    if (typeof audited === 'string') throw new Error(audited);
    if (head.height >= oldest) tree.add(audited);
    head = audited.head;
  }
  return tree.findGaps(gatewayFolder)[0];
}

/** The state with which a new gateway would begin. */
export async function fetchTree(
  t: Test,
  chain: MemoryChain,
  orderers: readonly OrdererConnection[] = [1, 2, 3, 4].map(() => chain.connect()),
  credentials = chain.credentials,
) {
  const remote = await new ChainReader({ credentials, orderers }).open();
  return fetchSnapshot(remote, { credentials, snapshotFolder: await makeTempFolder(t) }, 1);
}

/** Returns a function that deletes all that an orderer with `hardened` may for the limit of its disk. Each block begins a file. */
export function pruneHardened(chain: MemoryChain, settings: ChannelSettings): () => Promise<void> {
  let points: PruningPoint[] = [];
  const store = {
    pruningPoints: async () => points,
    get oldest() {
      return chain.oldest;
    },
    get height() {
      return chain.blocks.length;
    },
    blocks: async (from: number, count: number) => chain.blocks.slice(from, from + count),
  };
  const gatewayBlocks = new GatewayBlocks(store as unknown as Store);
  return async () => {
    const settled = store.height - 2 * settings.window;
    points = [];
    for (let [number, bytes] = [store.height - 1, 0]; number > chain.oldest; number--) {
      bytes += chain.blocks[number]!.length;
      points.unshift({ number, bytes });
    }
    const firstRemembered = Math.max(0, settled - settings.duplicateWindow);
    // One file at a time, as for a ledger that is just above its limit.
    for (const point of points.filter(({ number }) => number <= settled)) {
      const oldest =
        (await gatewayBlocks.selectOldest([point], firstRemembered, settings)) ??
        (await gatewayBlocks.selectForDiskLimit([point], settings));
      if (oldest === undefined) break;
      chain.oldest = point.number;
    }
  };
}
