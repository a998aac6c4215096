/**
 * Counts the requests of each client in windows of a second. The table has a fixed size, so requests from many
 * addresses cannot make it grow.
 */
import { getRandomValues } from 'node:crypto';

export const windowMs = 1_000;

/** More than the clients that an orderer can serve in a second. Pages that are not used take no memory. */
const slotCount = 1 << 18;
/** Slots in which a client can stand. If all are taken, it shares the limit of the first one. */
const probesMax = 16;

export class RequestCounter {
  /** By slot: when its window ends, the hash of its client, and the requests. */
  readonly #endsMs = new Float64Array(slotCount);
  readonly #tags = new Int32Array(slotCount);
  readonly #counts = new Int32Array(slotCount);
  /** Of the hashes for slot and tag. They are secret, so that no client can aim at the slot of another. */
  readonly #seeds = getRandomValues(new Int32Array(2));

  /** Returns the number of requests of this client in its window, including this one. */
  add(key: string, nowMs = 1000 * process.uptime()): number {
    const first = hashOf(key, this.#seeds[0]!) & (slotCount - 1);
    const tag = hashOf(key, this.#seeds[1]!);
    let free: number | undefined;
    for (let probe = 0; probe < probesMax; probe++) {
      const slot = (first + probe) % slotCount;
      if (this.#endsMs[slot]! <= nowMs) free ??= slot;
      else if (this.#tags[slot] === tag) return ++this.#counts[slot]!;
    }
    if (free === undefined) return ++this.#counts[first]!;
    this.#tags[free] = tag;
    this.#counts[free] = 1;
    this.#endsMs[free] = nowMs + windowMs;
    return 1;
  }
}

function hashOf(key: string, seed: number): number {
  let hash = seed;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}
