/**
 * Decides when this replica verifies a batch of another origin. The first b connected replicas after the origin
 * are its *verifiers*, and begin at once. The replicas behind them step in if the attestations take longer than
 * the waiting envelopes of that origin explain. A verifier that made them step in is passed over until it attests
 * a batch of that origin again.
 *
 * Under load a needless verification delays another batch. So a replica whose own verifications have a backlog
 * assumes that the verifiers have one too, and waits longer.
 */

import type { ReplicaId } from '../consensus/types.ts';
import type { Batch } from './batch.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

/** The wait for the verifiers: for a message, for each envelope that they have to verify first, and at most. */
const waitMs = { message: 4, envelope: 0.5, max: 1000 } as const;

/** A verification that takes longer than this shows a backlog. */
const backlogMsMin = 20;

/**
 * The longest wait of the primary once a replica has attested the batch. Faulty replicas may have given their
 * attestations to that replica only, which would then suspect the primary.
 */
const primaryWaitMsMax = 40;

/** Between two validations of configs from one origin. Each takes milliseconds, and sending one costs nothing. */
const configIntervalMs = 50;

/** Times on the monotonic clock. `waitMs` is the wait of the first replica that steps in. */
type Plan = { sinceMs: number; waitMs: number; latestMs: number };

export class VerificationSchedule {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  /** Of the batches that are held. */
  readonly #plans = new Map<Batch, Plan>();
  /** By origin: the envelopes in those batches, the verifiers that are passed over, and the next turn of a config. */
  readonly #origins: readonly { envelopes: number; passedOver: Set<ReplicaId>; configMs: number }[];
  /** The verifications that are under way here, oldest first. */
  readonly #running = new Set<{ readonly sinceMs: number }>();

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
    this.#plans.set(batch, {
      sinceMs: this.#dependencies.timers.nowMs(),
      waitMs: batch.isConfig ? 0 : waitMs.message + waitMs.envelope * origin.envelopes,
      latestMs: Number.POSITIVE_INFINITY,
    });
  }

  remove(batch: Batch): void {
    if (this.#plans.delete(batch))
      this.#origins[batch.reference.origin]!.envelopes -= batch.reference.count;
  }

  /** `batch` is undefined unless it is stored here. */
  onAttestation(replica: ReplicaId, origin: ReplicaId, batch: Batch | undefined): void {
    const { port, timers } = this.#dependencies;
    this.#origins[origin]!.passedOver.delete(replica);
    const plan = batch && this.#plans.get(batch);
    // The verdict on a config can depend on its attesters.
    if (plan !== undefined && batch?.isConfig) plan.waitMs = 0;
    if (plan !== undefined && port.primary() === this.#options.self)
      plan.latestMs = Math.min(plan.latestMs, timers.nowMs() + primaryWaitMsMax);
  }

  /** Returns the function to call at the end of the verification. */
  beginVerification(): () => void {
    const verification = { sinceMs: this.#dependencies.timers.nowMs() };
    this.#running.add(verification);
    return () => this.#running.delete(verification);
  }

  /** True if this replica must verify a held batch that only `attesters` attest. */
  isDue(batch: Batch, attesters: readonly ReplicaId[]): boolean {
    const { n, verify, faultModel } = this.#options;
    const verifierCount = verify === 'all' ? n : faultModel.b;
    const { origin } = batch.reference;
    const preceding = this.#replicasBefore(origin);
    const rank = preceding.length - verifierCount;
    if (rank < 0) return true;

    // Each wave has twice as many replicas as the one before, so that many silent ones are replaced soon.
    const wave = Math.floor(Math.log2(rank + 1));
    const plan = this.#plans.get(batch)!;
    const nowMs = this.#dependencies.timers.nowMs();
    if (nowMs >= plan.latestMs) return true;
    const firstWaitMs = this.#hasBacklog(nowMs) ? waitMs.max : Math.min(plan.waitMs, waitMs.max);
    if (nowMs < plan.sinceMs + (1 + wave) * firstWaitMs) return false;
    for (const replica of preceding.slice(0, verifierCount + 2 ** wave - 1))
      if (!attesters.includes(replica)) this.#origins[origin]!.passedOver.add(replica);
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

  #hasBacklog(nowMs: number): boolean {
    const [oldest] = this.#running;
    return oldest !== undefined && nowMs - oldest.sinceMs > backlogMsMin;
  }

  /**
   * True if this held config may be validated now. One that stays invalid waits twice as long each time, so that
   * the later configs of its origin get their turn.
   */
  takeConfigTurn(batch: Batch): boolean {
    const origin = this.#origins[batch.reference.origin]!;
    const plan = this.#plans.get(batch)!;
    const nowMs = this.#dependencies.timers.nowMs();
    if (nowMs < origin.configMs || nowMs < plan.sinceMs + plan.waitMs) return false;
    origin.configMs = nowMs + configIntervalMs;
    plan.sinceMs = nowMs;
    plan.waitMs = Math.max(configIntervalMs, 2 * plan.waitMs);
    return true;
  }
}
