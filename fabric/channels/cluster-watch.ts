/**
 * Keeps what the thread of a channel reports of the consenters: the leader, which is Fabric's word
 * for the primary, and the connections. Consenters appear by the numbers that Fabric gives them.
 */
import type { ClusterReport } from '../../orderer/observability/consensus-reporter.ts';
import type { ClusterLog } from './cluster-log.ts';

/** Fabric's usual election timeout. View changes and new configs take far less. */
const leaderTimeoutMs = 5_000;
/** A consenter stays active for so long without a connection: each config ends all connections. */
const reconnectMs = 2_000;
const reportIntervalMs = 1_000;

export class ClusterWatch {
  /** The numbers of this orderer and of the leader; 0 if there is none. */
  self = 0;
  leader = 0;
  leaderChanges = 0;
  /** True if there has been no leader for seconds. */
  hasLostLeader = false;
  isEvicted = false;
  withoutCounter: readonly number[] = [];
  readonly #log: ClusterLog;
  readonly #onChange: () => void;
  readonly #now: () => number;
  /** By position in the config. */
  #ids: readonly number[] = [];
  #connected: readonly number[] = [];
  /** By number: until when a consenter was connected. */
  #lastConnectedMs = new Map<number, number>();
  /** Undefined until the first report under this config. */
  #view: number | undefined;
  /** True from a new config until it has a leader. */
  #isConnecting = false;
  #lastLeader = 0;
  #leaderTimer: NodeJS.Timeout | undefined;
  #reportTimer: NodeJS.Timeout | undefined;

  /** `onChange`: `hasLostLeader` has changed. */
  constructor(log: ClusterLog, onChange: () => void, now = () => performance.now()) {
    this.#log = log;
    this.#onChange = onChange;
    this.#now = now;
  }

  get position(): number {
    return this.#ids.indexOf(this.self);
  }

  /** By position in the config: true for consenters that are connected, or were a moment ago. */
  get active(): readonly boolean[] {
    const sinceMs = this.#now() - reconnectMs;
    return this.#ids.map(
      (id) => this.#connected.includes(id) || (this.#lastConnectedMs.get(id) ?? sinceMs) > sinceMs,
    );
  }

  /** Another config is in force. `self`: 0 if it does not list this orderer. */
  onConfig(ids: readonly number[], self: number): void {
    const isEvicted = this.self !== 0 && self === 0;
    this.#setConnected([]);
    this.#lastConnectedMs = new Map([...this.#lastConnectedMs].filter(([id]) => ids.includes(id)));
    this.#ids = ids;
    this.withoutCounter = [];
    this.#view = undefined;
    this.#isConnecting = true;
    if (self === 0) this.stop();
    else
      this.#reportTimer ??= setInterval(
        () => this.#log.onInterval(this.#connected, this.self),
        reportIntervalMs,
      ).unref();
    this.self = self;
    this.isEvicted = isEvicted || (this.isEvicted && self === 0);
    if (isEvicted) this.#log.onEviction();
  }

  onClusterReport({
    view,
    primaryOfView,
    primary,
    connected,
    withoutCounter = [],
  }: ClusterReport): void {
    if (this.self === 0) return;
    this.withoutCounter = withoutCounter;
    const before = { leader: this.leader, connected: String(this.#connected) };
    const leader = this.#ids[primary ?? -1] ?? 0;
    const designated = this.#ids[primaryOfView] ?? 0;
    this.#setConnected(this.#ids.filter((_, position) => connected[position]));
    // A leader that stays under a new config is not lost while the consenters connect again.
    this.#isConnecting &&= leader === 0 && designated === this.leader;
    if (!this.#isConnecting) this.#setLeader(leader);
    if (view !== this.#view) {
      this.#log.onView(view, designated, this.self, this.#view !== undefined);
      this.#view = view;
    }
    const hasChanged = leader !== before.leader || String(this.#connected) !== before.connected;
    if (leader !== 0 && hasChanged) this.#log.onConnections(this.#connected);
    if (leader !== 0) this.#cancelLeaderTimer();
    else this.#leaderTimer ??= setTimeout(() => this.#onLeaderLost(), leaderTimeoutMs).unref();
  }

  /** The channel no longer runs as a consenter. */
  stop(): void {
    this.#setLeader(0);
    this.#setConnected([]);
    clearInterval(this.#reportTimer);
    this.#reportTimer = undefined;
    this.#lastLeader = 0;
    this.#cancelLeaderTimer();
  }

  #setConnected(connected: readonly number[]): void {
    for (const id of this.#connected) this.#lastConnectedMs.set(id, this.#now());
    this.#connected = connected;
  }

  #setLeader(leader: number): void {
    if (leader === this.leader) return;
    this.#log.onLeader(this.leader, leader, this.self);
    this.leader = leader;
    this.leaderChanges++;
    if (leader !== 0) this.#lastLeader = leader;
  }

  #cancelLeaderTimer(): void {
    clearTimeout(this.#leaderTimer);
    this.#leaderTimer = undefined;
    if (!this.hasLostLeader) return;
    this.hasLostLeader = false;
    this.#onChange();
  }

  #onLeaderLost(): void {
    this.#setLeader(0);
    this.hasLostLeader = true;
    this.#log.onLeaderLost(this.self, this.#lastLeader, this.#ids.length);
    this.#onChange();
  }
}
