/**
 * Brings the envelopes of each batch to all orderers.
 *
 * A proposal of the primary names batches only by their digests, so that the primary need not send the bytes of all
 * clients. But a replica may vote only for batches that it has. So each orderer, the *origin*, sends its own batches to
 * all others as soon as it has sealed them. Waiting for requests would cost a round trip before any replica can vote.
 *
 * A batch can still be missing: a connection breaks, or a faulty origin sends it to only some replicas. Then the
 * replica fetches it from any *holder*. It learns of holders from *attestations*, in which a replica says that it has
 * a batch and has found it valid, and from the votes for a proposal that names the batch.
 *
 * This file connects the parts to each other and to the channel:
 *
 * - `batch-sender.ts` sends the own batches at the pace of the links.
 * - `batch-receiver.ts` checks a batch that arrives, and `batch-store.ts` keeps it.
 * - `batch-life.ts` decides when a stored batch may be proposed and voted for. Read it next.
 * - `batch-fetcher.ts` requests missing batches, and `batch-server.ts` answers such requests.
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
import { BatchSender } from './batch-sender.ts';
import { BatchServer } from './batch-server.ts';
import { BatchStore } from './batch-store.ts';
import { UnsignedBatches } from './earlier-versions.ts';
import { signBatch } from './origin-signature.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

export class PayloadStage {
  readonly life: BatchLife;
  readonly receiver: BatchReceiver;
  readonly sender: BatchSender;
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
      ...port,
      sendRequest: (holder, digest) => {
        if (holder === options.self || !transport.isConnected(holder)) return false;
        const request = new ByteWriter(32).digest(digest).finish();
        return transport.send(holder, frameKinds.payloadRequest, request);
      },
      hasRoom: (id, holder) => this.receiver.findAccount(id, holder) !== undefined,
      isCertain: (id) => attestations.countOffers(id) > options.faultModel.b,
      isPrimary: () => port.primary() === options.self,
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
    this.sender = new BatchSender(options, dependencies, store, life);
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
    const { server, sender } = this;
    return this.hasUnorderedBatches || server.isBusy || sender.isSending || this.#fetcher.isBusy;
  }

  get hasUnorderedBatches(): boolean {
    return this.#store.unordered.size > 0;
  }

  /** True while an own batch waits for its signature, or for the links. */
  get isPublishing(): boolean {
    return this.#beingSigned.length > 0 || this.sender.isSending;
  }

  /** Signs an own batch, sends it to all orderers, and journals it. */
  publish(batch: Batch): void {
    if (batch.reference.origin !== this.#options.self)
      assert.fail('an orderer signs only its own batches');
    this.#beingSigned.push(batch);
    signBatch(this.#options, this.#dependencies, batch, () => {
      // A key in a device signs later, and `dropObsoleteBeforeSigning` may have given the batch up by then.
      if (this.#beingSigned[0] !== batch) return;
      this.#beingSigned.shift();
      this.sender.send(batch);
    });
  }

  /**
   * An orderer that has lost its disk has forgotten which numbers it had given to its batches. One of those batches may be
   * ordered while a new one with the same number waits for its signature, and the new one can then never take effect. This
   * gives such batches up, and adds them to `obsolete`, so that their envelopes are admitted again.
   */
  dropObsoleteBeforeSigning(obsolete: Reference[]): void {
    if (this.#beingSigned.length === 0) return;
    this.#beingSigned = this.#beingSigned.filter(({ reference }) => {
      const isUseful = this.#dependencies.port.canTakeEffect(reference);
      if (!isUseful) obsolete.push(reference);
      return isUseful;
    });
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
   * Gets the batches that the core needs before it can vote for a proposal. `voters` are the replicas that are known to
   * support that proposal. `areVoted` is true if b+1 replicas have voted for it, and so at least one correct replica.
   *
   * A proposal may name a batch whose number has taken effect before. That batch adds nothing to a block, and all replicas
   * may have deleted it, so waiting for it could stop the channel. Such a reference gets a vote without its payload.
   *
   * A faulty primary can exploit that. It proposes an *alias*: a used number together with the digest of another batch,
   * which still waits. The alias is decided, because nobody checks its digest. So a batch is never found by its digest alone,
   * or the alias would change the state of the waiting batch.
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
   * Chooses whom to ask for a missing batch. A correct primary has all that it proposes, so it is asked first, and then the
   * other known holders. The origin follows them, because it has already failed to deliver the batch. All remaining replicas
   * come last: a faulty primary may have given its own batch to all but this one, which then knows no correct holder.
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

  /**
   * Call when the journal is replayed. This orderer may have crashed before an own batch had reached the others, so it sends
   * all that are not ordered again.
   */
  resume(): void {
    for (const { batch, state } of this.#store.unordered)
      if (batch.reference.origin === this.#options.self && state !== 'unsigned')
        this.sender.broadcast(batch);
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
