/**
 * Copies the blocks up to a trusted one from other orderers, before a channel is opened. They are
 * proven by their hashes (`chain-hashes.ts`), and their signatures are verified as well, since peers
 * will ask for them.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { Scheduler, type Turn } from '../../client/light/scheduler.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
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

/**
 * Returns a function that calls `action` with one source after another until it succeeds. That resolves to undefined if
 * the channel is closed meanwhile.
 */
export function createSourceTurns({ sources, log, signal }: CopyContext) {
  const scheduler = new Scheduler<ChainSource>(systemRuntime);
  const reported = new Map<string, string>();
  return async <Result>(action: (source: ChainSource) => Promise<Result>) => {
    let running: Promise<Result> | undefined;
    const attempt = ({ source }: Turn<ChainSource>) => {
      running = action(source).catch((error: Error) => {
        const [address, why] = [source.name, error.message];
        if (reported.get(address) !== why && !signal.aborted)
          log({ level: 'warn', message: 'no blocks from an orderer', address, why });
        reported.set(address, why);
        throw error;
      });
      return running;
    };
    const assess = (_: unknown, count: number) => ({
      pauseMs: Math.min(retryMs.longest, retryMs.first * 2 ** (count - 1)),
      isFault: true,
    });
    const limits = { isBulk: true, isExclusive: true, retryMs: () => Infinity, assess, signal };
    const round = await scheduler.ask({ sources, attempt, ...limits }).catch(() => undefined);
    // An action may still write to a file that its caller is about to close.
    await running?.catch(() => {});
    return round?.answers.values().next().value;
  };
}

export type TrySources = ReturnType<typeof createSourceTurns>;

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
