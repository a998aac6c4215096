/**
 * Remembers which envelopes reached this orderer. Fabric's Gateway sends each transaction to all
 * orderers at once, so another one may have ordered it before it arrives here.
 */

/** The least number that is remembered; the most is twice that. */
const envelopesMax = 50_000;
/** Clients use 24 bytes. */
const nonceBytesMax = 64;

export class RecentEnvelopes {
  #newer = new Map<string, number>();
  #older = new Map<string, number>();

  /**
   * Adds an envelope by the `keyOf` its nonce. True if it is new, or if the leader has changed
   * since: the Gateway may have reported a failure then, although the envelope was ordered later.
   */
  add(key: string, leaderChanges: number): boolean {
    if ((this.#newer.get(key) ?? this.#older.get(key)) === leaderChanges) return false;
    this.#newer.set(key, leaderChanges);
    if (this.#newer.size >= envelopesMax) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    return true;
  }

  remove(key: string): void {
    this.#newer.delete(key);
    this.#older.delete(key);
  }
}

export function keyOf(nonce: Uint8Array): string {
  return Buffer.from(
    nonce.buffer,
    nonce.byteOffset,
    Math.min(nonce.length, nonceBytesMax),
  ).toString('latin1');
}
