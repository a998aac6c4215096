/**
 * Observes the readiness of a channel once a second: detects that the other orderers have left this
 * one behind, reports the checks, and logs when the channel becomes ready or ceases to be.
 */
import { type Check, describeFailures, passesAll } from '../../api/port.ts';
import { type ConsensusStatus, reachedByOthers } from '../consensus/status.ts';
import type { Log } from '../observability/log.ts';
import { msUntilMultiple, repeatAligned } from '../runtime/aligned-timers.ts';

export type ReadinessSources = {
  readonly consensus: () => ConsensusStatus;
  readonly checks: () => readonly Check[];
  readonly log: Log;
  /** Called each second, and when a result has changed. */
  readonly onReport: (checks: readonly Check[]) => void;
};

const intervalMs = 1_000;
/** While a check fails, so that the end of a start or of a view change shows soon. */
const unreadyIntervalMs = 100;
/** An orderer is left behind if it lacks after this time what the others had certified before it. */
const behindSeconds = 5;
/** A change is logged when it has lasted for this long. */
const logDelaySeconds = 3;

export class ReadinessMonitor {
  /** The sequence that the others had certified when the last comparison began. */
  #target = 0;
  #secondsBehind = 0;
  /** The state that was logged last, and for how long another one has lasted. */
  #loggedReady: boolean | undefined;
  #secondsChanged = 0;
  #sources: ReadinessSources | undefined;
  #reportedResults = '';
  #stopTimer: (() => void) | undefined;
  #unreadyTimer: NodeJS.Timeout | undefined;

  start(sources: ReadinessSources): void {
    this.#sources = sources;
    this.#stopTimer = repeatAligned(intervalMs, () => {
      this.observe(sources.consensus());
      this.#reportedResults = '';
      this.#logChange(this.reportChange(), sources.log);
    });
    this.reportChange();
  }

  stop(): void {
    this.#sources = undefined;
    this.#stopTimer?.();
    clearTimeout(this.#unreadyTimer);
  }

  /** Reports the checks if a result has changed, and returns them. */
  reportChange(): readonly Check[] {
    if (this.#sources === undefined) return [];
    const checks = this.#sources.checks();
    const results = checks.map(({ name, pass }) => `${name} ${pass}`).join();
    if (results !== this.#reportedResults) this.#sources.onReport(checks);
    this.#reportedResults = results;
    clearTimeout(this.#unreadyTimer);
    // An orderer that only follows a channel is never ready, and need not look often.
    if (checks.some(({ name, pass }) => !pass && name !== 'consenter'))
      this.#unreadyTimer = setTimeout(
        () => this.reportChange(),
        msUntilMultiple(unreadyIntervalMs),
      );
    return checks;
  }

  /** To be called once a second. */
  observe(consensus: ConsensusStatus): void {
    const certifiedByOthers = reachedByOthers(consensus, 'certified');
    if (consensus.certified < this.#target && certifiedByOthers >= this.#target) {
      this.#secondsBehind++;
      return;
    }
    this.#target = certifiedByOthers;
    this.#secondsBehind = 0;
  }

  /**
   * Sequences that the others have certified and this orderer has not, if it has not advanced for a
   * while; otherwise 0. Each is one block at most.
   */
  lagOf(consensus: ConsensusStatus): number {
    if (this.#secondsBehind < behindSeconds) return 0;
    return Math.max(0, reachedByOthers(consensus, 'certified') - consensus.certified);
  }

  #logChange(checks: readonly Check[], log: Log): void {
    const isReady = passesAll(checks);
    this.#secondsChanged = isReady === this.#loggedReady ? 0 : this.#secondsChanged + 1;
    if (this.#secondsChanged < logDelaySeconds) return;
    this.#loggedReady = isReady;
    if (isReady) log({ level: 'info', message: 'ready' });
    else log({ level: 'warn', message: 'not ready', why: describeFailures(checks).join('; ') });
  }
}
