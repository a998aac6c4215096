/**
 * Logs and counts faults of other orderers and changes of the view, and reports the primary and the
 * connections. Orderers appear by consenter id, not by their position in the config.
 */
import type { Consenter } from '../../ledger/config/membership.ts';
import type { ConsensusStatus } from '../consensus/status.ts';
import type { FaultReport, ReplicaId, View } from '../consensus/types.ts';
import type { Log, LogLevel } from './log.ts';
import type { Metrics } from './metrics.ts';

/** The consenters as this replica sees them, by their position in the config. */
export type ClusterReport = {
  readonly view: View;
  /** The primary of that view, whether or not it can be reached. */
  readonly primaryOfView: ReplicaId;
  /** Undefined: there is none, because it or a quorum is not connected, or the view is changing. */
  readonly primary: ReplicaId | undefined;
  /** This replica included. */
  readonly connected: readonly boolean[];
  /** The replicas that cannot use their trusted counters, if there are any. */
  readonly withoutCounter?: readonly ReplicaId[];
};

export type ReporterDependencies = {
  readonly log: Log;
  readonly metrics: Metrics;
  /** Called at the beginning of an epoch, and after each change. */
  readonly onClusterReport?: ((cluster: ClusterReport) => void) | undefined;
};

export class ConsensusReporter {
  readonly #ids: readonly number[];
  readonly #status: ConsensusStatus;
  readonly #dependencies: ReporterDependencies;
  #cluster: ClusterReport | undefined;
  /** The values of the last report. */
  #view: View;
  #requestedView: View;
  #suspectedView: View;
  /** The last view in which the primary was reported as slow. */
  #slowPrimaryView = -1;
  #isSpeedLimited = false;

  constructor(
    consenters: readonly Pick<Consenter, 'id'>[],
    status: ConsensusStatus,
    dependencies: ReporterDependencies,
  ) {
    this.#ids = consenters.map(({ id }) => id);
    this.#dependencies = dependencies;
    this.#status = status;
    this.#view = status.view;
    this.#requestedView = status.requestedView;
    this.#suspectedView = status.suspectedView;
  }

  /**
   * Counts a fault. Logs only the 1st, 2nd, 4th, 8th … of a kind: a Byzantine peer can cause any
   * number.
   */
  reportSuspicion({ code, replica, ...details }: FaultReport): void {
    const { log, metrics } = this.#dependencies;
    const orderer = this.#ids[replica ?? -1];
    const name = `suspicions.${code}.${orderer ?? 'all'}`;
    metrics.count(name);
    const isLogged = Number.isInteger(Math.log2(metrics.get(name)));
    if (isLogged) log({ level: 'warn', message: 'suspicion', what: code, orderer, ...details });
    else log.debug?.('suspicion', { reason: code, orderer, ...details });
  }

  /** Call after each tick, and whenever the replica tells its status, which it does at each change of its view. */
  reportChanges(): void {
    const { view, requestedView, suspectedView, suspicionCause, isPrimarySlow, isSpeedLimited } =
      this.#status;
    if (suspectedView > this.#suspectedView) {
      this.#logView('warn', 'view suspected', suspectedView, { why: suspicionCause });
    }
    if (requestedView > this.#requestedView && view < requestedView) {
      this.#logView('warn', 'view left', this.#requestedView);
    }
    if (view > this.#view) this.#logView('info', 'view entered', view);
    if (isPrimarySlow && view > this.#slowPrimaryView) {
      this.#dependencies.metrics.count('slowPrimaries');
      this.#logView('warn', 'primary is slow', view);
      this.#slowPrimaryView = view;
    }
    if (isSpeedLimited && !this.#isSpeedLimited)
      this.#logView('info', 'speed limit begins', view, { why: 'a batch was stale' });
    this.#isSpeedLimited = isSpeedLimited;
    this.#view = view;
    this.#requestedView = requestedView;
    this.#suspectedView = suspectedView;
    this.#reportCluster();
  }

  get #activePrimary(): ReplicaId | undefined {
    const { view, requestedView, isAwaitingPeerHistory, isQuorumConnected, peers, primary } =
      this.#status;
    const isActive = view === requestedView && !isAwaitingPeerHistory;
    return isActive && isQuorumConnected && peers[primary]?.connected ? primary : undefined;
  }

  /** Reports the cluster if it has changed. */
  #reportCluster(): void {
    const { view, peers, primary: primaryOfView } = this.#status;
    const primary = this.#activePrimary;
    const last = this.#cluster;
    const isSame =
      last?.view === view &&
      last.primary === primary &&
      peers.every(
        ({ connected }, replica) =>
          connected === last.connected[replica] &&
          this.#lacksCounter(replica) === (last.withoutCounter?.includes(replica) ?? false),
      );
    if (isSame) return;
    const withoutCounter = [...peers.keys()].filter((replica) => this.#lacksCounter(replica));
    this.#cluster = {
      view,
      primaryOfView,
      primary,
      connected: peers.map(({ connected }) => connected),
      ...(withoutCounter.length > 0 && { withoutCounter }),
    };
    this.#dependencies.onClusterReport?.(this.#cluster);
  }

  #lacksCounter(replica: ReplicaId): boolean {
    const status =
      replica === this.#status.self ? this.#status : this.#status.peers[replica]!.status;
    return status?.lacksCounter === true;
  }

  #logView(level: LogLevel, message: string, view: View, details?: object): void {
    const primary = this.#ids[this.#status.primaryOf(view)];
    this.#dependencies.log({ level, message, view, primary, ...details });
  }
}
