/**
 * Remembers which envelopes reached this orderer. Fabric's Gateway sends each transaction to all
 * orderers at once, so another one may have ordered it before it arrives here.
 *
 * It keeps hashes of their nonces, because a Map of that many strings takes a tenth of the time of a call.
 * If two hashes are equal, an envelope that is indeed ordered already is answered as a duplicate.
 */
import { randomInt } from 'node:crypto';

/** At least this many of the newest arrivals are remembered, refused ones included; at most twice as many. */
const envelopesMax = 50_000;
/** Clients use 24 bytes. */
const nonceBytesMax = 64;
/** Fewer than half of the slots are ever in use. */
const slotBits = 17;
/** The value of a removed key, which keeps its slot. It equals no number of leader changes. */
const removed = -1;

/** The offset of a generation's key in a slot. Its value follows the key. */
type Generation = 0 | 2;
const slotLength = 4;

/**
 * Two hash tables with open addressing, for the newer and the older generation. A free place has the key 0.
 * The tables share their slots, because a new key is looked up in both, and each slot is a miss of the cache.
 */
export class RecentEnvelopes {
  readonly #slots = new Float64Array(slotLength << slotBits);
  /** Secret, so that clients cannot choose nonces that all want the same slot. */
  readonly #lowFactor = randomInt(2 ** 32) | 1;
  readonly #highFactor = randomInt(2 ** 32) | 1;
  #newer: Generation = 0;
  #older: Generation = 2;
  #newerCount = 0;

  /**
   * Adds an envelope by the `keyOf` its nonce. True if it is new, or if the leader has changed
   * since: the Gateway may have reported a failure then, although the envelope was ordered later.
   */
  add(key: number, leaderChanges: number): boolean {
    const slots = this.#slots;
    const at = this.#find(this.#newer, key);
    const knownAt = slots[at] === key ? at : this.#find(this.#older, key);
    if (slots[knownAt] === key && slots[knownAt + 1] === leaderChanges) return false;
    if (slots[at] === 0) this.#newerCount++;
    slots[at] = key;
    slots[at + 1] = leaderChanges;
    if (this.#newerCount >= envelopesMax) this.#forgetOlder();
    return true;
  }

  remove(key: number): void {
    for (const generation of [this.#newer, this.#older]) {
      const at = this.#find(generation, key);
      if (this.#slots[at] === key) this.#slots[at + 1] = removed;
    }
  }

  /** The position of this key, or that of the free place which it would get. */
  #find(generation: Generation, key: number): number {
    const slots = this.#slots;
    const hash = Math.imul(key, this.#lowFactor) + Math.imul(key / 2 ** 32, this.#highFactor);
    let at = slotLength * (hash >>> (32 - slotBits)) + generation;
    while (slots[at] !== key && slots[at] !== 0) at = (at + slotLength) % slots.length;
    return at;
  }

  #forgetOlder(): void {
    for (let at = this.#older; at < this.#slots.length; at += slotLength) this.#slots[at] = 0;
    [this.#newer, this.#older] = [this.#older, this.#newer];
    this.#newerCount = 0;
  }
}

/** A hash from 1 to 2^52. */
export function keyOf(nonce: Uint8Array): number {
  let [low, high] = [1, 1];
  for (let at = Math.min(nonce.length, nonceBytesMax) - 1; at >= 0; at--) {
    low = Math.imul(low ^ nonce[at]!, 0x85eb_ca6b) ^ (high >>> 15);
    high = Math.imul(high + low, 0xc2b2_ae35) ^ (low >>> 13);
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0) + 1;
}
