/**
 * All that the payload stage does only for orderers of earlier versions, and in channels without the setting
 * `strictBlocks`, in which they may take part.
 *
 * Orderers before protocol 9 may have voted for a batch whose origin never signed it, and such a vote outlasts
 * their upgrade. So in an epoch without `strictBlocks`, a copy without a valid signature is stored as
 * `unsigned` if it comes from the journal, or if b+1 replicas have voted for it. It only serves to complete
 * their proposal: it is never attested, never proposed, and bans no replica.
 */
import type { Reference, ReplicaId } from '../consensus/types.ts';
import {
  acknowledgementProtocolMin,
  signedBatchProtocolMin,
} from '../encoding/protocol-versions.ts';
import type { PeerId } from '../transport/transport.ts';
import { type ReceivedBatch, signatureOf, writeSignature } from './batch.ts';
import type { BatchFetcher } from './batch-fetcher.ts';
import type { BatchStore, StoredBatch } from './batch-store.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

export class UnsignedBatches {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #fetcher: BatchFetcher;

  constructor(
    options: PayloadOptions,
    dependencies: PayloadDependencies,
    store: BatchStore,
    fetcher: BatchFetcher,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#store = store;
    this.#fetcher = fetcher;
  }

  /** An origin has pushed its batch without a valid signature. False if no correct origin would. */
  onPush(origin: PeerId, reference: Reference): boolean {
    if (this.#dependencies.transport.peerInfo(origin).protocol >= signedBatchProtocolMin)
      return false;
    // The push counts as an offer, because such an origin signs its batch when that is requested.
    this.#fetcher.onOffer(reference, origin, 0);
    return true;
  }

  /**
   * A response has a batch without a valid signature. False if no correct replica would send it. `storeCopy` returns
   * undefined if an envelope is not admissible.
   */
  onResponse(received: ReceivedBatch, storeCopy: () => StoredBatch | undefined): boolean {
    const { port } = this.#dependencies;
    if (!mayHaveUnsigned(this.#options)) return false;
    // Either the origin or the sender is faulty, and this replica cannot tell which.
    if (signatureOf(received).length > 0) port.report('unproven-batch');
    const { reference } = received;
    if (!this.#fetcher.isVoted(reference)) return true;
    const stored = storeCopy();
    if (stored === undefined) return true;
    this.#fetcher.onArrived(reference, false);
    port.onVotable(reference, stored.batch.isConfig ? 'config' : 'batches');
    port.scheduleTurn();
    return true;
  }

  /** b+1 replicas have voted for a proposal with this batch. If it is unsigned, this allows a vote, and returns true. */
  allowVotes(stored: StoredBatch | undefined): boolean {
    if (stored?.state !== 'unsigned') return false;
    const { reference, isConfig } = stored.batch;
    this.#store.keepForWindow(stored);
    this.#dependencies.port.onVotable(reference, isConfig ? 'config' : 'batches');
    return true;
  }

  /** A copy with a valid signature has arrived. If the batch is stored without one, this adds and journals it. */
  addSignature(received: ReceivedBatch): void {
    const stored = this.#store.get(received.reference.digest);
    if (stored === undefined) return;
    writeSignature(stored.batch, signatureOf(received));
    this.#store.journal(stored);
  }
}

/** True if correct replicas may hold batches without a valid signature in this epoch. */
function mayHaveUnsigned({ faultModel, strictBlocks }: PayloadOptions): boolean {
  return faultModel.name === 'byzantine' && !strictBlocks;
}

type HeadRules = Pick<PayloadOptions, 'strictBlocks' | 'configSequence'>;

/**
 * The field `configSequence` of an own batch (`batch.ts`). It has the height up to which admission has searched the
 * chain, unless earlier versions may take part, which expect the sequence of the config there.
 */
export function configSequenceField(rules: HeadRules, searchedHeight: number): number {
  return rules.strictBlocks ? searchedHeight : rules.configSequence;
}

/** Earlier versions ignore such a batch, so all replicas do while those may take part. */
export function namesAnotherConfig(rules: HeadRules, { configSequence }: ReceivedBatch): boolean {
  return !rules.strictBlocks && configSequence !== rules.configSequence;
}

/** True for a peer that attests no batch that it has seen in a proposal. Its attestation is not waited for. */
export function omitsAttestations({ transport }: PayloadDependencies, peer: ReplicaId): boolean {
  return (
    transport.isConnected(peer) && transport.peerInfo(peer).protocol < acknowledgementProtocolMin
  );
}
