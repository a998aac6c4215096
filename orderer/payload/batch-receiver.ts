/**
 * Decides whether a batch of another orderer is stored. A batch arrives in one of three ways: its origin pushes it, a
 * holder sends it on request, or the journal replays it after a start.
 *
 * A faulty orderer can send any number of batches, with any content, and in the name of others. None of that may fill
 * the memory, or keep out the batch of a correct origin. So `#receive` asks four questions, the cheapest first:
 *
 * 1. Is the batch of any use? Not if it is stored, is known to be invalid, or has a number that has taken effect.
 * 2. Is there room for it (`findAccount`)?
 * 3. Has its origin signed it? Otherwise a holder could use up the numbers of a correct origin, or have it banned.
 * 4. Are all its envelopes well-formed and admissible? If not, the signature proves that the origin is faulty.
 *
 * Then the batch is stored, and its life begins (`batch-life.ts`). The signatures of its envelopes are verified there.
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
  onPush(peer: PeerId, record: Pick<PayloadRecord, 'bytes' | 'split' | 'hash2'>): boolean {
    const received = this.#read(record.bytes, record.hash2);
    if (received?.split !== record.split || received.reference.origin !== peer) return false;
    const outcome = this.#receive(peer, received, 'push');
    if (outcome === 'unsigned') return this.#parts.unsigned.onPush(peer, received.reference);
    // The origin does not push the batch again. So it is noted as a holder, and is asked when there is room.
    if (outcome === 'no-room') this.#parts.fetcher.onOffer(received.reference, peer, 0);
    return true;
  }

  /**
   * Receives a batch that was requested, or that its origin sends as a reminder. False if no correct replica would send it.
   *
   * On a slow link, a response may arrive after the fetcher has given up waiting for it. If it were dropped then, a large
   * batch would never arrive. So a response counts whether or not its request is still open.
   */
  onResponse(peer: PeerId, bytes: Uint8Array): boolean {
    const received = this.#read(bytes);
    if (received === undefined) return false;
    this.#parts.fetcher.responseTimes.onResponse(peer, received.reference);
    if (this.#receive(peer, received, 'response') !== 'unsigned') return true;
    return this.#parts.unsigned.onResponse(received, () => this.#store(received));
  }

  /**
   * Restores a batch from the journal, which keeps it until the sequence `journalled`. This replica may have voted for the
   * batch, so it is stored even if there is no room. The journal may have several copies of it, and one that an earlier
   * version has written may lack the signature of the origin. The life of the batch begins with the first copy that has it.
   */
  replay(bytes: Uint8Array, journalled: number): void {
    const { port } = this.#dependencies;
    const { store, life } = this.#parts;
    const received = this.#read(bytes);
    if (received === undefined || !port.canTakeEffect(received.reference)) return;
    const account = store.originAccounts[received.reference.origin];
    const stored = this.#store(received, account, journalled);
    if (stored === undefined) return;
    stored.journalled = Math.max(stored.journalled, journalled);
    if (stored.state !== 'unsigned' || !verifyOrigin(this.#options, this.#dependencies, received))
      return;
    writeSignature(stored.batch, signatureOf(received));
    life.begin(stored);
  }

  #read(bytes: Uint8Array, envelopesHash?: Uint8Array): ReceivedBatch | undefined {
    const options = this.#options;
    return readBatch(this.#dependencies.bulk, options.epoch, bytes, options, envelopesHash);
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

  /**
   * Returns the account against which a batch from this sender would count, or undefined if it cannot be stored now.
   * `batch-store.ts` explains the accounts.
   *
   * A batch that a proposal needs is always stored, because this replica could not vote otherwise. Any other batch must be
   * able to take effect next, and counts against its origin.
   *
   * But a faulty origin can fill its account at the primary, and give a further batch only to the backups. They would then
   * suspect a primary that has no room for it. So if a replica other than the origin attests the batch and sends it, one of
   * two further accounts is used. The origin counts as one attester, because it has signed the batch.
   */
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
  #store(received: ReceivedBatch, account?: Account, journalled?: number): StoredBatch | undefined {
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
