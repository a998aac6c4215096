/** Detects an orderer that lags behind or is partitioned, by the heights of the others. */
import type { ChainJson } from '../json-types.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { type Fetch, fetchBody, parseJson } from './request.ts';
import { pause } from './retry-pause.ts';

const chainBytesMax = 1 << 12;

/**
 * True if another orderer has the block, and still is the only one after a moment. The first other
 * one that responds decides. False if the signal aborts.
 */
export async function isBlockElsewhere(
  ranking: OrdererRanking,
  fetch: Fetch,
  orderer: string,
  number: number,
  signal: AbortSignal,
): Promise<boolean> {
  const others = ranking.orderers.filter((other) => other !== orderer);
  while (others.length > 0) {
    const [other] = others.splice(Math.floor(Math.random() * others.length), 1);
    const options = { fetch, bytesMax: chainBytesMax, timeoutMs: ranking.defaultSilenceMs, signal };
    try {
      const { body } = await fetchBody(`${other}/chain`, options);
      if (Number(parseJson<ChainJson>(body).height) <= number) return false;
      await pause(ranking.shortSilenceMs, signal);
      return true;
    } catch {
      if (signal.aborted) return false;
    }
  }
  return false;
}
