/** What a REST orderer does to its channels unasked: it follows the list of a consortium, and deletes expired folders. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiDependencies } from '../../api-adapter/dependencies.ts';
import { describeError } from '../../observability/log-output.ts';
import { deleteExpired } from './kept-channels.ts';
import { type FirstChannel, followList, type ListOptions } from './listed-channels.ts';

type UpkeepOptions = Omit<ListOptions, 'signal'> & {
  /** Undefined while the first channel does not run, or is catching up. */
  readonly findFirst: () => ApiDependencies | undefined;
  /** The block of the trust anchor with which this orderer has joined. Earlier lists are outdated. */
  readonly anchorBlock: number;
};

const intervalsMs = { list: 250, retry: 5_000, expiry: 3_600_000 };

/** Returns the function that ends it. */
export function startUpkeep(options: UpkeepOptions): () => Promise<void> {
  const { further, findFirst, anchorBlock, log } = options;
  const stopping = new AbortController();
  const { signal } = stopping;
  const pause = (ms: number) => sleep(ms, undefined, { signal, ref: false }).catch(() => {});

  async function followLists(): Promise<void> {
    for (let followed = anchorBlock - 1; !signal.aborted; await pause(intervalsMs.list)) {
      const run = findFirst();
      if (run === undefined) continue;
      const { block, consortium } = run.epochs.channel.config;
      if (consortium === undefined || block <= followed || block >= run.store.height) continue;
      if (await followList(viewOf(run, block), { ...options, signal })) followed = block;
      else await pause(intervalsMs.retry);
    }
  }

  async function deleteFolders(): Promise<void> {
    for (; !signal.aborted; await pause(intervalsMs.expiry)) {
      try {
        for (const folder of await deleteExpired(further.parent, Date.now()))
          log({ level: 'info', message: 'removed channel deleted after a week', folder });
      } catch (error) {
        log({ level: 'warn', message: 'removed channel not deleted', why: describeError(error) });
      }
    }
  }

  const loops = Promise.all([followLists(), deleteFolders()]);
  return async () => {
    stopping.abort();
    await loops;
  };
}

function viewOf({ epochs, store }: ApiDependencies, block: number): FirstChannel {
  return {
    configs: epochs.configs.upTo(block),
    isRecovering: epochs.channel.consensus.recovering,
    async readBlock(number) {
      const found = await store.block(number);
      if (found.kind === 'block') return found.bytes;
      throw new Error(`block ${number} of the first channel is ${found.kind}`);
    },
  };
}
