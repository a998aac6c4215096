/**
 * Sends this orderer's batches so that each appears at all peers at the same time, however narrow the links are.
 *
 * The copies of a batch share the uplink of their origin, and some finish long before others. If the first could be
 * read at once, the batch would be proposed while the others are still on their way. The replicas that lack it would
 * request further copies, and blame the primary for the wait. They cannot simply be more patient, because a faulty origin
 * could then hold up the order by sending slowly.
 *
 * So the origin does the waiting. It writes one batch to all peers, and *holds* it: no peer is told to read it until
 * all connections have taken it. To the receivers, a narrow link then looks like a fast one, and a slow origin delays only
 * its own batches.
 *
 * A peer may read slowly, or have a narrower link than the others. The sender waits for such peers only as long in
 * all as it has had to wait for a quorum. So they can at most double the time that batches take for their way, and cost
 * nothing on fast links. A peer that is left behind gets the batch late, or fetches it (`batch-fetcher.ts`).
 */

import type { PayloadGate } from '../transport/transport.ts';
import type { Batch } from './batch.ts';
import type { BatchLife } from './batch-life.ts';
import type { BatchStore, StoredBatch } from './batch-store.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

/** An idle connection takes a smaller batch at once. Holding it would only cost a second packet. */
const heldBytesMin = 16 << 10;

/** So much unused patience is kept for later batches. */
const savedPatienceMsMax = 500;

export class BatchSender {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #life: BatchLife;
  /** Oldest first. The first one is written and held, if there is a `#gate`. */
  readonly #unsent: StoredBatch[] = [];
  #gate: PayloadGate | undefined;
  /** The time waited for a quorum, less the time waited for the remaining peers. */
  #patienceMs = 0;
  /** What the last look at the connections has found, and when. */
  #lacksQuorum = false;
  #lookedAtMs = 0;

  constructor(
    options: PayloadOptions,
    dependencies: PayloadDependencies,
    store: BatchStore,
    life: BatchLife,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#store = store;
    this.#life = life;
  }

  get isSending(): boolean {
    return this.#unsent.length > 0;
  }

  /** Sends a signed batch, now or after the earlier ones, and stores it. */
  send(batch: Batch): void {
    const gate = this.#dependencies.transport.payloadGate;
    const mustWait =
      this.isSending ||
      (gate !== undefined && (batch.bytes.length >= heldBytesMin || gate.countUnsent() > 0));
    if (!mustWait) this.broadcast(batch);
    // The store journals it.
    const stored = this.#store.add(batch);
    stored.isUnsent = mustWait;
    this.#life.begin(stored);
    if (!mustWait) return;
    this.#unsent.push(stored);
    this.advance();
  }

  broadcast({ bytes, split, envelopesHash }: Batch): void {
    this.#dependencies.transport.broadcastPayload([bytes], split, envelopesHash);
  }

  /** Call in each turn: the connections may have taken the held batch. */
  advance(): void {
    for (let stored = this.#unsent[0]; stored !== undefined; stored = this.#unsent[0]) {
      if (this.#gate === undefined) this.#write(stored);
      if (this.#mustHold()) return;
      this.#gate?.release();
      this.#gate = undefined;
      this.#patienceMs = Math.max(0, Math.min(this.#patienceMs, savedPatienceMsMax));
      this.#unsent.shift();
      this.#life.onSent(stored);
      this.#dependencies.port.onSent(stored.batch.reference);
    }
  }

  #write(stored: StoredBatch): void {
    // A batch may become obsolete while it waits, and its buffer may then be in use for another.
    if (!this.#store.unordered.has(stored)) return;
    this.#gate = this.#dependencies.transport.payloadGate;
    this.#gate?.hold();
    this.broadcast(stored.batch);
    this.#lookedAtMs = this.#dependencies.timers.nowMs();
  }

  #mustHold(): boolean {
    const { n, faultModel } = this.#options;
    if (this.#gate === undefined) return false;
    const nowMs = this.#dependencies.timers.nowMs();
    this.#patienceMs += (this.#lacksQuorum ? 1 : -1) * (nowMs - this.#lookedAtMs);
    this.#lookedAtMs = nowMs;
    const unsentCount = this.#gate.countUnsent();
    this.#lacksQuorum = unsentCount > n - faultModel.quorum;
    return this.#lacksQuorum || (unsentCount > 0 && this.#patienceMs > 0);
  }
}
