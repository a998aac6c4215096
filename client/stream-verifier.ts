/** Verifies the blocks of one stream, which may begin anywhere. `LastBlock` checks the links between them. */
import type { BlockJson, HeaderJson } from '../api/json-types.ts';
import { anySignal } from '../base/signals.ts';
import type {
  ChainVerdict,
  ChainVerifier,
  VerifiedBlock,
  VerifiedHeader,
} from './chain-verifier.ts';
import type { CurrentChain } from './current-chain.ts';
import { checkFirstOfTime } from './verified-reads.ts';

type StreamStart = {
  /** The time at which the stream should begin, if it begins at one. */
  readonly time: Date | undefined;
  /** How long one orderer may take to show that. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
};

/** While one orderer delivers blocks, the others are asked this often whether a restart has abandoned them. */
const surveyIntervalMs = 10_000;

/** Its methods throw a ResponseError if the orderer has sent something invalid. */
export class StreamVerifier {
  readonly #chain: CurrentChain;
  readonly #start: StreamStart;
  /** The orderer that has sent the last valid block. */
  #orderer: string | undefined;

  constructor(chain: CurrentChain, start: StreamStart) {
    this.#chain = chain;
    this.#start = start;
  }

  verifyBlock(block: BlockJson, orderer: string): Promise<VerifiedBlock> {
    return this.#verify(block, orderer, (verifier) => verifier.verifyBlock(block));
  }

  verifyHeader(header: HeaderJson, orderer: string): Promise<VerifiedHeader> {
    return this.#verify(header, orderer, (verifier) => verifier.verifyHeader(header));
  }

  async #verify<Verified extends VerifiedHeader>(
    { number }: HeaderJson,
    orderer: string,
    check: (verifier: ChainVerifier) => ChainVerdict<Verified>,
  ): Promise<Verified> {
    const ageMsMax = orderer === this.#orderer ? surveyIntervalMs : undefined;
    const verified = await this.#chain.verify(Number(number), check, ageMsMax);
    const { time, signal, timeoutMs } = this.#start;
    if (this.#orderer === undefined && time !== undefined) {
      const limited = anySignal(signal, AbortSignal.timeout(timeoutMs));
      await checkFirstOfTime(this.#chain, orderer, verified, time, limited);
    }
    this.#orderer = orderer;
    return verified;
  }
}
