/** Requests for which the response of one orderer is not enough, because it cannot be verified. */

import { anySignal } from '../base/signals.ts';
import { sleep } from '../base/waits.ts';
import { type Attempt, hedgedRequest } from './hedged-request.ts';
import { witnessedNumber } from './light/witnesses.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { groupProblems, isRejection, ResponseError, totalFailure } from './request.ts';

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

/**
 * The median of 2b+1 responses, which lies between those of two correct orderers. Of fewer responses, only one of
 * these bounds can be had: a `low` result is at most that of a correct orderer, and a `high` one at least. Without
 * a `bias`, the preferred one of two orderers counts.
 */
export async function askMedian(
  ranking: OrdererRanking,
  attempt: Attempt<number>,
  { retryMs, signal }: Pick<Limits, 'retryMs' | 'signal'>,
  bias: Bias | undefined,
): Promise<number> {
  const { witnessCount, defaultSilenceMs } = ranking;
  const limits = { retryMs, othersMs: defaultSilenceMs, count: 2 * witnessCount - 1, signal };
  const numbers = [...(await askAll(ranking, attempt, limits)).values()];
  if (bias === 'low') return witnessedNumber(numbers, witnessCount - 1);
  if (bias === 'high') return witnessedNumber(numbers, Math.max(0, numbers.length - witnessCount));
  return numbers.length < 3
    ? numbers[0]!
    : witnessedNumber(numbers, Math.floor(numbers.length / 2));
}

export type Bias = 'low' | 'high';

/**
 * Yields the items of a list on which `witnessCount` orderers agree, one by one, because their pages may end at
 * different items. So a faulty one can neither add, change nor omit one.
 */
export async function* agreeOnItems<Item>(
  lists: readonly AsyncIterator<Item, void>[],
  witnessCount: number,
): AsyncGenerator<Item, void, void> {
  /** `position`: of the item that it has shown or is reading. */
  type Reader = {
    readonly list: AsyncIterator<Item, void>;
    position: number;
    text: string | undefined;
  };
  const readers = new Set<Reader>(lists.map((list) => ({ list, position: -1, text: '' })));
  const errors: unknown[] = [];
  let wake = (): void => {};
  const advance = async (reader: Reader): Promise<void> => {
    Object.assign(reader, { position: reader.position + 1, text: undefined });
    try {
      reader.text = JSON.stringify(await reader.list.next());
    } catch (error) {
      readers.delete(reader);
      errors.push(...(error instanceof AggregateError ? error.errors : [error]));
    }
    wake();
  };
  for (let position = 0; ; ) {
    for (const each of readers)
      if (each.position < position && each.text !== undefined) void advance(each);
    const texts = [...readers].map(({ text }) => text);
    const agreed = texts.find(
      (text) => text && texts.filter((other) => other === text).length >= witnessCount,
    );
    if (agreed !== undefined) {
      const { done, value } = JSON.parse(agreed);
      if (done) return;
      position++;
      yield value;
    } else if (texts.includes(undefined)) await new Promise<void>((resolve) => (wake = resolve));
    else {
      const [same = []] = groupProblems(errors.filter(isRejection));
      const why = new ResponseError(
        `fewer than ${witnessCount} orderers list the same transactions`,
      );
      throw same.length >= witnessCount
        ? same[0]
        : totalFailure('the list is not confirmed', [why, ...errors]);
    }
  }
}
