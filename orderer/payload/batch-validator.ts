/**
 * Decides which stored batches are valid, so that this replica may vote for them: those that it
 * verified itself, and those that b+1 replicas attest. It attests the batches that it verified for
 * others. An attestation is also an offer: peers that lack the batch can request it here.
 *
 * Two kinds of batches are not attested at first. Where the writers are `anyone`, every orderer
 * derives the same verdict from the bytes. And every orderer verifies a batch of one envelope
 * itself, which is faster than waking it for an attestation. Their holders attest such batches once
 * they are 50 ms overdue. Otherwise an origin that sends a batch to one orderer only could make
 * correct primaries look unfair. Orderers of earlier versions wait for that attestation, so a single
 * envelope takes 50 ms longer while the quorum needs one of them.
 */
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { Attestation, Digest, Reference, ReplicaId } from '../consensus/types.ts';
import { Attestations } from './attestations.ts';
import type { BatchFetcher } from './batch-fetcher.ts';
import type { BatchStore, StoredBatch } from './batch-store.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';
import type { Provenance } from './provenance.ts';
import { VerificationSchedule } from './verification-schedule.ts';

/**
 * Ticks after which this replica attests a valid batch that is still not ordered: if at most f
 * replicas attest it, and in any case.
 */
const lateAttestationTicks = { fewAttesters: 5, always: 100 };
/**
 * Ticks between two validations of configs from one origin. Each takes milliseconds, and sending a
 * config costs nothing.
 */
const configIntervalTicks = 10;
/**
 * Age at which a verified batch is ready without attestations. They may never come: a batch of its origin's
 * next incarnation can have taken their registers.
 */
const attestationWaitTicksMax = 500;
/** Hashing a larger envelope at every replica takes longer than an attestation. */
const loneEnvelopeBytesMax = 32 << 10;

/** The replicas that verify a batch. In the fault model `crash` its origin is a weak quorum. */
export function verifiersOf({
  writers,
  verify,
  faultModel,
}: ChannelSettings): PayloadOptions['verify'] {
  const isOriginEnough = faultModel === 'crash' && verify === 'weak-quorum';
  return writers === 'anyone' || isOriginEnough ? 'none' : verify;
}

export class BatchValidator {
  readonly #options: Pick<PayloadOptions, 'self' | 'faultModel' | 'verify'>;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #provenance: Provenance;
  readonly #fetcher: BatchFetcher;
  readonly #attestations: Attestations;
  readonly #schedule: VerificationSchedule;
  /** By origin: ticks until another config of it may be validated. */
  readonly #configCooldownTicks: number[];
  /** Config batches that this replica does not attest. */
  readonly #hazards = new WeakSet<StoredBatch>();

  constructor(
    options: PayloadOptions,
    dependencies: PayloadDependencies,
    store: BatchStore,
    provenance: Provenance,
    fetcher: BatchFetcher,
  ) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#store = store;
    this.#provenance = provenance;
    this.#fetcher = fetcher;
    const { self, n, faultModel, verify, window } = options;
    this.#attestations = new Attestations(n, window);
    this.#configCooldownTicks = Array.from({ length: n }, () => 0);
    this.#schedule = new VerificationSchedule(
      { self, n, verifierCount: verify === 'all' ? n : faultModel.b },
      (peer) => dependencies.transport.isConnected(peer),
    );
  }

  /** Replicas that attest this batch. Its origin vouches for it even without an attestation. */
  attestersOf(digest: Digest): readonly ReplicaId[] {
    return this.#attestations.attestersOf(digest);
  }

  /** Records an attestation, whether or not the batch is stored here. */
  onAttestation(from: ReplicaId, attestation: Attestation): void {
    this.#attestations.add(from, attestation);
    const stored = this.#store.get(attestation.digest);
    if (stored === undefined) return;
    this.#schedule.onAttestation(from, attestation.origin, stored.ageTicks);
    this.updateValidity(stored);
  }

  /** Validates a batch that arrived, or leaves that to `tick`. */
  onReceived(stored: StoredBatch): void {
    this.updateValidity(stored);
    if (stored.isValid || stored.isConfig) return;
    if (this.#isLoneEnvelope(stored) || this.#schedule.isDueAtOnce(stored.batch.reference.origin))
      this.#verify(stored);
  }

  /**
   * Every replica verifies a batch of one envelope for itself, which takes less time than waking it
   * for an attestation. Such a batch is attested only when it is late, like one without signatures.
   */
  #isLoneEnvelope({ batch, isConfig }: StoredBatch): boolean {
    const isSmall = batch.reference.count === 1 && batch.envelopes.length <= loneEnvelopeBytesMax;
    return isSmall && !isConfig && this.#options.verify === 'weak-quorum';
  }

  /**
   * Marks a batch as valid once b+1 replicas attest it. Its origin counts by its push or signature.
   */
  updateValidity(stored: StoredBatch): void {
    if (stored.awaitsAttestations && this.#hasWeakQuorum(stored)) this.reportReady(stored);
    if (stored.isValid) return;
    if (stored.isConfig) {
      this.#validateConfig(stored);
      return;
    }
    const { verify } = this.#options;
    if (verify === 'none' || (verify === 'weak-quorum' && this.#hasWeakQuorum(stored)))
      this.markValid(stored);
    else this.#explain('batch not ready', 'too few replicas attest it', stored);
  }

  #hasWeakQuorum({ batch, isValid }: StoredBatch): boolean {
    const { digest, origin } = batch.reference;
    const others = this.attestersOf(digest).filter((replica) => replica !== origin);
    if (isValid && origin !== this.#options.self) others.push(this.#options.self);
    return 1 + others.length > this.#options.faultModel.b;
  }

  #explain(message: string, reason: string, { batch }: StoredBatch): void {
    const { origin, number } = batch.reference;
    this.#dependencies.trace?.(message, { reason, origin, number });
  }

  /**
   * Validates a config batch. All replicas get the same result, except for a restart that comes too
   * soon by this replica's clock: then it waits for b+1 attestations. So does a config with a
   * hazard, whose origin is not banned: it may be a correct orderer of an earlier version.
   */
  #validateConfig(stored: StoredBatch): void {
    const { reference, envelopes } = stored.batch;
    const { origin } = reference;
    if (this.#hasWeakQuorum(stored)) {
      this.markValid(stored);
      return;
    }
    if (this.#hazards.has(stored)) return;
    if ((this.#configCooldownTicks[origin] as number) > 0) {
      this.#explain('config not validated yet', 'its origin sent another one just now', stored);
      return;
    }
    this.#configCooldownTicks[origin] = configIntervalTicks;
    const rejection = this.#dependencies.port.validateConfig(envelopes, origin);
    if (rejection !== undefined) this.#explain('config not valid', rejection, stored);
    if (rejection === 'hazard') this.#hazards.add(stored);
    else if (rejection !== undefined && this.#options.faultModel.name === 'hybrid')
      this.#onInvalidHybridConfig(stored, rejection === 'restart-too-soon');
    else if (rejection !== 'restart-too-soon')
      this.#onVerified(stored, Uint8Array.of(rejection ? 0 : 1));
  }

  /**
   * In the fault model `hybrid`, the vote of a single correct replica can bind all later views, and the
   * config may have been valid by that replica's clock. So a proposed config is ready nevertheless, and
   * any other may arrive again. Its validation after the decision uses the agreed time.
   */
  #onInvalidHybridConfig(stored: StoredBatch, isTooSoon: boolean): void {
    const { digest, origin } = stored.batch.reference;
    if (stored.isProposed) this.markValid(stored);
    else if (!isTooSoon) {
      this.#store.drop(digest);
      this.#dependencies.port.ban(origin, 'inadmissible-batch');
    }
  }

  /** Marks a batch as valid and reports it as ready. */
  markValid(stored: StoredBatch): void {
    if (stored.isValid) return;
    stored.isValid = true;
    this.reportReady(stored);
  }

  /**
   * Marks a batch as valid whose signatures this replica has verified. If the others depend on attestations,
   * it is ready only when they have enough, or when a proposal references it. Until then the primary cannot
   * get it ordered, and the core would suspect the primary whenever the verifiers have a backlog.
   */
  markVerified(stored: StoredBatch): void {
    if (stored.isValid) return;
    stored.isValid = true;
    const othersNeedAttestations =
      this.#options.verify !== 'none' && !stored.isConfig && !this.#isLoneEnvelope(stored);
    stored.awaitsAttestations =
      othersNeedAttestations && !stored.isProposed && !this.#hasWeakQuorum(stored);
    if (stored.awaitsAttestations) return;
    const { self } = this.#options;
    // A primary proposes its own batches in their order, so the earlier ones can wait no longer.
    if (stored.batch.reference.origin === self && this.#dependencies.port.primary() === self) {
      for (const earlier of this.#store.unordered)
        if (earlier.awaitsAttestations && earlier.batch.reference.origin === self)
          this.reportReady(earlier);
    }
    this.reportReady(stored);
  }

  reportReady(stored: StoredBatch): void {
    stored.awaitsAttestations = false;
    // A settled batch may be deleted at any time, so the core must neither vote nor wait for it.
    if (!this.#store.waiting.has(stored)) return;
    this.#dependencies.port.onReady(stored.batch.reference, stored.isConfig);
  }

  tick(): void {
    this.#schedule.tick();
    for (const [origin, ticks] of this.#configCooldownTicks.entries())
      this.#configCooldownTicks[origin] = Math.max(0, ticks - 1);
    for (const stored of this.#store.waiting) {
      stored.ageTicks++;
      stored.idleTicks++;
      if (stored.isOrdered) continue;
      if (stored.awaitsAttestations && stored.ageTicks >= attestationWaitTicksMax)
        this.reportReady(stored);
      if (stored.isValid) {
        const { fewAttesters, always } = lateAttestationTicks;
        if (stored.idleTicks === fewAttesters || stored.idleTicks === always)
          this.#attestLate(stored);
      } else if (!stored.isVerifying && this.#isDue(stored)) this.#verify(stored);
    }
  }

  #isDue(stored: StoredBatch): boolean {
    if (this.#isLoneEnvelope(stored)) return true;
    const { origin, digest } = stored.batch.reference;
    return this.#schedule.isDue(origin, this.attestersOf(digest), stored.ageTicks);
  }

  #verify(stored: StoredBatch): void {
    const { reference, envelopes, lengths } = stored.batch;
    if (stored.isConfig) {
      this.updateValidity(stored);
      return;
    }
    const verdicts = this.#dependencies.signatureVerifiers?.verify(
      reference.origin,
      envelopes,
      lengths,
    );
    // The verifier's queue is full: other replicas attest the batch, or `tick` tries again.
    if (verdicts === undefined) {
      this.#explain('batch not verified yet', 'the queue for signatures is full', stored);
      return;
    }
    stored.isVerifying = true;
    if (verdicts instanceof Uint8Array) this.#onVerified(stored, verdicts);
    else {
      verdicts
        .then((verdicts) => {
          this.#onVerified(stored, verdicts);
          this.#dependencies.port.scheduleTurn();
        })
        .catch(this.#dependencies.onFatal);
    }
  }

  #onVerified(stored: StoredBatch, verdicts: Uint8Array): void {
    const { batch } = stored;
    const { digest, origin } = batch.reference;
    if (this.#store.get(digest) !== stored || stored.isOrdered) return;
    if (verdicts.some((good) => good === 0)) {
      this.#explain('batch rejected', 'an envelope is not valid', stored);
      this.reject(batch.reference);
    } else if (this.#provenance.canForward(batch)) {
      if (!this.#isLoneEnvelope(stored)) this.#attest(stored);
      this.markVerified(stored);
    } else if (this.#mayBeOnlyCopy(stored)) this.markValid(stored);
    else if (!stored.isValid) {
      // Another replica may have the same batch with a valid signature: drop only this copy.
      this.#explain('batch rejected', 'invalid signature of its origin', stored);
      this.#store.drop(digest);
      if (!stored.hadVotes) this.#dependencies.port.ban(origin, 'unsigned-batch');
    }
  }

  /**
   * True if a copy without its origin's signature may have got a vote before a restart. Its origin was proven
   * when it was journalled. With `verify: all`, only a config can get a vote without that signature.
   */
  #mayBeOnlyCopy({ batch, hadVotes, isConfig }: StoredBatch): boolean {
    if (!hadVotes || (this.#options.verify === 'all' && !isConfig)) return false;
    return this.#dependencies.port.isVotedFor(batch.reference.digest);
  }

  /** Rejects a batch with invalid envelopes, whichever replica sends it, and bans its origin. */
  reject({ digest, origin }: Reference): void {
    this.#store.reject(digest);
    this.#dependencies.port.ban(origin, 'inadmissible-batch');
  }

  #attest({ batch }: StoredBatch): void {
    const { origin, incarnation, number, digest } = batch.reference;
    this.#dependencies.port.attest({ kind: 'attest', origin, incarnation, number, digest });
  }

  /**
   * Attests a valid batch that is still not ordered, perhaps because no other replica has it.
   * Withdraws the batch if it lacks a valid signature, since it cannot be forwarded then.
   */
  #attestLate(stored: StoredBatch): void {
    const { reference } = stored.batch;
    // One of f+1 attesting replicas is correct and can send the batch, so this replica saves the
    // signature check, which is expensive under load. But they may have lost the batch in a crash:
    // if it still waits after `always` ticks, attest it anyway.
    const hasFewAttesters = this.attestersOf(reference.digest).length <= this.#options.faultModel.f;
    if (!hasFewAttesters && stored.idleTicks < lateAttestationTicks.always) return;
    const isOwn = reference.origin === this.#options.self;
    const isUnsigned = this.#provenance.awaitsSignature(stored.batch);
    if ((isOwn && !isUnsigned) || this.#provenance.canForward(stored.batch)) {
      this.#attest(stored);
      return;
    }
    const { port } = this.#dependencies;
    if (port.isVotedFor(reference.digest)) {
      // It may still be decided, and this may be the only copy: keep it and check again later.
      stored.idleTicks = 0;
      return;
    }
    this.#explain('batch withdrawn', 'without a valid signature it cannot be forwarded', stored);
    if (isUnsigned) {
      // Its origin may be correct, and still wait for the decision.
      this.#store.drop(reference.digest);
      port.onWithdrawn(reference);
      if (!isOwn) this.#fetcher.requestSigned(reference);
      return;
    }
    this.#store.settle(reference.digest, port.lowestPeerSequence());
    port.onWithdrawn(reference);
    if (!stored.hadVotes) port.ban(reference.origin, 'unsigned-batch');
  }
}
