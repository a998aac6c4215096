/**
 * The life of a batch at one replica. This is the only file that changes the state of a batch.
 *
 *      arrives, signed by its origin, and is journalled
 *        │
 *        ▼
 *      held ──► verifying ──► (deleted)   An envelope is invalid. The origin is banned.
 *        │          │
 *        ▼          │
 *      valid ◄──────┘     This replica has verified the envelopes, or b+1 replicas attest them. A batch
 *        │                of one small envelope is verified by all, without attestations (`isVerifiedByAll`).
 *        │
 *        ▼
 *      ready              Enough replicas attest it that all can vote for it, and its number can take effect next.
 *        │                The core proposes it, votes for it, and suspects a primary that does not.
 *        ├──► obsolete ──► (deleted)      Its number can no longer take effect.
 *        ▼
 *      ordered            It has taken effect in a decided sequence.
 *        │
 *        ▼
 *      settled ──► (deleted)              Its block is in the ledger. It is kept a while for peers that lag.
 *
 * An own batch begins as `valid`, because admission has verified its envelopes. Until it is sent, it becomes neither
 * ready nor late. A decision leads to `ordered` or `obsolete` from any earlier state. A config that is not valid by this
 * replica's clock stays `held`, and is tried again (`batch-verifier.ts`).
 *
 * Two things happen to a batch without changing its state:
 *
 * - If a proposal *needs* a batch that is only `valid`, the core is told that it may vote for that proposal.
 * - A valid batch that is *late* is attested, which offers it to the replicas that lack it. From then on the primary
 *   is blamed for it only while it is *acknowledged*: so many attest it that the primary can get it.
 *
 * Two limits explain most conditions below:
 *
 * - The *window* W. The numbers of an origin's batches take effect in any order, but at most W above the highest one
 *   that has. With W = 256 and batch 10 as the highest, batch 266 *can take effect next*. Batch 300 *can take effect*
 *   only later, so it cannot become `ready` yet. A second batch with the number 10 never can, and is `obsolete`.
 *   The journal keeps a batch until the end of the window of sequences that was open when it was written. One that is
 *   needed for longer is written again at a checkpoint (`onCheckpoint`).
 * - The *registers*. A replica attests a batch by writing its ID into a register at each peer, which the origin and the
 *   number select (`attestations.ts`). A register holds one ID. If two batches need the same one, as number 7 of two
 *   incarnations does, one waits until the other can no longer take effect (`#attest`).
 *
 * Before `begin`, the state of a stored batch is `unsigned`. Only a batch of an earlier version stays in that
 * state (`earlier-versions.ts`).
 */

import { strict as assert } from 'node:assert';
import { comesBefore } from '../consensus/references.ts';
import type { Attestation, BatchId, Digest, Reference, ReplicaId } from '../consensus/types.ts';
import type { Attestations } from './attestations.ts';
import type { Batch } from './batch.ts';
import { type BatchState, type BatchStore, isUnordered, type StoredBatch } from './batch-store.ts';
import { BatchVerifier, type Verdict } from './batch-verifier.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

/** The batches that a decided sequence names: those that take effect, and the others. */
type OrderedSequence = {
  readonly sequence: number;
  readonly effective: readonly Reference[];
  readonly obsolete: readonly Reference[];
};

/** A valid batch is late after this many ticks. */
const lateTicks = 4;

/**
 * A batch becomes late even if it is in a proposal. Otherwise a faulty primary could propose it to one backup only, and the
 * others would never see it acknowledged.
 */
const isLate = ({ state, stateTicks }: StoredBatch): boolean =>
  (state === 'valid' || state === 'ready') && stateTicks >= lateTicks;

/** A faulty origin can fill its queue at the verifiers of the backups, and so hold up a proposal of a correct primary. */
const isStuckInQueue = ({ state, stateTicks, isNeeded, isUrgent }: StoredBatch): boolean =>
  state === 'verifying' && isNeeded && !isUrgent && stateTicks >= lateTicks;

/**
 * Decides which of two batches gets the register that they share. Only their IDs count, because all correct replicas must
 * choose alike, or neither batch is acknowledged. The later incarnation goes first, so that nothing that an origin has sent
 * before a crash can hold up its present batches.
 */
const goesFirst = (a: BatchId, b: BatchId): boolean =>
  a.incarnation === b.incarnation ? comesBefore(a, b) : a.incarnation > b.incarnation;

export class BatchLife {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #store: BatchStore;
  readonly #attestations: Attestations;
  readonly #verifier: BatchVerifier;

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
    this.#verifier = new BatchVerifier(options, dependencies, attestations);
  }

  /** Begins the life of a batch that has just been stored with the signature of its origin. */
  begin(stored: StoredBatch): void {
    if (stored.state !== 'unsigned') assert.fail('the life of a batch begins once');
    const { self, verify } = this.#options;
    const { reference, isConfig } = stored.batch;
    if (reference.origin === self || (verify === 'none' && !isConfig)) this.#enter(stored, 'valid');
    else this.#enter(stored, 'held');
    this.#advance(stored);
  }

  onSent(stored: StoredBatch): void {
    stored.isUnsent = false;
    if (this.#store.unordered.has(stored)) this.#advance(stored);
  }

  onAttestation(from: ReplicaId, attestation: Attestation): void {
    const stored = this.#store.get(attestation.digest);
    if (stored === undefined) return;
    this.#verifier.onAttestation(from, stored);
    this.#advance(stored);
  }

  /**
   * A proposal names this batch, and the core cannot vote for it yet. Attestations are usually on their way then, so
   * the batch is verified only in the next tick.
   *
   * A config may be valid at other replicas and not here. Their attestations may never come, because a faulty origin can
   * occupy the register with another batch. So votes count in their place: the `voters` vouch for the config like
   * attesters, and it needs no validation if b+1 replicas have voted (`isVoted`), of which one is correct.
   */
  onNeeded(stored: StoredBatch, isVoted: boolean, voters?: readonly ReplicaId[]): void {
    stored.isNeeded = true;
    const { state, batch } = stored;
    const isHeldConfig = state === 'held' && batch.isConfig;
    if (isHeldConfig && !isVoted) this.#verify(stored, voters);
    else if (isHeldConfig || state === 'valid' || state === 'ready') this.#allowVotes(stored);
  }

  /** Returns the stored batches that have become obsolete by this sequence. */
  onOrdered({ sequence, effective, obsolete: named }: OrderedSequence): Reference[] {
    for (const { digest } of effective) {
      const stored = this.#store.get(digest) ?? assert.fail('a batch that takes effect is stored');
      this.#enter(stored, 'ordered');
      this.#store.moveToOriginAccount(stored);
    }
    return this.#endObsolete(this.#store.unordered, sequence, ({ digest }) =>
      named.some((each) => each.digest === digest),
    );
  }

  /** The block with these batches is in the ledger. */
  onAppended(effective: readonly Reference[], sequence: number): void {
    for (const { digest } of effective) {
      const stored = this.#store.get(digest);
      if (stored?.state === 'ordered') this.#enter(stored, 'settled', sequence);
    }
  }

  /** A state transfer has skipped the sequences up to this one. Returns the batches that are obsolete now. */
  onStateTransfer(sequence: number): Reference[] {
    const unsettled = [...this.#store.all].filter(({ endSequence }) => endSequence === 0);
    return this.#endObsolete(unsettled, sequence, () => true);
  }

  /** A checkpoint is stable. The journal is about to drop the batches that it keeps for lower sequences. */
  onCheckpoint(sequence: number): void {
    for (const stored of this.#store.all) {
      const { state, batch, endSequence, journalled } = stored;
      // A peer that lags below the checkpoint needs a state transfer anyway.
      const isPassed = state === 'obsolete' && endSequence <= sequence;
      // It was stored for a proposal, or sent by a faulty origin. No open sequence has a vote of this replica for it.
      const isAbandoned =
        journalled < sequence && isUnordered(state) && !this.#canBecomeReady(state, batch);
      if (isPassed || isAbandoned) this.#delete(stored);
      else if (journalled < sequence && (state !== 'settled' || endSequence >= sequence))
        this.#store.keepForWindow(stored);
    }
  }

  /** An envelope of this batch is invalid. No correct replica has sealed or attested it. */
  reject({ origin, digest }: Reference): void {
    this.#store.remember(digest);
    for (const replica of new Set([origin, ...this.#attestations.attestersOf(digest)]))
      this.#dependencies.port.ban(replica, 'inadmissible-batch');
  }

  tick(): void {
    for (const stored of this.#store.unordered) {
      if (stored.isUnsent) continue;
      stored.stateTicks++;
      this.#advance(stored);
      if (isLate(stored)) this.#attest(stored);
      else if (isStuckInQueue(stored)) this.#verify(stored);
    }
  }

  /**
   * The ready batches for which the primary is not to blame at present, if there are any. The primary has acknowledged
   * a batch that it has proposed.
   */
  findUnacknowledged(): ReadonlySet<Digest> | undefined {
    let digests: Set<Digest> | undefined;
    for (const stored of this.#store.unordered) {
      const { batch, state } = stored;
      if (state !== 'ready' || !isLate(stored)) continue;
      if (this.#dependencies.port.isProposed(batch.reference)) continue;
      if (!this.#verifier.isAcknowledged(batch))
        digests = (digests ?? new Set()).add(batch.reference.digest);
    }
    return digests;
  }

  /** Takes the steps towards `ready` that are possible now. */
  #advance(stored: StoredBatch): void {
    if (stored.state === 'held' || stored.state === 'verifying') {
      if (this.#verifier.isAttested(stored.batch)) this.#enter(stored, 'valid');
      else if (stored.state === 'held' && this.#verifier.isDue(stored)) this.#verify(stored);
    }
    if (stored.state === 'valid' && !stored.isUnsent && this.#isReady(stored.batch))
      this.#enter(stored, 'ready');
  }

  #isReady(batch: Batch): boolean {
    return (
      this.#verifier.isValidForOthers(batch) &&
      this.#dependencies.port.canTakeEffectNext(batch.reference) &&
      this.#store.mayAddReady(batch.reference.origin)
    );
  }

  #canBecomeReady(state: BatchState, { reference, isConfig }: Batch): boolean {
    const isRefused = state === 'unsigned' || (state === 'held' && isConfig);
    return !isRefused && this.#dependencies.port.canTakeEffectNext(reference);
  }

  #verify(stored: StoredBatch, voters: readonly ReplicaId[] = []): void {
    const verdict = this.#verifier.verify(stored, voters);
    if (!(verdict instanceof Promise)) {
      this.#onVerdict(stored, verdict);
      return;
    }
    stored.isUrgent = stored.isNeeded;
    this.#enter(stored, 'verifying');
    verdict
      .then((result) => {
        if (this.#store.get(stored.batch.reference.digest) !== stored) return;
        this.#onVerdict(stored, result);
        this.#dependencies.port.scheduleTurn();
      })
      .catch(this.#dependencies.onFatal);
  }

  #onVerdict(stored: StoredBatch, verdict: Verdict): void {
    const isOpen = stored.state === 'held' || stored.state === 'verifying';
    if (verdict === 'valid') {
      if (!this.#verifier.isVerifiedByAll(stored.batch)) this.#attest(stored);
      if (isOpen) this.#enter(stored, 'valid');
      this.#advance(stored);
    } else if (verdict === 'invalid' && isOpen) {
      this.#delete(stored);
      this.reject(stored.batch.reference);
    } else if (verdict === 'left-to-the-block' && stored.isNeeded) this.#allowVotes(stored);
  }

  /**
   * Finds the batches whose numbers can no longer take effect, makes them `obsolete`, and returns them.
   *
   * Such a batch is not deleted at once, because a peer that lags may still ask for it. But it must not stay in one of the
   * accounts for offered batches (`batch-store.ts`). A faulty origin could otherwise fill those with batches that it then
   * makes obsolete, and leave no room for the ones that the primary has to order. So the batch moves to the account of its origin.
   *
   * That account was full, or the batch would have been there from the start. So a batch that moves is kept only if a proposal
   * or the decision names it, because no peer will ask for another one. The window bounds the number of those.
   */
  #endObsolete(
    batches: Iterable<StoredBatch>,
    sequence: number,
    mayBeInDecision: (reference: Reference) => boolean,
  ): Reference[] {
    const { port } = this.#dependencies;
    const obsolete: Reference[] = [];
    for (const stored of batches) {
      const { reference } = stored.batch;
      if (port.canTakeEffect(reference)) continue;
      this.#enter(stored, 'obsolete', sequence);
      obsolete.push(reference);
      if (!this.#store.moveToOriginAccount(stored)) continue;
      const isNamed = stored.isNeeded || port.isProposed(reference) || mayBeInDecision(reference);
      if (!isNamed) this.#delete(stored);
    }
    return obsolete;
  }

  /**
   * Changes the state of a batch, and tells those that wait for the new state. Each replica attests a valid config, even if
   * it has not validated it itself, because a config becomes `ready` only with more attestations than other batches need.
   */
  #enter(stored: StoredBatch, state: BatchState, endSequence = 0): void {
    this.#store.move(stored, state, endSequence);
    this.#verifier.onStateChange(stored);
    const { reference, isConfig } = stored.batch;
    if (state === 'valid' && isConfig) this.#attest(stored);
    if (state === 'ready') this.#dependencies.port.onReady(reference, isConfig);
    else if (state === 'valid' && stored.isNeeded) this.#allowVotes(stored);
  }

  #delete(stored: StoredBatch): void {
    this.#verifier.forget(stored.batch);
    this.#store.delete(stored);
  }

  /**
   * Tells the core that it may vote for proposals with this batch. A vote promises that this replica can deliver the batch
   * until the sequence is over. But at a checkpoint, `onCheckpoint` deletes old batches that cannot become `ready`. So such a
   * batch is written to the journal again before the vote, which makes it a recent one.
   */
  #allowVotes(stored: StoredBatch): void {
    const { batch } = stored;
    if (!this.#canBecomeReady(stored.state, batch)) this.#store.keepForWindow(stored);
    this.#dependencies.port.onVotable(batch.reference, batch.isConfig ? 'config' : 'batches');
  }

  /**
   * Tells all replicas that this one has the batch, and has found it valid.
   *
   * An attestation overwrites a register at each peer, and two batches can need the same register: number 7 of an origin from
   * before its restart, and number 7 from after it. If they overwrote each other in turn, or each replica kept another one,
   * neither would collect enough attestations. So the batch in the register keeps it while it can still take effect, with two
   * exceptions: this replica no longer stores it, or the new batch goes first (`goesFirst`). A late batch tries again in each tick.
   */
  #attest(stored: StoredBatch): void {
    const { port } = this.#dependencies;
    const { state, batch } = stored;
    const { reference } = batch;
    // A batch beyond the window would take the register of the batch W numbers below it, which is needed first.
    if (isUnordered(state) && !port.canTakeEffectNext(reference)) return;
    const current = this.#attestations.inRegister(this.#options.self, reference);
    if (current?.digest === reference.digest) return;
    if (current !== undefined && port.canTakeEffect(current)) {
      // The verdict on a batch can arrive after its decision. It then displaces none that still waits.
      if (!isUnordered(state)) return;
      if (this.#store.get(current.digest) !== undefined && goesFirst(current, reference)) return;
    }
    const { origin, incarnation, number, digest } = reference;
    const attestation = { kind: 'attest', origin, incarnation, number, digest } as const;
    this.#attestations.add(this.#options.self, attestation);
    port.attest(attestation);
  }
}
