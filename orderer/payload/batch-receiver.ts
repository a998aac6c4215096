/**
 * Takes in the batches of other orderers, whether pushed, requested or replayed. It checks, in this order, that a
 * batch is missing, has room, is signed by its origin, and has only admissible envelopes. Then it stores the batch,
 * and its life begins (`batch-life.ts`).
 */

import { areAllValid } from '../../ledger/bulk/bulk.ts';
import { computeEnvelopeId, isConfigEnvelope } from '../../ledger/envelope.ts';
import type { BatchId, Reference } from '../consensus/types.ts';
import type { PayloadRecord, PeerId } from '../transport/transport.ts';
import type { Attestations } from './attestations.ts';
import {
  type Batch,
  batchIn,
  type ReceivedBatch,
  readBatch,
  signatureOf,
  writeSignature,
} from './batch.ts';
import type { BatchFetcher } from './batch-fetcher.ts';
import type { BatchLife } from './batch-life.ts';
import { type Account, type BatchStore, hasRoom, type StoredBatch } from './batch-store.ts';
import { namesAnotherConfig, type UnsignedBatches } from './earlier-versions.ts';
import { verifyOrigin } from './origin-signature.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

type ReceiverParts = {
  readonly store: BatchStore;
  readonly life: BatchLife;
  readonly fetcher: BatchFetcher;
  readonly attestations: Attestations;
  readonly unsigned: UnsignedBatches;
};

export class BatchReceiver {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #parts: ReceiverParts;

  constructor(options: PayloadOptions, dependencies: PayloadDependencies, parts: ReceiverParts) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#parts = parts;
  }

  /** Receives a batch that its origin pushed. False if no correct origin would send it. */
  onPush(
    peer: PeerId,
    {
      bytes,
      split: envelopesOffset,
      hash2: envelopesHash,
    }: Pick<PayloadRecord, 'bytes' | 'split' | 'hash2'>,
  ): boolean {
    const { bulk } = this.#dependencies;
    const received = readBatch(bulk, this.#options.epoch, bytes, this.#options, envelopesHash);
    if (received?.split !== envelopesOffset || received.reference.origin !== peer) return false;
    const outcome = this.#receive(peer, received, 'push');
    if (outcome === 'unsigned') return this.#parts.unsigned.onPush(peer, received.reference);
    // The push counts as an offer, so the batch is requested when there is room.
    if (outcome === 'no-room') this.#parts.fetcher.onOffer(received.reference, peer, 0);
    return true;
  }

  /**
   * Receives a batch that was requested, or that its origin sends as a reminder. False if no correct replica would send it.
   * The request need not be open any more, because a slow link may take longer than the fetcher waits.
   */
  onResponse(peer: PeerId, bytes: Uint8Array): boolean {
    const { bulk } = this.#dependencies;
    const received = readBatch(bulk, this.#options.epoch, bytes, this.#options);
    if (received === undefined) return false;
    if (this.#receive(peer, received, 'response') !== 'unsigned') return true;
    const account = this.#parts.store.originAccounts[received.reference.origin]!;
    return this.#parts.unsigned.onResponse(received, () => this.#store(received, account));
  }

  /** Restores a batch from the journal. */
  replay(bytes: Uint8Array, journalled: number): void {
    const { bulk, port } = this.#dependencies;
    const { store, life } = this.#parts;
    const received = readBatch(bulk, this.#options.epoch, bytes, this.#options);
    if (received === undefined || !port.canTakeEffect(received.reference)) return;
    const stored = this.#store(
      received,
      store.originAccounts[received.reference.origin]!,
      journalled,
    );
    if (stored === undefined) return;
    stored.journalled = Math.max(stored.journalled, journalled);
    if (stored.state !== 'unsigned' || !verifyOrigin(this.#options, this.#dependencies, received))
      return;
    writeSignature(stored.batch, signatureOf(received));
    life.begin(stored);
  }

  #receive(
    sender: PeerId,
    received: ReceivedBatch,
    way: 'push' | 'response',
  ): 'done' | 'no-room' | 'unsigned' {
    const { store, life, fetcher, unsigned } = this.#parts;
    const { port } = this.#dependencies;
    const { reference } = received;
    if (!this.#isWanted(received)) return 'done';
    const account = this.findAccount(reference, sender);
    if (account === undefined) {
      this.#explain('batch not stored yet', 'it has no room, or its number is too high', reference);
      return 'no-room';
    }
    if (!verifyOrigin(this.#options, this.#dependencies, received)) {
      this.#explain('batch rejected', 'it lacks a valid signature of its origin', reference);
      return 'unsigned';
    }

    const isNeeded = fetcher.isNeeded(reference);
    const isVoted = isNeeded && fetcher.isVoted(reference);
    if (fetcher.onArrived(reference, way === 'push')) port.scheduleTurn();
    unsigned.addSignature(received);
    const stored = this.#store(received, account);
    if (stored === undefined) {
      this.#explain('batch rejected', 'an envelope is malformed or not admissible', reference);
      life.reject(reference);
      return 'done';
    }
    life.begin(stored);
    if (isNeeded && store.get(reference.digest) === stored) life.onNeeded(stored, isVoted);
    return 'done';
  }

  #isWanted(received: ReceivedBatch): boolean {
    const { reference } = received;
    let reason: string;
    if (namesAnotherConfig(this.#options, received)) reason = 'it was sealed under another config';
    else if (!this.#parts.store.isMissing(reference.digest))
      reason = 'it is stored or was rejected';
    else if (!this.#dependencies.port.canTakeEffect(reference))
      reason = 'its number has taken effect';
    else return true;
    this.#explain('batch ignored', reason, reference);
    return false;
  }

  /** The account against which a batch from this sender would count. Undefined if it cannot be stored now. */
  findAccount(id: BatchId | Reference, sender: PeerId): Account | undefined {
    const { store, fetcher, attestations } = this.#parts;
    const ofOrigin = store.originAccounts[id.origin]!;
    if (fetcher.isNeeded(id)) return ofOrigin;
    if (!this.#dependencies.port.canTakeEffectNext(id)) return undefined;
    if (hasRoom(ofOrigin)) return ofOrigin;
    const offerers = attestations.attestersOf(id.digest).filter((replica) => replica !== id.origin);
    if (!offerers.includes(sender)) return undefined;
    const isAttested = 1 + offerers.length > this.#options.faultModel.b;
    const account = isAttested ? store.attestedAccounts[id.origin]! : store.offerAccounts[sender]!;
    return hasRoom(account) ? account : undefined;
  }

  /** Returns the copy that is stored already, if there is one. Undefined if an envelope is not admissible. */
  #store(received: ReceivedBatch, account: Account, journalled?: number): StoredBatch | undefined {
    const { store } = this.#parts;
    const existing = store.get(received.reference.digest);
    if (existing !== undefined) return existing;
    const batch = this.#scan(received);
    return batch && store.add(batch, account, journalled);
  }

  /**
   * Copies a batch and scans its envelopes. Undefined if one is not in canonical form or not admissible.
   * Signatures are not checked here.
   */
  #scan(received: ReceivedBatch): Batch | undefined {
    const { scanner, rows, bufferPool, bulk } = this.#dependencies;
    const { bytes } = received;
    const { count } = received.reference;
    const buffer = bufferPool.acquire(bytes.length);
    buffer.set(bytes);
    const batch = batchIn(buffer, received);
    const rowCount = scanner.scanBatch(batch.lengths, batch.envelopes, rows);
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

  #explain(message: string, reason: string, { origin, number }: Reference): void {
    this.#dependencies.trace?.(message, { reason, origin, number });
  }
}
