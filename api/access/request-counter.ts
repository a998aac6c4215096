/**
 * Counts the requests of each client in windows of a second, in memory that threads can share. It has no
 * lock, which a thread that crashes could keep. So a request may go uncounted if another thread begins the
 * window of its client at the same moment.
 */
import { getRandomValues } from 'node:crypto';

export const windowMs = 1_000;

/** More than the clients that an orderer can serve in a second. Pages that are not used take no memory. */
const slotCount = 1 << 18;
/** Slots in which a client can stand. If all are taken, it shares the limit of the first one. */
const probesMax = 16;

export class RequestCounter {
  readonly memory: SharedArrayBuffer;
  /** By slot: when its window ends, the hash of its client, and the requests. */
  readonly #endsMs: Float64Array;
  readonly #tags: Int32Array;
  readonly #counts: Int32Array;
  /** Of the hashes for slot and tag. They are secret, so that no client can aim at the slot of another. */
  readonly #seeds: Int32Array;

  /** `memory`: that of the counter in another thread. */
  constructor(memory?: SharedArrayBuffer) {
    this.memory = memory ?? new SharedArrayBuffer(16 * slotCount + 8);
    this.#endsMs = new Float64Array(this.memory, 0, slotCount);
    this.#tags = new Int32Array(this.memory, 8 * slotCount, slotCount);
    this.#counts = new Int32Array(this.memory, 12 * slotCount, slotCount);
    this.#seeds = new Int32Array(this.memory, 16 * slotCount);
    if (memory === undefined) this.#seeds.set(getRandomValues(new Int32Array(2)));
  }

  /**
   * Returns the number of requests of this client in its window, including this one. `nowMs` must be of a
   * clock that all threads have in common.
   */
  add(key: string, nowMs = 1000 * process.uptime()): number {
    const first = hashOf(key, this.#seeds[0]!) & (slotCount - 1);
    const tag = hashOf(key, this.#seeds[1]!);
    let free: number | undefined;
    for (let probe = 0; probe < probesMax; probe++) {
      const slot = (first + probe) % slotCount;
      if (this.#endsMs[slot]! <= nowMs) free ??= slot;
      else if (this.#tags[slot] === tag) return Atomics.add(this.#counts, slot, 1) + 1;
    }
    if (free === undefined) return Atomics.add(this.#counts, first, 1) + 1;
    Atomics.store(this.#tags, free, tag);
    Atomics.store(this.#counts, free, 1);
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
