/**
 * Remembers which envelopes had a valid signature. A gateway sends each transaction to all orderers,
 * so an orderer verifies its own copy, and receives others in the batches of its peers. A hash takes
 * 3 % of the time of a verification.
 */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';

const digestBytes = 32;
/** Newest envelopes; some less where several digests share a place. 512 KiB. */
const placeCount = 16_384;

export class VerifiedEnvelopes {
  readonly #sha256: Crypto['sha256'];
  readonly #digests = new Uint8Array(placeCount * digestBytes);

  constructor(sha256: Crypto['sha256']) {
    this.#sha256 = sha256;
  }

  /** The digest of an envelope, which the other functions take. */
  digest(envelope: Uint8Array): Uint8Array {
    return this.#sha256(envelope);
  }

  /** True if `add` was called for the same bytes, and not for too many others since then. */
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
