/**
 * Copies the blocks up to a trusted one from other orderers, before a channel is opened. They are
 * proven by their hashes (`chain-hashes.ts`), and their signatures are verified as well, since peers
 * will ask for them.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { VerifiedBlocks } from '../../ledger/verify/verify-blocks.ts';
import { type BlockSource, Download } from '../../orderer/catch-up/download.ts';
import type { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { BlockVerifier } from '../../orderer/verification/block-verifier-pool.ts';
import { appendRun } from '../../orderer/verification/received-blocks.ts';
import type { HeaderSource } from './chain-hashes.ts';

/** Another orderer, also one of Fabric. */
export type ChainSource = BlockSource & HeaderSource & { readonly name: string };

export type CopyContext = {
  readonly sources: readonly ChainSource[];
  readonly log: Log;
  /** Aborted when the channel is closed. */
  readonly signal: AbortSignal;
};

const retryMs = { first: 500, longest: 15_000 };
/** Pieces of the download are late after 20 ticks. */
const tickMs = 50;
/** Fabric's limit of a message. */
export const blockBytesMax = 95 << 20;
/** A source that is slow or silent is asked again only when every other one has worked for as long, or fails. */
const spentMs = new WeakMap<ChainSource, number>();
const timeOf = (source: ChainSource): number => spentMs.get(source) ?? 0;

/**
 * Calls `action` with one source after another until it succeeds. Returns undefined if the channel is
 * closed meanwhile.
 */
export async function trySources<Result>(
  { sources, log, signal }: CopyContext,
  action: (source: ChainSource) => Promise<Result>,
): Promise<Result | undefined> {
  const reported = new Map<string, string>();
  let pauseMs = retryMs.first;
  while (!signal.aborted) {
    for (const source of sources.toSorted((a, b) => timeOf(a) - timeOf(b))) {
      if (signal.aborted) return undefined;
      const startMs = performance.now();
      try {
        return await action(source);
      } catch (error) {
        const why = (error as Error).message;
        const isNew = reported.get(source.name) !== why;
        reported.set(source.name, why);
        if (isNew && !signal.aborted)
          log({ level: 'warn', message: 'no blocks from an orderer', address: source.name, why });
      } finally {
        spentMs.set(source, timeOf(source) + performance.now() - startMs);
      }
    }
    await sleep(pauseMs, undefined, { signal }).catch(() => {});
    pauseMs = Math.min(2 * pauseMs, retryMs.longest);
  }
  return undefined;
}

/**
 * Resolves when the ledger has this height on disk, or when the channel is closed. `select` returns a run
 * if it belongs to the joined chain, and otherwise one without blocks.
 */
export async function downloadBlocks(
  { sources, log, signal }: CopyContext,
  height: number,
  select: (run: VerifiedBlocks) => Promise<VerifiedBlocks>,
  store: Store,
  configs: ConfigHistory,
  verifier: BlockVerifier,
): Promise<void> {
  /** The same object for each config: the verifier keeps the keys of the last one. */
  let config: ChannelConfig | undefined;
  const download = new Download<ChainSource>({
    store,
    blockBytesMax: () => blockBytesMax,
    async verify(from, blocks) {
      const inForce = configs.at(from);
      if (config?.block !== inForce.block) config = { ...inForce, acceptsRaftBlocks: true };
      return select(await verifier.verify(config, from, blocks));
    },
    append: (run) => appendRun(run, { crypto, configs }, store, (block) => store.append(block)),
    onInvalidBlocks: ({ name }, why) =>
      log({ level: 'warn', message: 'invalid blocks from an orderer', address: name, why }),
  });
  while (store.durableHeight < height && !signal.aborted) {
    // A source that lacked blocks before may have them now.
    for (const source of sources) download.updateHeight(source, height);
    download.tick();
    await sleep(tickMs);
  }
  download.close();
}
