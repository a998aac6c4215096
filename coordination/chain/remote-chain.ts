/**
 * Reads verified blocks from any point of the orderers' current chain, although the earlier ones are pruned.
 * A Byzantine orderer can choose neither the chain nor its configs. Slow answers gain it little: it is asked
 * again only when each correct orderer has taken as much time, or has failed.
 */

import { setMaxListeners } from 'node:events';
import { withTimeout } from '../../base/signals.ts';
import { parseRawDataBlock } from '../../ledger/block.ts';
import { empty } from '../../ledger/protobuf.ts';
import {
  auditBlocks,
  auditNextBlock,
  type ChainHead,
  readGenesis,
} from '../../ledger/verify/audit.ts';
import { type BlockContent, readBlockContent } from '../state/apply.ts';
import {
  type ChainOutline,
  fetchOutline,
  findWitnessedChain,
  isForkingBlock,
  numberOf,
  type OrdererOutline,
} from './chain-outline.ts';
import { describeError } from './log.ts';
import { isPruned, type OrdererConnection } from './orderer-selector.ts';
import type { Credentials } from './snapshot-file.ts';

export type RemoteChainOptions = {
  readonly credentials: Credentials;
  readonly orderers: readonly OrdererConnection[];
  /** How many of these orderers may be Byzantine. */
  readonly liarsMax: number;
  readonly signal: AbortSignal;
};

/** `head`: after this block. */
export type RemoteBlock = {
  readonly bytes: Uint8Array;
  readonly content: BlockContent;
  readonly head: ChainHead;
};

const rangeTimeoutMs = 30_000;
const rangeBlocksMax = 1_000;
/** When enough orderers agree on a chain, the others have this long to show that it goes on. */
const lateOutlineMs = 2_000;

export class RemoteChain {
  readonly outline: ChainOutline;
  /** Where the orderers claim that their blocks begin, ascending, without the claims that liars may have raised. */
  readonly oldestBlocks: readonly number[];
  readonly #options: RemoteChainOptions;
  /** The orderers that have shown their chain, with the time that each has taken since. The next request goes to the one with the least. */
  readonly #spentMs: Map<OrdererConnection, number>;

  private constructor(
    options: RemoteChainOptions,
    outline: ChainOutline,
    answers: ReadonlyMap<OrdererConnection, OrdererOutline>,
  ) {
    const { liarsMax } = options;
    this.#options = options;
    this.outline = outline;
    this.oldestBlocks = Array.from(answers.values(), ({ oldest }) => oldest)
      .sort((a, b) => a - b)
      .slice(0, answers.size - liarsMax);
    this.#spentMs = new Map(Array.from(answers.keys(), (orderer) => [orderer, 0]));
  }

  /** Asks all orderers at once. Rejects unless more than `liarsMax` of them have the same chain. */
  static async open(options: RemoteChainOptions): Promise<RemoteChain> {
    const { credentials, orderers, liarsMax, signal } = options;
    signal.throwIfAborted();
    const answers = new Map<OrdererConnection, OrdererOutline>();
    const findChain = () => findWitnessedChain(credentials.crypto, [...answers.values()], liarsMax);
    const asking = new AbortController();
    setMaxListeners(0, asking.signal);
    const stopAsking = (): void => asking.abort();
    signal.addEventListener('abort', stopAsking);
    let timer: NodeJS.Timeout | undefined;
    let failure = 'their chains differ';
    await Promise.all(
      orderers.map(async (orderer) => {
        try {
          answers.set(orderer, await fetchOutline(orderer, credentials, asking.signal));
          if (findChain() !== undefined) timer ??= setTimeout(stopAsking, lateOutlineMs);
        } catch (error) {
          failure = `${orderer.url}: ${describeError(error)}`;
        }
      }),
    );
    clearTimeout(timer);
    signal.removeEventListener('abort', stopAsking);
    const outline = findChain();
    if (outline === undefined)
      throw new Error(`fewer than ${liarsMax + 1} orderers show the same chain: ${failure}`);
    return new RemoteChain(options, outline, answers);
  }

  /**
   * Yields the blocks from this one to the end of the outline. Throws if no orderer sends one of them. The
   * error satisfies `isPruned` if a correct orderer has pruned it.
   */
  async *blocks(from: number): AsyncGenerator<RemoteBlock> {
    const { liarsMax } = this.#options;
    const spentMs = (orderer: OrdererConnection): number => this.#spentMs.get(orderer)!;
    const errors = new Map<OrdererConnection, unknown>();
    let head = this.#headBefore(from);
    while (head.height < this.outline.head.height) {
      const [orderer] = [...this.#spentMs.keys()]
        .filter((each) => !errors.has(each))
        .sort((a, b) => spentMs(a) - spentMs(b));
      if (orderer === undefined) throw explainFailures(head.height, errors, liarsMax);
      try {
        for (const bytes of await this.#fetchRange(orderer, head.height)) {
          const block = this.#verify(head, bytes, head.height === from);
          head = block.head;
          yield block;
        }
      } catch (error) {
        errors.set(orderer, error);
      }
    }
  }

  async #fetchRange(orderer: OrdererConnection, from: number): Promise<Uint8Array[]> {
    const countMax = Math.min(rangeBlocksMax, this.outline.head.height - from);
    const startMs = performance.now();
    try {
      const blocks = await withTimeout(this.#options.signal, rangeTimeoutMs, (signal) =>
        orderer.blocks(from, countMax, signal),
      );
      if (blocks.length === 0) throw new Error(`block ${from} is missing`);
      return blocks;
    } finally {
      this.#spentMs.set(orderer, this.#spentMs.get(orderer)! + performance.now() - startMs);
    }
  }

  /** The first block has no link to check. Its certificate shows the chain and the config. */
  #verify(head: ChainHead, bytes: Uint8Array, isFirst: boolean): RemoteBlock {
    const { crypto } = this.#options.credentials;
    const tip = isFirst ? (parseRawDataBlock(bytes)?.header.previousHash ?? empty) : head.tip;
    const audited = auditNextBlock(crypto, { ...head, tip }, bytes);
    if (typeof audited === 'string') throw new Error(audited);
    if (isForkingBlock(crypto, this.outline, bytes))
      throw new Error(`block ${head.height} is of an abandoned chain`);
    return { bytes, content: readBlockContent(head.config, audited), head: audited.head };
  }

  /** With the config that applies to this block, and without a tip. */
  #headBefore(height: number): ChainHead {
    const { crypto, genesis } = this.#options.credentials;
    const earlier = this.outline.configBlocks.filter((block) => numberOf(block) < height);
    const audited = auditBlocks(crypto, readGenesis(crypto, genesis).head, earlier);
    if (typeof audited === 'string') throw new Error(audited);
    return { height, tip: empty, config: audited.config };
  }
}

function explainFailures(
  number: number,
  errors: ReadonlyMap<OrdererConnection, unknown>,
  liarsMax: number,
): unknown {
  const pruned = [...errors.values()].filter(isPruned);
  if (pruned.length > liarsMax) return pruned[0];
  const [orderer, error] = [...errors].at(-1)!;
  return new Error(`no orderer sends block ${number}: ${orderer.url}: ${describeError(error)}`);
}
