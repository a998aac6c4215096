/**
 * Keeps the readiness checks that the thread of a channel reports, and measures for how long the
 * channel has stood still.
 */
import { type Check, failedCheck } from '../../../api/port.ts';

/** Whether a channel can order at this orderer. */
export type ChannelHealth = {
  /** The channel is ready if all pass. */
  readonly checks: readonly Check[];
  /** For how long a check has failed and no block has been added; 0 if the channel is ready. */
  readonly standstillMs: number;
};

/** A thread reports each second. After this time without a report, its last one no longer counts. */
const silenceMsMax = 10_000;
/** While one of these checks fails, a transaction that this orderer accepts cannot be ordered. */
const orderingChecks = ['quorum', 'history', 'progress', 'key'];

const failed = (observed: string, hint: string): Check[] => [
  failedCheck('channel', observed, hint),
];

export class HealthWatch implements ChannelHealth {
  #checks: readonly Check[] = failed('inactive', 'the channel is being opened');
  /** Undefined while the thread is not expected to report. */
  #reportedAtMs: number | undefined;
  /** Since when a check has failed and no block has been added; undefined while all pass. */
  #stillSinceMs: number | undefined;
  /** The same for `orderingChecks`. */
  #blockedSinceMs: number | undefined;

  get checks(): readonly Check[] {
    if (this.#silenceMs < silenceMsMax) return this.#checks;
    const seconds = Math.round(this.#silenceMs / 1000);
    return failed('no response', `the thread of the channel has not responded for ${seconds} s`);
  }

  get standstillMs(): number {
    if (this.#stillSinceMs !== undefined) return performance.now() - this.#stillSinceMs;
    return this.#silenceMs < silenceMsMax ? 0 : this.#silenceMs;
  }

  /** For how long no transaction could have been ordered; 0 if that is possible now. */
  get blockedMs(): number {
    return this.#blockedSinceMs === undefined ? 0 : performance.now() - this.#blockedSinceMs;
  }

  get #silenceMs(): number {
    return this.#reportedAtMs === undefined ? 0 : performance.now() - this.#reportedAtMs;
  }

  onChecks(checks: readonly Check[]): void {
    const nowMs = performance.now();
    const failures = checks.filter(({ pass }) => !pass);
    const isBlocked = failures.some(({ name }) => orderingChecks.includes(name));
    this.#checks = checks;
    this.#reportedAtMs = nowMs;
    this.#stillSinceMs = failures.length > 0 ? (this.#stillSinceMs ?? nowMs) : undefined;
    this.#blockedSinceMs = isBlocked ? (this.#blockedSinceMs ?? nowMs) : undefined;
  }

  /** A block was added. */
  onBlock(): void {
    if (this.#stillSinceMs !== undefined) this.#stillSinceMs = performance.now();
    if (this.#blockedSinceMs !== undefined) this.#blockedSinceMs = performance.now();
  }

  /** Copying a long chain can take hours, and is no standstill. */
  onOnboarding(): void {
    this.onOpening(
      failedCheck('channel', 'onboarding', 'it copies the earlier blocks from other orderers'),
    );
  }

  /** An opening that makes progress is no standstill either. */
  onOpening(check: Check): void {
    this.#checks = [check];
    this.#reportedAtMs = this.#stillSinceMs = this.#blockedSinceMs = undefined;
  }

  /** The channel was closed on request, and may be opened again at once. */
  onStop(): void {
    this.onChecks(failed('inactive', 'the channel is closed'));
    this.#reportedAtMs = undefined;
  }

  /** The channel has failed, and will be opened again. */
  onFailure(why: string): void {
    this.onChecks(failed('failed', why));
    this.#reportedAtMs = undefined;
  }
}
