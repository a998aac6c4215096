/** Requests for which the response of one orderer is not enough, because it cannot be verified. */

import { anySignal } from '../base/signals.ts';
import { sleep } from '../base/waits.ts';
import { type Attempt, hedgedRequest } from './hedged-request.ts';
import type { OrdererRanking } from './orderer-ranking.ts';

type Limits = {
  readonly retryMs: number;
  /** Time that the other orderers have after the first response. */
  readonly othersMs: number;
  /** The number of responses that is enough. Default: all. */
  readonly count?: number;
  readonly signal?: AbortSignal | undefined;
};

/** Returns the valid responses by orderer. Throws like `hedgedRequest` if there is none. */
export async function askAll<T>(
  ranking: OrdererRanking,
  attempt: Attempt<T>,
  { retryMs, othersMs, count = Infinity, signal }: Limits,
): Promise<Map<string, T>> {
  const named: Attempt<[string, T]> = async (orderer, ...rest) => [
    orderer,
    await attempt(orderer, ...rest),
  ];
  const responses = new Map([await hedgedRequest(ranking, named, retryMs, signal)]);
  const finished = new AbortController();
  const signals = anySignal(signal, finished.signal);
  const others = ranking.orderers
    .filter((orderer) => !responses.has(orderer))
    .map(async (orderer) => {
      const response = await attempt(orderer, signals, 0);
      if (!signals.aborted) responses.set(orderer, response);
      if (responses.size >= count) finished.abort();
    });
  await Promise.race([Promise.allSettled(others), sleep(othersMs, signals)]);
  finished.abort();
  signal?.throwIfAborted();
  return responses;
}

/** The median of several responses. Of fewer than three, that of the preferred orderer counts. */
export async function askMedian(
  ranking: OrdererRanking,
  attempt: Attempt<number>,
  retryMs: number,
  signal?: AbortSignal,
): Promise<number> {
  const { witnessCount, defaultSilenceMs } = ranking;
  const limits = { retryMs, othersMs: defaultSilenceMs, count: 2 * witnessCount - 1, signal };
  const numbers = [...(await askAll(ranking, attempt, limits)).values()];
  if (numbers.length < 3) return numbers[0] as number;
  return numbers.sort((a, b) => b - a)[Math.floor(numbers.length / 2)] as number;
}
