/**
 * Distributes batches: sends own ones to all orderers, receives those of others, and fetches missing ones from any
 * holder. This file connects the parts to the channel. `batch-life.ts` shows what becomes of a batch.
 *
 * Batches are written to all peers, and only missing ones are requested. Requesting every batch from its
 * origin would take a round trip before any replica can vote.
 */

import { strict as assert } from 'node:assert';
import { isSameReference } from '../consensus/references.ts';
import type { Attestation, Digest, Reference, ReplicaId } from '../consensus/types.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { PeerId } from '../transport/transport.ts';
import { Attestations } from './attestations.ts';
import type { Batch } from './batch.ts';
import { BatchFetcher } from './batch-fetcher.ts';
import { BatchLife } from './batch-life.ts';
import { BatchReceiver } from './batch-receiver.ts';
import { BatchServer } from './batch-server.ts';
import { BatchStore } from './batch-store.ts';
import { UnsignedBatches } from './earlier-versions.ts';
import { signBatch } from './origin-signature.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

export class PayloadStage {
  readonly life: BatchLife;
  readonly receiver: BatchReceiver;
  readonly server: BatchServer;
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #attestations: Attestations;
  readonly #fetcher: BatchFetcher;
  readonly #unsigned: UnsignedBatches;
  /** Own batches that wait for their signature, oldest first. They are not in the store, so no peer can get them. */
  #beingSigned: Batch[] = [];

  constructor(options: PayloadOptions, dependencies: PayloadDependencies) {
    const { transport, port, timers, trace } = dependencies;
    const store = new BatchStore(options, dependencies);
    const attestations = new Attestations(options.n, options.window);
    const fetcher = new BatchFetcher(options, {
      sendRequest: (holder, digest) => {
        if (holder === options.self || !transport.isConnected(holder)) return false;
        const request = new ByteWriter(32).digest(digest).finish();
        return transport.send(holder, frameKinds.payloadRequest, request);
      },
      canTakeEffect: (id) => port.canTakeEffect(id),
      hasRoom: (id, holder) => this.receiver.findAccount(id, holder) !== undefined,
      isCertain: (id) => attestations.countOffers(id) > options.faultModel.b,
      isPrimary: () => port.primary() === options.self,
      onObsolete: (reference) => port.onVotable(reference, 'any'),
      roundTicks: () => port.roundTicks(),
      nowMs: () => timers.nowMs(),
      trace,
    });
    const life = new BatchLife(options, dependencies, store, attestations);
    this.#options = options;
    this.#dependencies = dependencies;
    this.#store = store;
    this.#attestations = attestations;
    this.#fetcher = fetcher;
    this.#unsigned = new UnsignedBatches(options, dependencies, store, fetcher);
    this.server = new BatchServer(options, dependencies, store, attestations);
    this.life = life;
    this.receiver = new BatchReceiver(options, dependencies, {
      store,
      life,
      fetcher,
      attestations,
      unsigned: this.#unsigned,
    });
  }

  /** The batch with this digest, if it is stored here. */
  get(digest: Digest): Batch | undefined {
    return this.#store.get(digest)?.batch;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.hasUnorderedBatches || this.server.isBusy || this.#fetcher.isBusy;
  }

  get hasUnorderedBatches(): boolean {
    return this.#store.unordered.size > 0;
  }

  get isSigning(): boolean {
    return this.#beingSigned.length > 0;
  }

  /** Signs an own batch, sends it to all orderers, and journals it. */
  publish(batch: Batch): void {
    if (batch.reference.origin !== this.#options.self)
      assert.fail('an orderer signs only its own batches');
    this.#beingSigned.push(batch);
    signBatch(this.#options, this.#dependencies, batch, () => {
      // It has become obsolete meanwhile.
      if (this.#beingSigned[0] !== batch) return;
      this.#beingSigned.shift();
      this.#broadcast(batch);
      // The store journals it.
      const stored = this.#store.add(batch, this.#store.originAccounts[this.#options.self]!);
      this.life.begin(stored);
    });
  }

  /**
   * Gives up the batches that wait for their signature and can no longer take effect, and adds them to `obsolete`. After
   * the loss of its disk, an orderer can find their numbers taken by batches that it had sealed before.
   */
  dropObsoleteBeforeSigning(obsolete: Reference[]): void {
    if (this.#beingSigned.length === 0) return;
    this.#beingSigned = this.#beingSigned.filter(({ reference }) => {
      const isUseful = this.#dependencies.port.canTakeEffect(reference);
      if (!isUseful) obsolete.push(reference);
      return isUseful;
    });
  }

  #broadcast({ bytes, split, envelopesHash }: Batch): void {
    this.#dependencies.transport.broadcastPayload([bytes], split, envelopesHash);
  }

  /** Receives a request for a batch, or a response. False if no correct replica would send it. */
  onFrame(peer: PeerId, kind: number, bytes: Uint8Array): boolean {
    if (kind !== frameKinds.payloadRequest) return this.receiver.onResponse(peer, bytes);
    const reader = new ByteReader(bytes);
    const digest = reader.digest();
    if (!reader.isComplete()) return false;
    this.server.onRequest(peer, digest);
    return true;
  }

  /** Receives an attestation, which is also an offer: `from` has the batch. */
  onAttestation(from: ReplicaId, attestation: Attestation): void {
    this.#attestations.add(from, attestation);
    this.life.onAttestation(from, attestation);
    const isMissing = this.#store.isMissing(attestation.digest);
    if (isMissing && this.#dependencies.port.canTakeEffect(attestation))
      this.#fetcher.onOffer(attestation, from);
  }

  /**
   * Gets batches that the core needs for a proposal. `voters`: the replicas that are known to support that proposal.
   * `areVoted`: b+1 replicas have voted for it.
   *
   * A batch whose number has taken effect adds nothing to a block, and perhaps no replica stores it any more. So it
   * gets a vote without its payload. That is why a faulty primary can get an *alias* decided: such a number with
   * the digest of another batch. Nothing that concerns an alias may touch that batch.
   */
  fetch(references: readonly Reference[], voters: readonly ReplicaId[], areVoted: boolean): void {
    const { port } = this.#dependencies;
    for (const reference of references) {
      if (!port.canTakeEffect(reference)) port.onVotable(reference, 'any');
      else this.#provide(reference, voters, areVoted);
    }
  }

  #provide(reference: Reference, voters: readonly ReplicaId[], areVoted: boolean): void {
    const stored = this.#store.get(reference.digest);
    const isAlias = stored !== undefined && !isSameReference(stored.batch.reference, reference);
    if (isAlias) return;
    if (areVoted && this.#unsigned.allowVotes(stored)) return;
    if (this.#store.isMissing(reference.digest)) this.#request(reference, voters, areVoted);
    // A batch that is neither missing nor stored is known to be invalid.
    else if (stored !== undefined) this.life.onNeeded(stored, areVoted, voters);
  }

  /**
   * A correct primary has all that it proposes, so it is asked first. In the end every replica is asked: a faulty
   * primary may have given its own batch to all but this one.
   */
  #request(reference: Reference, voters: readonly ReplicaId[], areVoted: boolean): void {
    const { digest, origin } = reference;
    const known = [
      this.#dependencies.port.primary(),
      ...this.#attestations.attestersOf(digest),
      ...voters,
    ];
    const holders = [
      ...known.filter((holder) => holder !== origin),
      origin,
      ...Array(this.#options.n).keys(),
    ];
    this.#fetcher.onNeeded(reference, holders, areVoted);
  }

  /** Ends the replay: sends the own batches that are not ordered to all orderers again. */
  resume(): void {
    for (const { batch, state } of this.#store.unordered)
      if (batch.reference.origin === this.#options.self && state !== 'unsigned')
        this.#broadcast(batch);
    if (this.hasUnorderedBatches) this.#dependencies.port.scheduleTurn();
  }

  /** Releases all buffers. */
  clear(): void {
    this.#store.clear();
  }

  tick(): void {
    this.server.tick();
    this.#fetcher.tick();
    this.life.tick();
  }
}
