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

/** A hash table with open addressing. Each slot has a key, which is 0 if it is free, and a value. */
class Generation {
  readonly #slots = new Float64Array(2 << slotBits);
  /** Secret, so that clients cannot choose nonces that all want the same slot. */
  readonly #lowFactor = randomInt(2 ** 32) | 1;
  readonly #highFactor = randomInt(2 ** 32) | 1;
  size = 0;

  get(key: number): number | undefined {
    const at = this.#find(key);
    return this.#slots[at] === key ? this.#slots[at + 1] : undefined;
  }

  set(key: number, value: number): void {
    const at = this.#find(key);
    if (this.#slots[at] === 0) this.size++;
    this.#slots[at] = key;
    this.#slots[at + 1] = value;
  }

  /** The position of this key, or that of the free slot which it would get. */
  #find(key: number): number {
    const slots = this.#slots;
    const hash = Math.imul(key, this.#lowFactor) + Math.imul(key / 2 ** 32, this.#highFactor);
    let at = 2 * (hash >>> (32 - slotBits));
    while (slots[at] !== key && slots[at] !== 0) at = (at + 2) % slots.length;
    return at;
  }
}

export class RecentEnvelopes {
  #newer = new Generation();
  #older = new Generation();

  /**
   * Adds an envelope by the `keyOf` its nonce. True if it is new, or if the leader has changed
   * since: the Gateway may have reported a failure then, although the envelope was ordered later.
   */
  add(key: number, leaderChanges: number): boolean {
    if ((this.#newer.get(key) ?? this.#older.get(key)) === leaderChanges) return false;
    this.#newer.set(key, leaderChanges);
    if (this.#newer.size >= envelopesMax) {
      this.#older = this.#newer;
      this.#newer = new Generation();
    }
    return true;
  }

  remove(key: number): void {
    for (const generation of [this.#newer, this.#older])
      if (generation.get(key) !== undefined) generation.set(key, removed);
  }
}

/** A hash from 1 to 2^52, which is the same in all threads. */
export function keyOf(nonce: Uint8Array): number {
  let [low, high] = [1, 1];
  for (let at = Math.min(nonce.length, nonceBytesMax) - 1; at >= 0; at--) {
    low = Math.imul(low ^ nonce[at]!, 0x85eb_ca6b) ^ (high >>> 15);
    high = Math.imul(high + low, 0xc2b2_ae35) ^ (low >>> 13);
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0) + 1;
}
