/** The orderers as sources of a chain. One that does not serve what it reported is asked no more. */
import { askAll, askMedian } from '../../api/client/ask-all.ts';
import { isBlockNumber } from '../../api/client/block-stream.ts';
import { type Attempt, hedgedRequest, slowResponseMsMax } from '../../api/client/hedged-request.ts';
import { OrdererRanking } from '../../api/client/orderer-ranking.ts';
import { fetchSmallJson, ResponseError, reasonOf } from '../../api/client/request.ts';
import type { ChainJson } from '../../api/json-types.ts';

/** The blocks that an orderer claims to have. */
type Range = { readonly oldest: number; readonly height: number };

const silenceMs = 2_000;
const rangeTimeoutMs = 10_000;
const retryMs = 30_000;

export class OrdererBlocks {
  /** What the excluded orderers did, with their URLs. */
  readonly faults: string[] = [];
  readonly #ranking: OrdererRanking;
  readonly #ranges: Map<string, Range>;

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
    // A minority must not make the chain of the others look pruned.
    const isComplete = 2 * (this.#ranges.size - ahead.length) > this.#ranking.orderers.length;
    return next > number && isComplete ? undefined : next;
  }

  /** Asks the orderers that have the block. If all of them fail, it excludes them. */
  async request<T>(
    number: number,
    attempt: Attempt<T>,
  ): Promise<{ readonly orderer: string; readonly value: T } | undefined> {
    const holders = [...this.#ranges]
      .filter(([, { oldest, height }]) => oldest <= number && number < height)
      .map(([orderer]) => orderer);
    const reasons = new Map<string, string>();
    const ask = async (orderer: string, signal: AbortSignal, failedAttempts: number) => {
      if (!holders.includes(orderer)) throw new ResponseError(`the orderer lacks block ${number}`);
      try {
        return { orderer, value: await attempt(orderer, signal, failedAttempts) };
      } catch (error) {
        reasons.set(orderer, reasonOf(error));
        throw error;
      }
    };
    const mayAllLie = holders.length < this.#ranking.witnessCount;
    const deadline = mayAllLie ? AbortSignal.timeout(slowResponseMsMax) : undefined;
    try {
      return await hedgedRequest(this.#ranking, ask, retryMs, deadline);
    } catch (error) {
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

/** A height that no single orderer decides. */
export function fetchMedianHeight(urls: readonly string[]): Promise<number> {
  const attempt: Attempt<number> = async (url, signal) => (await fetchRange(url, signal)).height;
  return askMedian(new OrdererRanking(urls, silenceMs), attempt, 0);
}

async function fetchRange(orderer: string, signal: AbortSignal): Promise<Range> {
  const options = { signal, timeoutMs: rangeTimeoutMs };
  const { oldest = '0', height } = await fetchSmallJson<Partial<ChainJson>>(
    `${orderer}/chain`,
    options,
  );
  const range = { oldest: Number(oldest), height: Number(height) };
  if (isBlockNumber(oldest) && isBlockNumber(height) && range.oldest < range.height) return range;
  throw new ResponseError('the response has no valid height');
}
