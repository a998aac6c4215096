/**
 * Checks every stored block of an orderer: in its folder if the orderer is stopped, through its API
 * if it is running.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskFolder } from '../../base/io/disk.ts';
import { Client } from '../../client/client.ts';
import { ProblemError, request } from '../../client/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { openStore } from '../../ledger/store/disk-store.ts';
import { furtherChannelsIn, listChannels as listChannelFolders } from '../backup/location.ts';
import { asOwner } from '../machine/orderer-folder.ts';
import { listChannels } from '../network/channels.ts';
import { channelUrl } from '../network/home.ts';

export type ScrubResult = {
  readonly blocks: number;
  /** Number of blocks that are still damaged at the end. */
  readonly damaged: number;
};

/** Called for each damaged block. */
type OnMessage = (message: string) => void;

/** A channel of an orderer. `name` is undefined for its first one. */
export type ScrubbedChannel = {
  readonly name: string | undefined;
  readonly scrub: (onMessage: OnMessage) => Promise<ScrubResult>;
};

/** Blocks read in parallel. */
const concurrentReads = 16;
/** Maximum time for a running orderer to repair a block from the others. */
const repairTimeoutMs = 10_000;

export function channelsOfStopped(folder: string): ScrubbedChannel[] {
  const parent = furtherChannelsIn(folder);
  return [undefined, ...listChannelFolders(parent)].map((name) => ({
    name,
    scrub: (onMessage) => scrubStopped(name === undefined ? folder : join(parent, name), onMessage),
  }));
}

export async function channelsOfRunning(url: string): Promise<ScrubbedChannel[]> {
  const listed = await listChannels(url).catch((error) => {
    // Earlier versions have one channel, and no list.
    if (error instanceof ProblemError && error.problem.status === 404) return [];
    throw error;
  });
  const further = listed.filter((channel) => !channel.default).map(({ name }) => name);
  return [undefined, ...further].map((name) => ({
    name,
    scrub: (onMessage) => scrubRunning(channelUrl(url, name), onMessage),
  }));
}

async function scrubStopped(folder: string, onMessage: OnMessage): Promise<ScrubResult> {
  // Opening a store would create it.
  for (const path of [folder, join(folder, 'ledger')]) {
    if (!existsSync(path)) throw new Error(`${path} is missing`);
  }
  // It creates files, too, which the orderer must be able to open.
  return asOwner(folder, async () => {
    const home = diskFolder(folder);
    const store = await openStore({ home, crypto: nodeCrypto, onNote: onMessage });
    for (const note of store.notes) onMessage(note);
    const scrubbed = await store.scrub((number, damage) => {
      if (damage !== undefined) onMessage(`block ${number}: ${damage}`);
    });
    await store.close();
    return scrubbed;
  });
}

async function scrubRunning(url: string, onMessage: OnMessage): Promise<ScrubResult> {
  const chain = await new Client({ orderers: [url], firstRetryMs: 0 }).chain();
  const [oldest, height] = [Number(chain.oldest), Number(chain.height)];
  let damaged = 0;
  for (let first = oldest; first < height; first += concurrentReads) {
    const numbers = Array.from(
      { length: Math.min(concurrentReads, height - first) },
      (_, i) => first + i,
    );
    const results = await Promise.all(
      numbers.map((number) => readRepaired(url, number, onMessage)),
    );
    damaged += results.filter((isGood) => !isGood).length;
  }
  return { blocks: height - oldest, damaged };
}

/** Reads a block, and retries while it is damaged. Returns false if it is not repaired in time. */
async function readRepaired(url: string, number: number, onMessage: OnMessage): Promise<boolean> {
  const deadline = performance.now() + repairTimeoutMs;
  for (let attempts = 0; performance.now() < deadline; attempts++) {
    try {
      await request(`${url}/v1/blocks/${number}?transactions=none`, {});
      if (attempts > 0) onMessage(`block ${number} was repaired`);
      return true;
    } catch (error) {
      if (error instanceof ProblemError && error.code === 'pruned') return true;
      if (!(error instanceof ProblemError) || error.code !== 'damaged-block') throw error;
      if (attempts === 0) onMessage(error.message);
      await sleep(50);
    }
  }
  return false;
}
