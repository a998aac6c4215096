/**
 * Sends batches to the replicas that lack them. A faulty origin can give many large batches to the primary alone, and
 * the order waits until the backups have them. So a peer gets each batch once as fast as its connection takes it.
 * A request costs its sender nothing, so repetitions are limited in each tick.
 */

import type { Digest } from '../consensus/types.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { PeerId } from '../transport/transport.ts';
import type { Attestations } from './attestations.ts';
import type { BatchStore, StoredBatch } from './batch-store.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

const repeatedBytesPerTickMax = 1 << 20;

const waitingBatchesMax = 4096;

/** An own batch that has waited for this many ticks may have been lost on its way, together with its offer. */
const reminderTicks = 100;

export class BatchServer {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #attestations: Attestations;
  /** By peer: the repetitions of this tick, and the stored batches that wait for its connection. */
  readonly #repeatedBytes: number[];
  readonly #waiting: readonly Set<Digest>[];
  #waitingCount = 0;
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
    this.#repeatedBytes = Array.from({ length: options.n }, () => 0);
    this.#waiting = Array.from({ length: options.n }, () => new Set());
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.#waitingCount > 0 || this.#repeatedBytes.some((bytes) => bytes > 0);
  }

  onRequest(peer: PeerId, digest: Digest): void {
    const waiting = this.#waiting[peer]!;
    const stored = this.#store.get(digest);
    if (stored === undefined) this.#explain('the batch is not here', peer);
    else if (this.#mayBeArriving(peer, stored)) this.#explain('a copy is on its way', peer);
    else if (waiting.size >= waitingBatchesMax) this.#explain('too many requests wait', peer);
    else if (!waiting.has(digest)) {
      waiting.add(digest);
      this.#waitingCount++;
      this.#sendWaitingTo(peer);
    }
  }

  #mayBeArriving(peer: PeerId, stored: StoredBatch): boolean {
    const wasSent = this.#receivers.get(stored)?.has(peer) === true;
    return wasSent && this.#dependencies.transport.isSendingLargeFrame?.(peer) === true;
  }

  /** Call in each turn: a connection may have room again. */
  sendWaiting(): void {
    for (let peer = 0; this.#waitingCount > 0 && peer < this.#options.n; peer++)
      this.#sendWaitingTo(peer);
  }

  #sendWaitingTo(peer: PeerId): void {
    const { transport } = this.#dependencies;
    for (const digest of this.#waiting[peer]!) {
      if (transport.isConnected(peer) && transport.isCongested?.(peer)) return;
      this.#waiting[peer]!.delete(digest);
      this.#waitingCount--;
      const stored = this.#store.get(digest);
      if (stored !== undefined) this.#send(peer, stored);
    }
  }

  #send(peer: PeerId, stored: StoredBatch): void {
    const { bytes } = stored.batch;
    const receivers = this.#receivers.get(stored) ?? new Set();
    if (receivers.has(peer)) {
      if (this.#repeatedBytes[peer]! >= repeatedBytesPerTickMax) {
        this.#explain('too many bytes in one tick', peer);
        return;
      }
      this.#repeatedBytes[peer]! += bytes.length;
    }
    this.#receivers.set(stored, receivers.add(peer));
    this.#dependencies.transport.send(peer, frameKinds.payloadResponse, bytes);
  }

  #explain(reason: string, replica: PeerId): void {
    this.#dependencies.trace?.('batch request ignored', { reason, replica });
  }

  tick(): void {
    this.#repeatedBytes.fill(0);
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
        if (peer !== self && !attesters.includes(peer)) this.onRequest(peer, digest);
      return;
    }
  }
}
