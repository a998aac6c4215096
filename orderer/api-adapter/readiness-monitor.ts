/**
 * Observes the readiness of an orderer once a second: detects that the others have left it behind,
 * and logs when it becomes ready or ceases to be.
 */
import type { Check } from '../../api/port.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { Log } from '../observability/log.ts';

const intervalMs = 1_000;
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
  #timer: NodeJS.Timeout | undefined;

  start(consensus: () => ConsensusStatus, checks: () => readonly Check[], log: Log): void {
    this.#timer = setInterval(() => {
      this.observe(consensus());
      this.#logChange(checks(), log);
    }, intervalMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** To be called once a second. */
  observe(consensus: ConsensusStatus): void {
    if (consensus.certified < this.#target && certifiedByOthers(consensus) >= this.#target) {
      this.#secondsBehind++;
      return;
    }
    this.#target = certifiedByOthers(consensus);
    this.#secondsBehind = 0;
  }

  /**
   * Sequences that the others have certified and this orderer has not, if it has not advanced for a
   * while; otherwise 0. Each is one block at most.
   */
  lagOf(consensus: ConsensusStatus): number {
    if (this.#secondsBehind < behindSeconds) return 0;
    return Math.max(0, certifiedByOthers(consensus) - consensus.certified);
  }

  #logChange(checks: readonly Check[], log: Log): void {
    const failed = checks.filter(({ pass }) => !pass);
    const isReady = failed.length === 0;
    this.#secondsChanged = isReady === this.#loggedReady ? 0 : this.#secondsChanged + 1;
    if (this.#secondsChanged < logDelaySeconds) return;
    this.#loggedReady = isReady;
    if (isReady) log({ level: 'info', message: 'ready' });
    else {
      const why = failed.map(({ name, observed, hint }) => `${name}: ${hint || observed}`);
      log({ level: 'warn', message: 'not ready', why: why.join('; ') });
    }
  }
}

/** The highest sequence that at least one correct other orderer has certified. */
function certifiedByOthers({ peers, self, faultModel }: ConsensusStatus): number {
  const certified = peers
    .filter((_, peer) => peer !== self)
    .map(({ status }) => status?.certified ?? 0)
    .sort((a, b) => b - a);
  return certified[faultModel.f] ?? 0;
}
