/** Detects an orderer that lags behind, is partitioned or drips its blocks, by the heights of the others. */
import type { ChainJson } from '../api/formats/json-types.ts';
import { sleep } from '../base/waits.ts';
import { isBlockNumber } from './arguments.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { type Fetch, fetchSmallJson } from './request.ts';

/**
 * True if another orderer has the block, and still is the only one after a moment. The first other
 * one that responds decides. False if the signal aborts.
 */
export async function isBlockElsewhere(
  ranking: OrdererRanking,
  fetch: Fetch,
  orderer: string,
  block: number | Date | 'oldest',
  signal: AbortSignal,
): Promise<boolean> {
  const chain = await askAnother(ranking, fetch, orderer, signal);
  if (chain === undefined || !hasBlock(chain, block)) return false;
  await sleep(ranking.shortSilenceMs, signal);
  return !signal.aborted;
}

/**
 * Notices an orderer that sends each block of a stream just before the timeout. Call the result after each block, with
 * the time that the client has waited for it. Whenever these times add up to twice the time of silence, another
 * orderer is asked for its height. The result is true if the stream has not reached that height by the next time.
 */
export function watchPace(ranking: OrdererRanking, fetch: Fetch, orderer: string) {
  let [waitedMs, offeredHeight] = [0, 0];
  return (height: number, waitMs: number): boolean => {
    waitedMs += waitMs;
    if (waitedMs < 2 * ranking.defaultSilenceMs) return false;
    if (height < offeredHeight) return true;
    waitedMs = 0;
    void askAnother(ranking, fetch, orderer).then((chain) => {
      offeredHeight = Number(chain?.height ?? 0);
    });
    return false;
  };
}

async function askAnother(
  ranking: OrdererRanking,
  fetch: Fetch,
  orderer: string,
  signal?: AbortSignal,
): Promise<ChainJson | undefined> {
  const others = ranking.orderers.filter((other) => other !== orderer);
  while (others.length > 0 && !signal?.aborted) {
    const [other] = others.splice(Math.floor(Math.random() * others.length), 1);
    const options = { fetch, timeoutMs: ranking.defaultSilenceMs, signal };
    const chain = await fetchSmallJson<ChainJson>(`${other}/chain`, options).catch(() => undefined);
    if (isBlockNumber(chain?.height) && typeof (chain?.time ?? '') === 'string') return chain;
  }
  return undefined;
}

function hasBlock({ height, time }: ChainJson, block: number | Date | 'oldest'): boolean {
  if (block instanceof Date) return Date.parse(time ?? '') >= block.getTime();
  return Number(height) > (block === 'oldest' ? 0 : block);
}
