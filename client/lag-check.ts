/** Detects an orderer that lags behind or is partitioned, by the heights of the others. */
import type { ChainJson } from '../api/json-types.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { type Fetch, fetchSmallJson } from './request.ts';
import { pause } from './retry-pause.ts';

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
  const others = ranking.orderers.filter((other) => other !== orderer);
  while (others.length > 0) {
    const [other] = others.splice(Math.floor(Math.random() * others.length), 1);
    const options = { fetch, timeoutMs: ranking.defaultSilenceMs, signal };
    try {
      if (!hasBlock(await fetchSmallJson<ChainJson>(`${other}/chain`, options), block))
        return false;
      await pause(ranking.shortSilenceMs, signal);
      return true;
    } catch {
      if (signal.aborted) return false;
    }
  }
  return false;
}

function hasBlock({ height, time }: ChainJson, block: number | Date | 'oldest'): boolean {
  if (block instanceof Date) return Date.parse(time ?? '') >= block.getTime();
  return Number(height) > (block === 'oldest' ? 0 : block);
}
