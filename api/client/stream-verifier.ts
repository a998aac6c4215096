/**
 * Verifies the blocks of one stream. A stream may begin anywhere, so the config for its first block is
 * derived from block 0 and the config blocks between them, which orderers keep when they prune. Later
 * config blocks come with the stream.
 */
import { readGenesis } from '../../ledger/verify/audit.ts';
import type { BlockJson, HeaderJson } from '../json-types.ts';
import { isBlockNumber } from './block-stream.ts';
import {
  type ChainVerdict,
  ChainVerifier,
  type Trust,
  type VerifiedBlock,
  type VerifiedHeader,
} from './chain-verifier.ts';
import { type Fetch, fetchBody, parseJson, ResponseError } from './request.ts';
import { fetchStoredBlock } from './stored-blocks.ts';

/** Bounds the requests to an orderer that makes up config blocks. */
const configBlocksMax = 10_000;
/** Enough for the largest certificate, in which each signature names its signer by an identity. */
const headerBytesMax = 4 << 20;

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
    const options = { fetch, signal: signal ? AbortSignal.any([signal, timeout]) : timeout };
    const fetchHeader = async (number: number): Promise<HeaderJson> => {
      const limits = { bytesMax: headerBytesMax, timeoutMs };
      const url = `${orderer}/blocks/${number}/header`;
      return parseJson((await fetchBody(url, { ...options, ...limits })).body);
    };
    try {
      const verifier = new ChainVerifier(this.#trust);
      let before: VerifiedHeader | undefined;
      for (const number of await findConfigBlocks(first, fetchHeader)) {
        const bytes = await fetchStoredBlock(orderer, number, options.signal, fetch);
        before = requireValid(verifier.verifyBlock(bytes));
      }
      // Only the block before the first one shows that the orderer has not begun too late.
      const previous = Number(first.number) - 1;
      if (time === undefined || previous < 1) return verifier;
      if (before?.number !== previous)
        before = requireValid(verifier.verifyHeader(await fetchHeader(previous)));
      if (before.number !== previous || this.#isFromStartTime(before))
        throw new ResponseError(`block ${first.number} is not the first one of the requested time`);
      return verifier;
    } finally {
      if (timeout.aborted) this.#timeoutMs *= 2;
    }
  }
}

/**
 * The config blocks between block 0 and this one, ascending, as unverified headers name them. If one is left
 * out, the sequence numbers of the configs show that.
 */
async function findConfigBlocks(
  first: HeaderJson,
  fetchHeader: (number: number) => Promise<HeaderJson>,
): Promise<number[]> {
  const numbers: number[] = [];
  const firstNumber = Number(first.number);
  for (let number = firstNumber; number > 0; ) {
    const header = number === firstNumber ? first : await fetchHeader(number);
    const text = header?.certificate?.lastConfig;
    const lastConfig = Number(text);
    if (!isBlockNumber(text) || lastConfig > number)
      throw new ResponseError(`block ${number} names no config block`);
    if (lastConfig > 0 && lastConfig < firstNumber) numbers.push(lastConfig);
    if (numbers.length > configBlocksMax)
      throw new ResponseError(`the chain has more than ${configBlocksMax} config blocks`);
    number = lastConfig - 1;
  }
  return numbers.reverse();
}

function requireValid<Verified>(verdict: ChainVerdict<Verified>): Verified {
  if (verdict.ok) return verdict;
  throw new ResponseError(`verification failed: ${verdict.why}`);
}
