/**
 * Sends batches to the replicas that lack them. A request costs its sender nothing, so the answers are limited:
 * for each peer and tick, to a few MiB of batches that it has not got from here yet, and to less of those that it has.
 */

import type { Digest } from '../consensus/types.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { PeerId } from '../transport/transport.ts';
import type { Attestations } from './attestations.ts';
import type { BatchStore, StoredBatch } from './batch-store.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

const bytesPerTickMax = { first: 4 << 20, repeated: 1 << 20 } as const;

/** An own batch that has waited for this many ticks may have been lost on its way, together with its offer. */
const reminderTicks = 100;

export class BatchServer {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #attestations: Attestations;
  /** By peer, in this tick. */
  readonly #sentBytes: number[];
  readonly #receivers = new WeakMap<StoredBatch, Set<PeerId>>();
  #ticks = 0;

  constructor(
    options: PayloadOptions,
    dependencies: PayloadDependencies,
    store: BatchStore,
    attestations: Attestations,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#store = store;
    this.#attestations = attestations;
    this.#sentBytes = Array.from({ length: options.n }, () => 0);
  }

  /** True while a limit has to be renewed by a tick. */
  get isBusy(): boolean {
    return this.#sentBytes.some((bytes) => bytes > 0);
  }

  onRequest(peer: PeerId, digest: Digest): void {
    const stored = this.#store.get(digest);
    if (stored !== undefined && this.#trySend(peer, stored)) return;
    const reason = stored === undefined ? 'the batch is not here' : 'too many bytes in one tick';
    this.#dependencies.trace?.('batch request ignored', { reason, replica: peer });
  }

  #trySend(peer: PeerId, stored: StoredBatch): boolean {
    const receivers = this.#receivers.get(stored) ?? new Set();
    const bytesMax = receivers.has(peer) ? bytesPerTickMax.repeated : bytesPerTickMax.first;
    if (this.#sentBytes[peer]! >= bytesMax) return false;
    this.#receivers.set(stored, receivers.add(peer));
    this.#sentBytes[peer]! += stored.batch.bytes.length;
    this.#dependencies.transport.send(peer, frameKinds.payloadResponse, stored.batch.bytes);
    return true;
  }

  tick(): void {
    this.#sentBytes.fill(0);
    if (++this.#ticks % reminderTicks === 0) this.#remind();
  }

  /** Sends the oldest own batch that waits to each replica that does not attest it. */
  #remind(): void {
    const { self, n } = this.#options;
    for (const stored of this.#store.unordered) {
      const { origin, digest } = stored.batch.reference;
      if (origin !== self || stored.state === 'unsigned') continue;
      if (stored.stateTicks < reminderTicks) return;
      const attesters = this.#attestations.attestersOf(digest);
      for (let peer = 0; peer < n; peer++)
        if (peer !== self && !attesters.includes(peer)) this.#trySend(peer, stored);
      return;
    }
  }
}
