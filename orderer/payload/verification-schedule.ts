/**
 * Decides when this replica verifies the signatures in a batch of another origin.
 *
 * Normally only the *verifiers* of the batch do that: the first b connected replicas after its origin. The others wait
 * for their attestations. If those are late, the next replicas *step in* and verify the batch themselves. The late
 * verifier is then *passed over*: it is not waited for again until it attests a batch of that origin in time.
 *
 * A faulty verifier can delay each batch by the whole wait. So that it cannot lengthen the wait, a replica computes it
 * only from the duration of its own verifications.
 */

import type { ReplicaId } from '../consensus/types.ts';
import type { SignatureVerifier } from '../verification/signature-verifier-pool.ts';
import type { Batch } from './batch.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

/**
 * The wait for the verifiers is the time for one `message`, plus a time for their work of at most `envelopeMax` for
 * each waiting envelope of the origin. The sum is at most `max`.
 */
const waitMs = { message: 4, envelopeMax: 0.5, max: 1000 } as const;

/** The verifiers may take this many times as long as this replica. */
const slownessMax = 6;

/**
 * The wait depends on the longest recent verification, whose remembered duration shrinks by this factor with each new
 * one. Using only the last duration made the wait too short under load: a tenth of all batches were verified twice.
 */
const durationDecay = 15 / 16;

/**
 * The primary verifies a batch at most this long after the first attestation for it. The batch may already be ready at
 * that attester, if faulty replicas have sent their attestations only there, and it would suspect a primary that
 * waits.
 */
const primaryWaitMsMax = 40;

/** The pause between two validations of one origin's configs. Each takes milliseconds, so a flood must be slowed. */
const configIntervalMs = 50;

type Verification = ReturnType<SignatureVerifier['verify']>;

/** When this replica verifies one batch. Times are on the monotonic clock. */
type Plan = {
  /** When the wait began, and how long it is for the first replica that steps in. */
  sinceMs: number;
  waitMs: number;
  /** The deadline of the primary, from `primaryWaitMsMax`. */
  latestMs: number;
  /** For a config: the highest number of attesters with which it has been validated. */
  attesterCount: number;
};

/** Batches are of similar size if their numbers of envelopes have equally many bits. */
const sizeClassOf = ({ reference }: Batch): number => Math.clz32(reference.count);

export class VerificationSchedule {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  /** The plans of the batches in the state `held`, which are neither valid nor being verified yet. */
  readonly #plans = new Map<Batch, Plan>();
  /** Plans that are kept after the verification has begun, to tell whether a passed-over verifier attests in time. */
  readonly #takenOver = new WeakMap<Batch, Plan>();
  /**
   * By origin: the number of envelopes in its held batches, its passed-over verifiers, and the earliest time at which
   * one of its configs may be validated.
   */
  readonly #origins: readonly { envelopes: number; passedOver: Set<ReplicaId>; configMs: number }[];
  /** The verifications that are under way here, oldest first. */
  readonly #running = new Set<{ readonly sinceMs: number }>();
  /** By size class: the duration of the longest recent verification here. It is 0 before the first one. */
  readonly #durationsMs = new Float64Array(32);

  constructor(options: PayloadOptions, dependencies: PayloadDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#origins = Array.from({ length: options.n }, () => ({
      envelopes: 0,
      passedOver: new Set(),
      configMs: Number.NEGATIVE_INFINITY,
    }));
  }

  add(batch: Batch): void {
    const origin = this.#origins[batch.reference.origin]!;
    origin.envelopes += batch.reference.count;
    const workMs = Math.min(
      slownessMax * this.#durationsMs[sizeClassOf(batch)]!,
      waitMs.envelopeMax * origin.envelopes,
    );
    this.#plans.set(batch, {
      sinceMs: this.#dependencies.timers.nowMs(),
      waitMs: batch.isConfig ? 0 : waitMs.message + workMs,
      latestMs: Number.POSITIVE_INFINITY,
      attesterCount: 0,
    });
  }

  remove(batch: Batch): void {
    if (this.#plans.delete(batch))
      this.#origins[batch.reference.origin]!.envelopes -= batch.reference.count;
  }

  /**
   * A timely attestation ends the passing over of its sender. Call only for a batch that is stored here, or a faulty
   * verifier could achieve that by attesting an invented one.
   */
  onAttestation(replica: ReplicaId, batch: Batch): void {
    const { port, timers } = this.#dependencies;
    const plan = this.#plans.get(batch) ?? this.#takenOver.get(batch);
    if (plan === undefined) return;
    const { passedOver } = this.#origins[batch.reference.origin]!;
    if (passedOver.has(replica) && !this.#isWaitOver(plan, 0, timers.nowMs()))
      passedOver.delete(replica);
    if (port.primary() === this.#options.self)
      plan.latestMs = Math.min(plan.latestMs, timers.nowMs() + primaryWaitMsMax);
  }

  /** Runs the verification of a batch, and notes how long it takes. */
  measure(batch: Batch, verify: () => Verification): Verification {
    const { timers } = this.#dependencies;
    const running = { sinceMs: timers.nowMs() };
    const end = (rows: Uint8Array): Uint8Array => {
      this.#running.delete(running);
      const earlierMs = durationDecay * this.#durationsMs[sizeClassOf(batch)]!;
      this.#durationsMs[sizeClassOf(batch)] = Math.max(earlierMs, timers.nowMs() - running.sinceMs);
      return rows;
    };
    const rows = verify();
    if (!(rows instanceof Promise)) return rows && end(rows);
    this.#running.add(running);
    return rows.then(end);
  }

  /** True if this replica must verify the held batch now. If it steps in, it passes over the late verifiers. */
  isDue(batch: Batch, attesters: readonly ReplicaId[]): boolean {
    const { n, verify, faultModel } = this.#options;
    const verifierCount = verify === 'all' ? n : faultModel.b;
    const { origin } = batch.reference;
    const { passedOver } = this.#origins[origin]!;
    const plan = this.#plans.get(batch)!;
    if (passedOver.size > 0) this.#takenOver.set(batch, plan);
    const preceding = this.#replicasBefore(origin);
    const rank = preceding.length - verifierCount;
    if (rank < 0) return true;

    // One replica steps in after the first wait, two more after the second, then four, in case many are silent.
    const wave = Math.floor(Math.log2(rank + 1));
    const nowMs = this.#dependencies.timers.nowMs();
    if (nowMs >= plan.latestMs) return true;
    if (!this.#isWaitOver(plan, wave, nowMs)) return false;
    for (const replica of preceding.slice(0, verifierCount + 2 ** wave - 1))
      if (!attesters.includes(replica)) passedOver.add(replica);
    return true;
  }

  /** The replicas between the origin and this one that can be expected to verify its batches. */
  #replicasBefore(origin: ReplicaId): ReplicaId[] {
    const { n, self } = this.#options;
    const { passedOver } = this.#origins[origin]!;
    const preceding: ReplicaId[] = [];
    for (let next = (origin + 1) % n; next !== self; next = (next + 1) % n)
      if (!passedOver.has(next) && this.#dependencies.transport.isConnected(next))
        preceding.push(next);
    return preceding;
  }

  /**
   * The wait is longer while this replica's own verifications are queueing. The verifiers are then probably under load
   * as well, and stepping in would only delay other batches.
   */
  #isWaitOver(plan: Plan, wave: number, nowMs: number): boolean {
    const [oldest] = this.#running;
    const backlogMs = nowMs - (oldest?.sinceMs ?? nowMs);
    const firstWaitMs = Math.min(Math.max(plan.waitMs, slownessMax * backlogMs), waitMs.max);
    return nowMs >= plan.sinceMs + (1 + wave) * firstWaitMs;
  }

  /**
   * True if this held config may be validated now. An invalid config is tried again, because it may become valid. Its
   * pause doubles each time, so that it does not take all turns from the other configs of its origin.
   *
   * The verdict can depend on who attests the config, so the pause ends early when the number of attesters reaches a
   * new high. If any attestation ended it, a faulty replica could repeat one to give this config every turn.
   */
  takeConfigTurn(batch: Batch, attesterCount: number): boolean {
    const origin = this.#origins[batch.reference.origin]!;
    const plan = this.#plans.get(batch)!;
    const nowMs = this.#dependencies.timers.nowMs();
    const isWaiting = nowMs < plan.sinceMs + plan.waitMs && attesterCount <= plan.attesterCount;
    if (nowMs < origin.configMs || isWaiting) return false;
    plan.attesterCount = Math.max(plan.attesterCount, attesterCount);
    origin.configMs = nowMs + configIntervalMs;
    plan.sinceMs = nowMs;
    plan.waitMs = Math.max(configIntervalMs, 2 * plan.waitMs);
    return true;
  }
}
