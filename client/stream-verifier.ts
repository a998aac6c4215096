/**
 * Verifies the blocks of one stream. A stream may begin anywhere, so the config for its first block is
 * derived from block 0 and the config blocks between them, which orderers keep when they prune. Later
 * config blocks come with the stream.
 */

import type { BlockJson, HeaderJson } from '../api/json-types.ts';
import { anySignal } from '../base/signals.ts';
import { readGenesis } from '../ledger/verify/audit.ts';
import {
  type ChainVerdict,
  ChainVerifier,
  type Trust,
  type VerifiedBlock,
  type VerifiedHeader,
} from './chain-verifier.ts';
import { fetchHeader, findConfigBlocks, lastConfigOf } from './config-blocks.ts';
import { type Fetch, ResponseError } from './request.ts';
import { fetchStoredBlock } from './stored-blocks.ts';

type StreamStart = {
  readonly fetch: Fetch;
  /** The time at which the stream should begin, if it begins at one. */
  readonly time: Date | undefined;
  /** How long one orderer may take to deliver the config blocks. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
};

/** Its methods throw a ResponseError if the orderer has sent something invalid. */
export class StreamVerifier {
  readonly #trust: Trust;
  readonly #start: StreamStart;
  /** Doubles when it is hit, because the chain may have many configs, or the client a slow link. */
  #timeoutMs: number;
  /** Set with the first valid block, so that the configs of an orderer that fails are forgotten. */
  #verifier: ChainVerifier | undefined;

  /** Throws if the trusted block is not a block 0, so that no orderer is blamed for that. */
  constructor(trust: Trust, start: StreamStart) {
    readGenesis(trust.crypto, trust.genesis);
    this.#trust = trust;
    this.#start = start;
    this.#timeoutMs = start.timeoutMs;
  }

  verifyBlock(block: BlockJson, orderer: string): Promise<VerifiedBlock> {
    return this.#verify(block, orderer, (verifier) => verifier.verifyBlock(block));
  }

  verifyHeader(header: HeaderJson, orderer: string): Promise<VerifiedHeader> {
    return this.#verify(header, orderer, (verifier) => verifier.verifyHeader(header));
  }

  async #verify<Verified extends VerifiedHeader>(
    header: HeaderJson,
    orderer: string,
    verify: (verifier: ChainVerifier) => ChainVerdict<Verified>,
  ): Promise<Verified> {
    const verifier = this.#verifier ?? (await this.#createVerifier(header, orderer));
    const verified = requireValid(verify(verifier));
    if (this.#verifier === undefined && !this.#isFromStartTime(verified))
      throw new ResponseError(`block ${header.number} is older than the requested time`);
    this.#verifier = verifier;
    return verified;
  }

  /** A block without an agreed time counts as one of 1970, as it does at the orderers. */
  #isFromStartTime({ time }: VerifiedHeader): boolean {
    return this.#start.time === undefined || new Date(time ?? 0) >= this.#start.time;
  }

  async #createVerifier(first: HeaderJson, orderer: string): Promise<ChainVerifier> {
    const { fetch, time, signal } = this.#start;
    const timeoutMs = this.#timeoutMs;
    const timeout = AbortSignal.timeout(timeoutMs);
    const options = { fetch, signal: anySignal(signal, timeout) };
    const readHeader = (number: number) => fetchHeader(orderer, number, { ...options, timeoutMs });
    try {
      const verifier = new ChainVerifier(this.#trust);
      let before: VerifiedHeader | undefined;
      for (const number of await findConfigBlocks(
        lastConfigOf(first, Number(first.number)),
        readHeader,
      )) {
        if (number === Number(first.number)) break;
        const bytes = await fetchStoredBlock(orderer, number, options.signal, fetch);
        before = requireValid(verifier.verifyBlock(bytes));
      }
      // Only the block before the first one shows that the orderer has not begun too late.
      const previous = Number(first.number) - 1;
      if (time === undefined || previous < 1) return verifier;
      if (before?.number !== previous)
        before = requireValid(verifier.verifyHeader(await readHeader(previous)));
      if (before.number !== previous || this.#isFromStartTime(before))
        throw new ResponseError(`block ${first.number} is not the first one of the requested time`);
      return verifier;
    } finally {
      if (timeout.aborted) this.#timeoutMs *= 2;
    }
  }
}

function requireValid<Verified>(verdict: ChainVerdict<Verified>): Verified {
  if (verdict.ok) return verdict;
  throw new ResponseError(`verification failed: ${verdict.why}`);
}
