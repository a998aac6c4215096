/** What the light client is given. It has no I/O, clock or randomness of its own, so a simulation can repeat a run. */
import type { Claim } from '../../ledger/claim.ts';
import { commonReason, type Reason } from '../../ledger/verify/rejection.ts';

/** An address at which an orderer may answer. Nothing that it returns is trusted, but all has the stated types. */
export interface Source {
  readonly url: string;
  /** The blocks that the orderer says it has. */
  state(signal: AbortSignal): Promise<{ readonly height: number; readonly oldest: number }>;
  /** Stored blocks from a number on. The error for a block that was deleted has the code `pruned`. */
  blocks(from: number, countMax: number, signal: AbortSignal): Promise<readonly Uint8Array[]>;
  /**
   * Undefined from an orderer of version 0.4 or earlier. A source without this method counts as one orderer in
   * every channel, so its caller must know that it is one.
   */
  claim?(nonce: string, signal: AbortSignal): Promise<Claim | undefined>;
  /** The next config blocks after a block. Undefined from an orderer of version 0.4 or earlier. */
  configs?(after: number, signal: AbortSignal): Promise<readonly Uint8Array[] | undefined>;
  /** The newest config block that a block names, if the source can tell that without sending the block. */
  lastConfigAt?(number: number, signal: AbortSignal): Promise<number>;
  /** The header hash of a block in hex, if the source can tell that without sending the block. */
  hashOf?(number: number, signal: AbortSignal): Promise<string>;
}

/** What a source has sent is false, or too few orderers confirm it. */
export class VerificationError extends Error {
  override readonly name = 'VerificationError';
  readonly reason: Reason;

  constructor(message: string, reason: Reason = 'unproven') {
    super(message);
    this.reason = reason;
  }
}

export function requireValid<T extends object>(result: T | string): T {
  if (typeof result === 'string') throw new VerificationError(result);
  return result;
}

export const isPruned = (error: unknown): boolean => Object(error).code === 'pruned';

export function allFailed(what: string, errors: ReadonlyMap<Source, unknown>): AggregateError {
  const causes = [...errors].map(([{ url }, error]) => `${url}: ${(error as Error).message}`);
  return aggregate([...errors.values()], [what, ...causes].join('; '));
}

/** It has a `reason` if a verifier has rejected an answer. */
export function aggregate(errors: readonly unknown[], message: string): AggregateError {
  const reason = commonReason(errors);
  return Object.assign(new AggregateError(errors, message), reason && { reason });
}
