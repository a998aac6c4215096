/**
 * Remembers which envelopes reached this orderer, by their nonces. Fabric's Gateway sends each transaction
 * to all orderers at once, so another one may have ordered it before it arrives here.
 */
import { LRUCache } from 'lru-cache';

const envelopesMax = 50_000;
/** Clients use 24 bytes. */
const nonceBytesMax = 64;

const keyOf = (nonce: Uint8Array): string =>
  Buffer.from(nonce.subarray(0, nonceBytesMax)).toString('latin1');

export class RecentEnvelopes {
  /** For each envelope, how often the leader had changed when it arrived. */
  readonly #leaderChanges = new LRUCache<string, number>({ max: envelopesMax });

  /**
   * True if the envelope is new, or if the leader has changed since it last arrived: the Gateway may have
   * reported a failure then, although the envelope was ordered later.
   */
  add(nonce: Uint8Array, leaderChanges: number): boolean {
    const key = keyOf(nonce);
    const isNew = this.#leaderChanges.get(key) !== leaderChanges;
    this.#leaderChanges.set(key, leaderChanges);
    return isNew;
  }

  remove(nonce: Uint8Array): void {
    this.#leaderChanges.delete(keyOf(nonce));
  }
}
