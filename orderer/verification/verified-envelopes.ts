/**
 * Remembers which envelopes had a valid signature. A gateway sends each transaction to all orderers,
 * so an orderer verifies its own copy, and receives others in the batches of its peers. A hash takes
 * 3 % of the time of a verification.
 */
import { equalBytes } from '../../ledger/protobuf.ts';

const digestBytes = 32;
/** Newest envelopes; some less where several digests share a place. 512 KiB. */
const placeCount = 16_384;

export class VerifiedEnvelopes {
  readonly #digests = new Uint8Array(placeCount * digestBytes);

  /** True if `add` was called for this SHA-256 of an envelope, and not for too many others since then. */
  has(digest: Uint8Array): boolean {
    return equalBytes(this.#place(digest), digest);
  }

  /** The signature of this envelope is valid. */
  add(digest: Uint8Array): void {
    this.#place(digest).set(digest);
  }

  #place(digest: Uint8Array): Uint8Array {
    const at = digestBytes * (((digest[0]! << 8) | digest[1]!) % placeCount);
    return this.#digests.subarray(at, at + digestBytes);
  }
}
