/**
 * Notices that the chain no longer has the last block of a stream. That happens when all orderers are
 * restored from a backup: they continue with other blocks under the same numbers. A channel that is
 * removed and added again does the same.
 */

import type { HeaderJson } from '../api/formats/json-types.ts';
import { type KnownBlock, parsePosition } from '../api/formats/positions.ts';
import { anySignal } from '../base/signals.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import { type Fetch, fetchSmallJson, ProblemError, ResponseError } from './request.ts';

/** A stream has ended, because the orderers' chain lacks the last block that it has yielded. */
export class AbandonedBlockError extends Error {
  override readonly name = 'AbandonedBlockError';
  /** The number of that block. Earlier ones may be lost, too: `Client.isInChain` says which. */

  readonly block: number;

  constructor(block: number) {
    super(
      `the chain of the orderers lacks block ${block} that was received here: history was replaced, because they were restored from a backup or the channel was created again, or else a faulty one has sent that block`,
    );
    this.block = block;
  }
}

/** True if the chain has the block of this position, and so all before it. `readHeader` verifies what it returns. */
export async function isInChain(
  position: string,
  readHeader: (number: number) => Promise<HeaderJson>,
): Promise<boolean> {
  const known = typeof position === 'string' ? parsePosition(position)?.known : undefined;
  if (known === undefined)
    throw new TypeError('`position` must be that of a transaction, such as 7:2@<hash of block 7>');
  try {
    return (await readHeader(known.number)).hash === known.hash;
  } catch (error) {
    if (error instanceof ProblemError && error.code === 'no-such-block') return false;
    throw error;
  }
}

const headerTimeoutMs = 10_000;

export class LastBlock {
  readonly #ranking: OrdererRanking;
  readonly #fetch: Fetch;
  #block: KnownBlock | undefined;
  /** The orderers whose chain has no such block. */
  readonly #denying = new Set<string>();
  /** True if the orderer of the present stream is known to have the block. */
  #isConfirmed = false;

  constructor(ranking: OrdererRanking, fetch: Fetch, block: KnownBlock | undefined) {
    this.#ranking = ranking;
    this.#fetch = fetch;
    this.#block = block;
  }

  /** Call when a stream is opened. Its orderer may have been restored since the last one. */
  onOpen(): void {
    this.#isConfirmed = false;
  }

  /**
   * Throws a ResponseError if this block does not follow the last one. A stream that continues within a
   * block receives that block again.
   */
  checkLink(orderer: string, { number, hash, previousHash }: HeaderJson): void {
    if (this.#block === undefined) return;
    const isSame = Number(number) === this.#block.number;
    if ((isSame ? hash : previousHash) === this.#block.hash) return;
    this.#denying.add(orderer);
    throw new ResponseError(`block ${number} does not follow the blocks that were received before`);
  }

  /** Makes this block the last one. */
  advance({ number, hash }: HeaderJson): void {
    this.#block = typeof hash === 'string' ? { number: Number(number), hash } : undefined;
    this.#denying.clear();
    this.#isConfirmed = true;
  }

  /** Call when the orderer has no new block. It would wait in silence if its chain is shorter. */
  async onIdle(orderer: string, signal: AbortSignal | undefined): Promise<void> {
    if (this.#isConfirmed) return;
    const isThere = await this.#ask(orderer, headerTimeoutMs, signal);
    this.#isConfirmed = isThere === true;
    if (isThere !== false) return;
    await this.askAll(signal);
    this.throwIfAbandoned();
  }

  /**
   * Asks another orderer than that of the stream, and all if that one denies the block. A faulty orderer
   * could otherwise hide a restore, by confirming the block and sending no new one.
   */
  async isAbandonedElsewhere(orderer: string, signal: AbortSignal): Promise<boolean> {
    const { orderers, defaultSilenceMs } = this.#ranking;
    const others = orderers.filter((other) => other !== orderer);
    const witness = others[Math.floor(Math.random() * others.length)] ?? orderer;
    if ((await this.#ask(witness, defaultSilenceMs, signal)) === false) await this.askAll(signal);
    return this.#isAbandoned;
  }

  /** Resolves when all orderers have said whether they have the block, or enough have denied it. */
  async askAll(signal: AbortSignal | undefined): Promise<void> {
    const decided = new AbortController();
    const signals = anySignal(signal, decided.signal);
    const questions = this.#ranking.orderers.map(async (orderer) => {
      await this.#ask(orderer, headerTimeoutMs, signals);
      if (this.#isAbandoned) decided.abort();
    });
    await Promise.all(questions);
  }

  /** Whether the orderer has the last block; undefined if it cannot tell, or there is none. */
  async #ask(orderer: string, timeoutMs: number, signal: AbortSignal | undefined) {
    const block = this.#block;
    if (block === undefined) return undefined;
    const { number, hash } = block;
    const options = { fetch: this.#fetch, timeoutMs, signal };
    const isThere = await fetchSmallJson<HeaderJson>(
      `${orderer}/blocks/${number}/header`,
      options,
    ).then(
      (header) => header.hash === hash,
      (error) =>
        error instanceof ProblemError && error.code === 'no-such-block' ? false : undefined,
    );
    // The stream may have advanced meanwhile.
    if (block !== this.#block) return undefined;
    if (isThere === false) this.#denying.add(orderer);
    else if (isThere) this.#denying.delete(orderer);
    return isThere;
  }

  /** True if a correct orderer is among those that deny the block. */
  get #isAbandoned(): boolean {
    return this.#denying.size >= this.#ranking.witnessCount;
  }

  throwIfAbandoned(): void {
    if (this.#isAbandoned) throw new AbandonedBlockError(this.#block!.number);
  }
}
