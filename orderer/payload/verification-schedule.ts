/**
 * Decides when this replica verifies a batch of another origin. The first b connected replicas after the origin
 * are its *verifiers*, and begin at once. The replicas behind them step in if the attestations take much longer than
 * their own verification would. A verifier that made them step in is passed over, until it attests in time a batch of
 * that origin which is stored here.
 *
 * A faulty verifier can attest each batch at the last moment, so the wait is what it costs. That is why the wait
 * follows only from what this replica has measured itself.
 */

import type { ReplicaId } from '../consensus/types.ts';
import type { SignatureVerifier } from '../verification/signature-verifier-pool.ts';
import type { Batch } from './batch.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

/** The wait for the verifiers: for a message, at most for each envelope that they have to verify, and at most in all. */
const waitMs = { message: 4, envelopeMax: 0.5, max: 1000 } as const;

/** The verifiers may take this many times as long as this replica. */
const slownessMax = 6;

/**
 * Each verification shortens the longest remembered one by this factor. If only the last verification counted, a quick
 * one would shorten the wait so much that correct verifiers under load are passed over, for a tenth of all lists.
 */
const durationDecay = 15 / 16;

/**
 * The longest wait of the primary once a replica has attested the batch. Faulty replicas may have given their
 * attestations to that replica only, which would then suspect the primary.
 */
const primaryWaitMsMax = 40;

/** Between two validations of configs from one origin. Each takes milliseconds, and sending one costs nothing. */
const configIntervalMs = 50;

type Verification = ReturnType<SignatureVerifier['verify']>;

type Plan = {
  /** Times on the monotonic clock. `waitMs` is the wait of the first replica that steps in. */
  sinceMs: number;
  waitMs: number;
  latestMs: number;
  /** The most attesters that a config had when it was validated. */
  attesterCount: number;
};

/** Batches are of similar size if their numbers of envelopes have equally many bits. */
const sizeClassOf = ({ reference }: Batch): number => Math.clz32(reference.count);

export class VerificationSchedule {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  /** Of the batches that are held. */
  readonly #plans = new Map<Batch, Plan>();
  /** Of the batches that this replica verifies in place of a verifier that is passed over. */
  readonly #takenOver = new WeakMap<Batch, Plan>();
  /** By origin: the envelopes in held batches, the verifiers that are passed over, and the next turn of a config. */
  readonly #origins: readonly { envelopes: number; passedOver: Set<ReplicaId>; configMs: number }[];
  /** The verifications that are under way here, oldest first. */
  readonly #running = new Set<{ readonly sinceMs: number }>();
  /** By size class: the longest recent verification here. A replica that knows none steps in early, once. */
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

  /** Call only for a batch that is stored here: any replica can attest batches that do not exist. */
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

  /** True if this replica must verify a held batch that only `attesters` attest. */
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

    // Each wave has twice as many replicas as the one before, so that many silent ones are replaced soon.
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
   * Under load a needless verification delays another batch. So a replica whose own verifications have a backlog
   * assumes that the verifiers have one too.
   */
  #isWaitOver(plan: Plan, wave: number, nowMs: number): boolean {
    const [oldest] = this.#running;
    const backlogMs = nowMs - (oldest?.sinceMs ?? nowMs);
    const firstWaitMs = Math.min(Math.max(plan.waitMs, slownessMax * backlogMs), waitMs.max);
    return nowMs >= plan.sinceMs + (1 + wave) * firstWaitMs;
  }

  /**
   * True if this held config may be validated now. One that stays invalid waits twice as long each time, so that
   * the later configs of its origin get their turn. The verdict can depend on the attesters, so a further one ends
   * the wait. A repeated attestation does not, or a faulty replica could give every turn to the invalid config.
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
