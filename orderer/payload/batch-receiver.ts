/**
 * Takes in the batches of other orderers, whether pushed, requested or replayed: checks digest,
 * origin, room and envelopes, then journals the batch and passes it to `batch-validator.ts`.
 */
import { copyBytes } from '../../ledger/allocate-bytes.ts';
import { areAllValid, type Columns } from '../../ledger/bulk/bulk.ts';
import { computeEnvelopeId, isConfigEnvelope } from '../../ledger/envelope.ts';
import type { Reference } from '../consensus/types.ts';
import { recordKinds } from '../encoding/record-kinds.ts';
import type { PayloadRecord, PeerId } from '../transport/transport.ts';
import {
  allocateIds,
  type Batch,
  batchIn,
  encodeBatchId,
  isSigned,
  type ReceivedBatch,
  readBatch,
  signatureOf,
  writeSignature,
} from './batch.ts';
import type { BatchFetcher } from './batch-fetcher.ts';
import type { BatchStore, StoredBatch } from './batch-store.ts';
import type { BatchValidator } from './batch-validator.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';
import type { Provenance } from './provenance.ts';

/** What a job has found in a copy of a batch (`push-queue.ts`). */
type ScannedBatch = {
  readonly buffer: Uint8Array;
  readonly rows: Columns;
  /** The result of `Scanner.scanBatch`. */
  readonly count: number;
  /** Set by the receiver if it has stored the buffer, or released it. */
  isBufferTaken: boolean;
};

export type PushedBatch = Pick<PayloadRecord, 'bytes' | 'split' | 'hash2'> & {
  readonly scanned?: ScannedBatch;
};

type ReceiverParts = {
  readonly store: BatchStore;
  readonly provenance: Provenance;
  readonly validator: BatchValidator;
  readonly fetcher: BatchFetcher;
};

export class BatchReceiver {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #provenance: Provenance;
  readonly #validator: BatchValidator;
  readonly #fetcher: BatchFetcher;

  constructor(options: PayloadOptions, dependencies: PayloadDependencies, parts: ReceiverParts) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#store = parts.store;
    this.#provenance = parts.provenance;
    this.#validator = parts.validator;
    this.#fetcher = parts.fetcher;
  }

  /** Receives a batch that its origin pushed. False if no correct origin would send it. */
  onPush(peer: PeerId, record: PushedBatch): boolean {
    const received = this.#parse(record.bytes, record.hash2, record.split);
    if (received === undefined || received.reference.origin !== peer) return false;
    if (!this.#isNew(received)) {
      this.#takeLateSignature(received);
      return true;
    }
    if (!this.#hasRoom(received)) {
      // There is no room for it, or this replica lags and cannot use the batch yet: fetch it later.
      this.#fetcher.onAttested(received.reference, peer);
      this.#fetcher.onNoRoom(received.reference.digest, record.bytes.length);
      return true;
    }
    if (this.#isAuthentic(received, peer)) this.#accept(received, record.scanned);
    else if (this.#provenance.awaitsSignature(received))
      this.#fetcher.requestSigned(received.reference);
    else return false;
    return true;
  }

  /** The origin has sent a batch again. As with a first push, its signature is verified when it is needed. */
  #takeLateSignature(received: ReceivedBatch): void {
    const batch = this.#store.get(received.reference.digest)?.batch;
    if (batch !== undefined && this.#provenance.awaitsSignature(batch))
      writeSignature(batch, signatureOf(received));
  }

  /** Receives a batch that was requested. False if no correct replica would send it. */
  onResponse(peer: PeerId, bytes: Uint8Array): boolean {
    const received = this.#parse(bytes);
    if (received === undefined) return false;
    const { digest } = received.reference;
    if (!this.#isNew(received)) return true;
    if (!this.#fetcher.isFetching(digest)) {
      this.#explain(
        'batch ignored',
        'it was not requested, or is no longer needed',
        received.reference,
      );
      return true;
    }
    const isProven =
      this.#provenance.acceptsByVotes && this.#fetcher.isKnownValid(received.reference);
    if (!this.#hasRoom(received)) this.#fetcher.onNoRoom(digest, bytes.length);
    else if (isProven || this.#isAuthentic(received, peer)) this.#accept(received);
    return true;
  }

  /** Restores a batch from the journal. */
  replay(bytes: Uint8Array, journalled: number): void {
    const received = this.#parse(bytes);
    if (received === undefined) return;
    if (!this.#isNew(received)) {
      this.#takeLateSignature(received);
      return;
    }
    if (!this.#dependencies.port.canTakeEffect(received.reference)) return;
    const batch = this.#scan(received);
    // The journal does not say why a batch was accepted.
    if (batch !== undefined) this.#store.add(batch, journalled).hadVotes = true;
  }

  #isAuthentic(received: ReceivedBatch, sender: PeerId): boolean {
    const { reference } = received;
    const earlier = this.#fetcher.unprovenSenders(reference.digest);
    if (this.#provenance.isAuthentic(received, sender, earlier)) return true;
    if (this.#provenance.awaitsSignature(received))
      this.#explain('batch not stored yet', 'its origin has not signed it', reference);
    else {
      // Either the origin or the sender is faulty, and this replica cannot tell which.
      this.#explain('batch rejected', 'invalid signature of its origin', reference);
      this.#dependencies.port.report('unproven-batch');
    }
    return false;
  }

  #explain(message: string, reason: string, { origin, number }: Reference): void {
    this.#dependencies.trace?.(message, { reason, origin, number });
  }

  #parse(bytes: Uint8Array, hash?: Uint8Array, split?: number): ReceivedBatch | undefined {
    const { bulk, equivocationDetector } = this.#dependencies;
    const { epoch } = this.#options;
    const received = readBatch(bulk, epoch, bytes, this.#options, hash);
    if (received === undefined || (split !== undefined && received.split !== split))
      return undefined;
    if (!isSigned(received)) return received;
    const { reference } = received;
    const signature = copyBytes(signatureOf(received));
    const encode = () => encodeBatchId(epoch, reference);
    equivocationDetector.observeLater(reference.origin, encode, signature);
    return received;
  }

  #isNew(received: ReceivedBatch): boolean {
    const { reference, configSequence } = received;
    const isNew =
      configSequence === this.#options.configSequence && !this.#store.isKnown(reference.digest);
    if (!isNew) {
      const isKnown = configSequence === this.#options.configSequence;
      const reason = isKnown ? 'it is stored or was rejected' : 'sealed under another config';
      this.#explain('batch ignored', reason, received.reference);
    }
    return isNew;
  }

  /**
   * True if the batch may be stored. One that an accepted proposal references always may, even if
   * its number has taken effect: a proposal may reference it again.
   */
  #hasRoom(received: ReceivedBatch): boolean {
    const { digest, origin } = received.reference;
    if (this.#fetcher.isNeeded(digest)) return true;
    const hasRoom = this.#store.hasRoom(origin, received.bytes.length);
    if (hasRoom && this.#dependencies.port.canTakeEffectNext(received.reference)) return true;
    const reason = hasRoom ? 'its number cannot take effect now' : 'its origin has no room';
    this.#explain('batch not stored yet', reason, received.reference);
    return false;
  }

  #accept(received: ReceivedBatch, scanned?: ScannedBatch): void {
    const { reference } = received;
    const wasRequested = this.#fetcher.isFetching(reference.digest);
    const isKnownValid = this.#fetcher.isKnownValid(reference);
    const isProposed = this.#fetcher.isNeeded(reference.digest);
    this.#fetcher.cancel(reference.digest);
    const batch = this.#scan(received, scanned);
    if (batch === undefined) {
      this.#explain(
        'batch rejected',
        'an envelope is malformed or not admissible',
        received.reference,
      );
      if (!isKnownValid) this.#validator.reject(reference);
      return;
    }
    const stored = this.storeBatch(batch);
    stored.hadVotes = isKnownValid;
    stored.isProposed = isProposed;
    if (isKnownValid) this.#validator.markValid(stored);
    else this.#validator.onReceived(stored);
    if (wasRequested) this.#dependencies.port.onFetched(reference);
  }

  /**
   * Copies a batch and scans its envelopes, unless a job has. Undefined if one is not in canonical form or
   * not admissible. Signatures are not checked here.
   */
  #scan(received: ReceivedBatch, scanned?: ScannedBatch): Batch | undefined {
    const { scanner, bufferPool, bulk } = this.#dependencies;
    const { rows } = scanned ?? this.#dependencies;
    const { bytes } = received;
    const { count } = received.reference;
    const buffer = scanned?.buffer ?? bufferPool.acquireAny(bytes.length);
    if (scanned === undefined) buffer.set(bytes);
    else scanned.isBufferTaken = true;
    const batch = batchIn(buffer, received, allocateIds(buffer, bytes.length, count));
    const rowCount = scanned?.count ?? scanner.scanBatch(batch.lengths, batch.envelopes, rows);
    if (rowCount === count && areAllValid(rows, count)) {
      batch.envelopeIds.set(rows.envelopeId.subarray(0, 32 * count));
      return batch;
    }
    if (count === 1 && isConfigEnvelope(batch.envelopes)) {
      batch.envelopeIds.set(computeEnvelopeId(bulk.sha256, batch.envelopes));
      return { ...batch, isConfig: true };
    }
    bufferPool.release(buffer);
    return undefined;
  }

  /** Journals a batch and keeps it. */
  storeBatch(batch: Batch): StoredBatch {
    const { journal, port, bufferPool } = this.#dependencies;
    const journalled = port.highWatermark();
    const append = () => journal.append(recordKinds.batch, journalled, 0, [batch.bytes]);
    if (journal.mode === 'memory' && !bufferPool.reuses(batch.buffer)) journal.postpone(append);
    else append();
    return this.#store.add(batch, journalled);
  }
}
