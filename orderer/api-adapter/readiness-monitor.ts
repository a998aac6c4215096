/**
 * Observes the readiness of a channel once a second: detects that the other orderers have left this
 * one behind, reports the checks, and logs what the channel waits for, and for how long it has.
 */
import { type Check, describeFailures, passesAll } from '../../api/port.ts';
import { type ConsensusStatus, reachedByOthers } from '../consensus/status.ts';
import type { Log } from '../observability/log.ts';
import { msUntilMultiple, repeatAligned } from '../runtime/aligned-timers.ts';

type ReadinessSources = {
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
/** A check that has failed for this long says so. The log repeats it whenever that time has doubled. */
const longWaitSeconds = 10;

export class ReadinessMonitor {
  /** The sequence that the others had certified when the last comparison began. */
  #target = 0;
  #secondsBehind = 0;
  /** By name: for how long each check has failed. */
  #secondsFailed = new Map<string, number>();
  /** The names of the failed checks that were logged last, and for how long there have been others. */
  #loggedNames: string | undefined;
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
      this.countSecond(this.reportChange(), sources.log);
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

  /** Adds to the hint of each check that has failed for long since when it has. */
  withDurations(checks: readonly Check[]): Check[] {
    return checks.map((check) => {
      const seconds = check.pass ? 0 : (this.#secondsFailed.get(check.name) ?? 0);
      if (seconds < longWaitSeconds) return check;
      return { ...check, hint: `${check.hint || check.observed} (for ${seconds} s so far)` };
    });
  }

  /** To be called once a second. */
  countSecond(checks: readonly Check[], log: Log): void {
    const names = checks.flatMap(({ name, pass }) => (pass ? [] : name));
    const longest = Math.max(0, ...names.map((name) => this.#secondsFailed.get(name) ?? 0));
    // An orderer that only follows a channel waits for nothing.
    const waits = names.filter((name) => name !== 'consenter');
    this.#secondsFailed = new Map(
      waits.map((name) => [name, (this.#secondsFailed.get(name) ?? 0) + 1]),
    );
    this.#secondsChanged = names.join() === this.#loggedNames ? 0 : this.#secondsChanged + 1;
    const hasDoubled =
      longest >= longWaitSeconds && Number.isInteger(Math.log2(longest / longWaitSeconds));
    if (this.#secondsChanged < logDelaySeconds && !hasDoubled) return;
    [this.#loggedNames, this.#secondsChanged] = [names.join(), 0];
    if (passesAll(checks)) log({ level: 'info', message: 'ready' });
    else log({ level: 'warn', message: 'not ready', why: describeFailures(checks).join('; ') });
  }
}
