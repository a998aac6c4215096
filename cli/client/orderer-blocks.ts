/** The orderers as sources of a chain. One that does not serve the blocks that it has reported is excluded. */

import type { ChainJson } from '../../api/json-types.ts';
import { isBlockNumber } from '../../client/arguments.ts';
import { askAll, askMedian } from '../../client/ask-all.ts';
import { type Attempt, hedgedRequest, slowResponseMsMax } from '../../client/hedged-request.ts';
import { OrdererRanking } from '../../client/orderer-ranking.ts';
import { fetchSmallJson, isRejection, ResponseError, reasonOf } from '../../client/request.ts';

/** The blocks that an orderer claims to have. */
type Range = { readonly oldest: number; readonly height: number };

const silenceMs = 2_000;
const rangeTimeoutMs = 10_000;
const retryMs = 30_000;
/** How often an orderer may change its range. A faulty one could do so without end. */
const changesMax = 10;

const hasBlock = ({ oldest, height }: Range, number: number): boolean =>
  oldest <= number && number < height;

export class OrdererBlocks {
  /** What the excluded orderers did, with their URLs. */
  readonly faults: string[] = [];
  readonly #ranking: OrdererRanking;
  readonly #ranges: Map<string, Range>;
  readonly #changeCounts = new Map<string, number>();

  constructor(ranking: OrdererRanking, ranges: Map<string, Range>) {
    this.#ranking = ranking;
    this.#ranges = ranges;
  }

  static async open(urls: readonly string[]): Promise<OrdererBlocks> {
    const ranking = new OrdererRanking(urls, silenceMs);
    const ranges = await askAll(ranking, fetchRange, { retryMs: 0, othersMs: rangeTimeoutMs });
    for (const url of urls) {
      if (!ranges.has(url)) console.error(`${url} reported no height, and may have newer blocks.`);
    }
    return new OrdererBlocks(ranking, ranges);
  }

  /** The first block from `number` on that an orderer has. Undefined at the end of the chain. */
  findNext(number: number): number | undefined {
    const ahead = [...this.#ranges.values()].filter(({ height }) => height > number);
    if (ahead.length === 0) return undefined;
    const next = Math.max(number, Math.min(...ahead.map(({ oldest }) => oldest)));
    // A minority of those that respond must not make the chain of the others look pruned.
    const isComplete = 2 * ahead.length < this.#ranges.size;
    return next > number && isComplete ? undefined : next;
  }

  /** The newest block that is claimed, if all orderers that claim to have reached `number` may lie. */
  findDoubtfulTip(number: number): number | undefined {
    const tips = [...this.#ranges.values()]
      .map(({ height }) => height - 1)
      .filter((tip) => tip >= number);
    return tips.length > 0 && tips.length < this.#ranking.witnessCount
      ? Math.max(...tips)
      : undefined;
  }

  /** Reads the ranges again. True if an orderer has received or pruned the block meanwhile. */
  async refresh(number: number): Promise<boolean> {
    const changes = [...this.#ranges].map(async ([orderer, before]) => {
      const count = this.#changeCounts.get(orderer) ?? 0;
      if (count >= changesMax || before.oldest > number) return false;
      const range = await fetchRange(orderer).catch(() => before);
      if (hasBlock(range, number) === hasBlock(before, number)) return false;
      this.#ranges.set(orderer, range);
      this.#changeCounts.set(orderer, count + 1);
      return true;
    });
    return (await Promise.all(changes)).includes(true);
  }

  /** Asks the orderers that have the block. If all fail, and not by pruning, it excludes them. */
  async request<T>(
    number: number,
    attempt: Attempt<T>,
  ): Promise<{ readonly orderer: string; readonly value: T } | undefined> {
    const holders = [...this.#ranges]
      .filter(([, range]) => hasBlock(range, number))
      .map(([orderer]) => orderer);
    const reasons = new Map<string, string>();
    let isPruned = false;
    const ask = async (orderer: string, signal: AbortSignal, failedAttempts: number) => {
      if (!holders.includes(orderer)) throw new ResponseError(`the orderer lacks block ${number}`);
      try {
        return { orderer, value: await attempt(orderer, signal, failedAttempts) };
      } catch (error) {
        isPruned ||= isRejection(error) && error.problem.status === 410;
        reasons.set(orderer, reasonOf(error));
        throw error;
      }
    };
    const mayAllLie = holders.length < this.#ranking.witnessCount;
    const deadline = mayAllLie ? AbortSignal.timeout(slowResponseMsMax) : undefined;
    try {
      return await hedgedRequest(this.#ranking, ask, retryMs, deadline);
    } catch (error) {
      if (isPruned && (await this.refresh(number))) return undefined;
      if (!mayAllLie && this.faults.length === 0) throw error;
      for (const orderer of holders) {
        this.exclude(
          orderer,
          `block ${number} was not served: ${reasons.get(orderer) ?? 'no response'}`,
        );
      }
      return undefined;
    }
  }

  exclude(orderer: string, why: string): void {
    this.#ranges.delete(orderer);
    this.faults.push(`${orderer}: ${why}`);
  }
}

/** The height of the chain, chosen so that a single faulty orderer cannot determine it. */
export function fetchMedianHeight(urls: readonly string[]): Promise<number> {
  const attempt: Attempt<number> = async (url, signal) => (await fetchRange(url, signal)).height;
  return askMedian(new OrdererRanking(urls, silenceMs), attempt, 0);
}

async function fetchRange(orderer: string, signal?: AbortSignal): Promise<Range> {
  const options = { signal, timeoutMs: rangeTimeoutMs };
  const { oldest = '0', height } = await fetchSmallJson<Partial<ChainJson>>(
    `${orderer}/chain`,
    options,
  );
  const range = { oldest: Number(oldest), height: Number(height) };
  if (isBlockNumber(oldest) && isBlockNumber(height) && range.oldest < range.height) return range;
  throw new ResponseError('the response has no valid height');
}
