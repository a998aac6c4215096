/**
 * Distributes batches: sends own ones to all orderers, receives those of others, and fetches
 * missing ones from any holder. A received batch is checked and journalled (`batch-receiver.ts`), and
 * kept for peers that lack it. Once it is also valid (`batch-validator.ts`), it is *ready*: the core
 * can order it and vote for it.
 *
 * Batches are written to all peers, and only missing ones are read. Reading every batch from its
 * origin would take twice the CPU, and a round trip before any replica can vote. All loops over
 * envelopes and bytes are native. The work that is left for each batch takes 4 % of the CPU under
 * full load: too little to justify a native copy of these checks, which the simulator could not run.
 */

import type { Attestation, Digest, Reference, ReplicaId } from '../consensus/types.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import { recordKinds } from '../encoding/record-kinds.ts';
import type { PeerId } from '../transport/transport.ts';
import type { Batch } from './batch.ts';
import { BatchFetcher } from './batch-fetcher.ts';
import { BatchReceiver } from './batch-receiver.ts';
import { BatchSigner } from './batch-signer.ts';
import { BatchStore, type StoredBatch } from './batch-store.ts';
import { BatchValidator } from './batch-validator.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';
import { Provenance } from './provenance.ts';
import { PushQueue } from './push-queue.ts';

/**
 * Payload that one peer gets on request in a tick. Bounded, because requests cost the peer nothing.
 */
const servedBytesPerTickMax = 2 ** 20;

/** A larger batch is better read and checked while the primary does the same. */
const quietBatchBytesMax = 16 << 10;

export class PayloadStage {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #signer: BatchSigner;
  readonly #provenance: Provenance;
  readonly #validator: BatchValidator;
  readonly #fetcher: BatchFetcher;
  readonly pushes: PushQueue;
  readonly receiver: BatchReceiver;
  readonly #servedBytes: number[];
  /**
   * Asked for a needed batch after its known holders. With a majority as the quorum, a single correct
   * replica may hold a decided batch, and its vote may not have arrived here.
   */
  readonly #lastResorts: readonly ReplicaId[];

  constructor(options: PayloadOptions, dependencies: PayloadDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#store = new BatchStore(
      options.n,
      dependencies.bufferPool,
      {
        bytesPerOrigin: options.perOriginBytesMax,
        // The core remembers no more batches per origin. One that it forgot would stay here
        // forever.
        batchesPerOrigin: 4 * options.window,
        settledBytes: options.settledBytesMax,
        // The core has forgotten older decisions: a peer that lacks them needs a state transfer.
        settledSequences: 2 * options.window,
      },
      () => dependencies.port.lowestPeerSequence(),
    );
    const provenance = new Provenance(options, dependencies.keys);
    this.#provenance = provenance;
    this.#signer = new BatchSigner(options, dependencies);
    this.#servedBytes = Array.from({ length: options.n }, () => 0);
    this.#lastResorts = options.faultModel.name === 'byzantine' ? [] : [...Array(options.n).keys()];
    const { transport, port, trace } = dependencies;
    this.#fetcher = new BatchFetcher({
      sendRequest: (holder, digest) => {
        if (holder === options.self || !transport.isConnected(holder)) return false;
        const request = new ByteWriter(32).digest(digest).finish();
        return transport.send(holder, frameKinds.payloadRequest, request);
      },
      mayHaveArrived: ({ origin }) => this.pushes.has(origin),
      canTakeEffect: (id) => port.canTakeEffect(id),
      hasRoom: (id, bytes) => this.#store.hasRoom(id.origin, bytes) && port.canTakeEffectNext(id),
      trace,
    });
    this.#validator = new BatchValidator(
      options,
      dependencies,
      this.#store,
      provenance,
      this.#fetcher,
    );
    const parts = {
      store: this.#store,
      provenance,
      validator: this.#validator,
      fetcher: this.#fetcher,
    };
    this.receiver = new BatchReceiver(options, dependencies, parts);
    this.pushes = new PushQueue(options, dependencies, this.receiver);
  }

  /** The batch with this digest, if it is stored here. */
  get(digest: Digest): Batch | undefined {
    return this.#store.get(digest)?.batch;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    const isServing = this.#servedBytes.some((bytes) => bytes > 0);
    return isServing || this.#fetcher.isBusy || this.#store.waiting.size > 0;
  }

  get hasUnorderedBatches(): boolean {
    return this.#store.unordered.size > 0;
  }

  /**
   * Sends an own batch to all orderers, and journals it. `wakesAll`: the backups check it while the primary
   * does, which shortens the decision and costs each of them a further wake-up.
   */
  publish(batch: Batch, wakesAll = false): void {
    const { transport, port } = this.#dependencies;
    const owesSignature = this.#signer.signOrPostpone(batch);
    this.#broadcast(batch, wakesAll);
    // The primary need not wait for the rest of this turn. Its own batch leaves with its proposal.
    if (port.primary() !== this.#options.self) transport.flush();
    const stored = this.receiver.storeBatch(batch);
    stored.owesSignature = owesSignature;
    this.#validator.markVerified(stored);
  }

  #broadcast({ bytes, split, envelopesHash }: Batch, wakesAll = false): void {
    const { transport, port } = this.#dependencies;
    // The other orderers have nothing to do with such a batch before the proposal wakes them.
    const isQuiet =
      !wakesAll && this.#options.verify === 'none' && bytes.length <= quietBatchBytesMax;
    const primary = port.primary();
    const wake =
      isQuiet && (primary === this.#options.self || transport.isConnected(primary))
        ? [primary]
        : undefined;
    transport.broadcastPayload([bytes], split, envelopesHash, wake);
  }

  /** Receives a request for a batch, or a response. False if no correct replica would send it. */
  onFrame(peer: PeerId, kind: number, bytes: Uint8Array): boolean {
    if (kind !== frameKinds.payloadRequest) return this.receiver.onResponse(peer, bytes);
    const reader = new ByteReader(bytes);
    const digest = reader.digest();
    if (!reader.isComplete()) return false;
    this.#serve(peer, digest);
    return true;
  }

  /** Receives an attestation, which is also an offer: `from` has the batch. */
  onAttestation(from: ReplicaId, attestation: Attestation): void {
    const { origin, number, digest } = attestation;
    if (origin >= this.#options.n || !this.#dependencies.port.canTakeEffect(attestation)) {
      const reason = 'its batch can no longer take effect';
      this.#dependencies.trace?.('attestation ignored', { reason, replica: from, origin, number });
      return;
    }
    this.#validator.onAttestation(from, attestation);
    if (!this.#store.isKnown(digest)) this.#fetcher.onAttested(attestation, from);
  }

  /**
   * Gets batches that the core needs. `from`: replicas that may have them. `areKnownValid`: b+1
   * replicas voted for them.
   */
  fetch(
    references: readonly Reference[],
    from: readonly ReplicaId[],
    areKnownValid: boolean,
  ): void {
    const { port } = this.#dependencies;
    for (const reference of references) {
      const { digest, origin, number } = reference;
      const stored = this.#store.get(digest);
      if (!port.canTakeEffect(reference)) {
        // A batch with this number has taken effect, so the core can go on without the payload,
        // which perhaps no replica stores any more. That holds even if it is stored here: otherwise
        // this replica could wait forever where others went on. Without the payload it is unknown
        // whether the batch is a config, so report both.
        const reason = 'its number has taken effect';
        this.#dependencies.trace?.('batch not fetched', { reason, origin, number });
        this.#fetcher.cancelExact(reference);
        for (const isConfig of [false, true]) port.onReady(reference, isConfig);
        // The core need not order it again: thousands of such references would displace waiting
        // batches.
        port.onWithdrawn(reference);
      } else if (stored !== undefined) {
        if (port.canTakeEffect(stored.batch.reference) && this.#store.revive(stored))
          this.#journalAgain(stored);
        // The core may have forgotten a batch that was stored here all along.
        if (stored.isValid) this.#validator.reportReady(stored);
        else stored.isProposed = true;
      } else {
        const attesters = this.#validator.attestersOf(digest);
        const holders = [origin, ...from, ...attesters, ...this.#lastResorts];
        // With `verify: all`, every voter has a copy with a valid signature: accept no other.
        this.#fetcher.markNeeded(
          reference,
          holders,
          areKnownValid && this.#options.verify !== 'all',
        );
      }
    }
  }

  /**
   * These batches took effect in a decided sequence. Returns others that can no longer take effect.
   */
  onOrdered(references: readonly Reference[]): Reference[] {
    for (const { digest } of references) this.#store.markOrdered(digest);
    if (!this.hasUnorderedBatches) return [];
    for (const reference of references) this.#resetFollowers(reference);
    return this.#filterObsolete(this.#store.unordered);
  }

  /**
   * Later batches of the same origin will probably be ordered soon. Resets their timers, so that
   * they are not attested again yet.
   */
  #resetFollowers({ origin, incarnation, number }: Reference): void {
    for (const stored of this.#store.unordered) {
      const { reference } = stored.batch;
      const isFollower =
        reference.origin === origin &&
        reference.incarnation === incarnation &&
        reference.number > number;
      if (isFollower) stored.idleTicks = 0;
    }
  }

  /**
   * These batches are not needed here after `sequence`: their block is certified and in the ledger,
   * or they were proposed without effect. Peers that lag may still request them.
   */
  settle(references: readonly Reference[], sequence: number): void {
    const { port } = this.#dependencies;
    for (const reference of references) {
      const { digest } = reference;
      this.#fetcher.cancelExact(reference);
      const held = this.get(digest)?.reference;
      if (held === undefined) continue;
      if (!port.canTakeEffect(held)) this.#store.settle(digest, sequence);
      // Its number was too high yet. This replica may have voted for it in any later sequence of the window.
      else if (port.canTakeEffect(reference)) this.#store.settle(digest, port.highWatermark());
      // Otherwise the reference is an alias, and the batch still waits.
    }
  }

  /** Batches that can no longer take effect after a state transfer. */
  findObsolete(): Reference[] {
    return this.#filterObsolete(this.#store.waiting);
  }

  #filterObsolete(batches: Iterable<StoredBatch>): Reference[] {
    const obsolete: Reference[] = [];
    for (const stored of batches) {
      const { reference } = stored.batch;
      if (!this.#dependencies.port.canTakeEffect(reference)) obsolete.push(reference);
    }
    return obsolete;
  }

  /**
   * Journals batches again that are still needed, before the journal drops its records up to
   * `sequence`.
   */
  rewriteLiveBatches(sequence: number): void {
    for (const stored of this.#store.neededAbove(sequence))
      if (stored.journalled <= sequence) this.#journalAgain(stored);
  }

  #journalAgain(stored: StoredBatch): void {
    if (stored.journalled !== this.#dependencies.port.highWatermark()) this.#journal(stored);
  }

  #journal(stored: StoredBatch): void {
    const { journal, port } = this.#dependencies;
    stored.journalled = port.highWatermark();
    journal.append(recordKinds.batch, stored.journalled, 0, [stored.batch.bytes]);
  }

  /** Ends the replay: reports valid batches as ready, and sends own ones to all orderers again. */
  resume(): void {
    for (const stored of this.#store.waiting) {
      if (stored.batch.reference.origin === this.#options.self) {
        this.#broadcast(stored.batch);
        this.#validator.markVerified(stored);
      } else this.#validator.updateValidity(stored);
    }
    if (this.#store.waiting.size > 0) this.#dependencies.port.scheduleTurn();
  }

  /** Releases all buffers. */
  clear(): void {
    this.#store.clear();
  }

  tick(): void {
    this.#servedBytes.fill(0);
    this.#fetcher.tick();
    this.#provenance.tick();
    this.#validator.tick();
    for (const late of this.#signer.tick(this.#store.unordered)) {
      this.#broadcast(late.batch, true);
      this.#journal(late);
    }
  }

  #serve(peer: PeerId, digest: Digest): void {
    const stored = this.#store.get(digest);
    if (stored === undefined || (this.#servedBytes[peer] as number) > servedBytesPerTickMax) {
      const reason = stored === undefined ? 'the batch is not here' : 'too many bytes in one tick';
      this.#dependencies.trace?.('batch request ignored', { reason, replica: peer });
      return;
    }
    this.#signer.onRequested(stored);
    this.#servedBytes[peer] = (this.#servedBytes[peer] as number) + stored.batch.bytes.length;
    this.#dependencies.transport.send(peer, frameKinds.payloadResponse, stored.batch.bytes);
  }
}
