/**
 * Ends the sessions of silent clients and of silent gateways, and shows the other gateways that this
 * one is alive. Sessions expire by the monotonic clocks of gateways, and not by the agreed time of the
 * chain: a faulty primary could hold that time back, and keep the locks of dead clients. The cost is that
 * a faulty gateway can end the sessions of others. The times are fractions of a session's timeout T:
 *
 * - Each bundle is a heartbeat for all sessions of its gateway. A gateway without sessions sends none.
 * - A gateway sends nothing to a client later than T/4 after it sent its last confirmed bundle (the
 *   lease), and closes the connection after 5T/8. A client gives up after 2T/3 of silence, so that it
 *   notices that it is cut off before its session ends.
 * - A heartbeat is sent when a reply or an event finds the last bundle older than T/5, and otherwise
 *   after 3T/8. ZooKeeper's clients ping every T/3, so that an idle one costs one block for each ping.
 * - Any gateway ends a session T after it saw the last bundle of the session's gateway. The own
 *   gateway ends it T after the client's last request.
 * - These times begin again after a bundle has taken longer than T/8: the orderers may have paused. To
 *   notice that, every gateway sends a bundle each T/8 while a session has been silent for T/2.
 * - Delays below T/4 cut no client off, and must not keep the locks of a dead one. Only the first in a
 *   period of silence restarts the timeout. Later ones add their part above T/8, so that the timeout
 *   runs even if every bundle is slow.
 */
import type { Lane, Sequencer } from '../chain/sequencer.ts';
import { isDue } from '../state/execute.ts';
import { unfinishedImportZxid } from '../state/import-mark.ts';
import { expiryOf } from '../state/sessions.ts';
import type { Session, State } from '../state/state.ts';
import type { ServedClient } from './served-client.ts';

export const timeoutShares = {
  renewal: 1 / 5,
  lease: 1 / 4,
  heartbeat: 3 / 8,
  cutOff: 5 / 8,
  /** A session that is silent for longer may end soon. */
  overdue: 1 / 2,
  /** A bundle that takes longer shows a pause of the orderers. */
  pause: 1 / 8,
} as const;

/**
 * Call before sending anything to a client with this session timeout. False if that must wait for the
 * next confirmed bundle. Sends a heartbeat if the lease has ended, or ends soon.
 */
export function renewLease(sequencer: Sequencer, timeoutMs: number): boolean {
  const ageMs = performance.now() - sequencer.confirmedAtMs;
  if (ageMs >= timeoutShares.renewal * timeoutMs) sequencer.heartbeat();
  return ageMs < timeoutShares.lease * timeoutMs;
}

export const sweepIntervalMs = 100;
/** Deletions of containers and nodes with a TTL that may wait for their result. */
const reapsMax = 10_000;

export class SessionKeeper {
  readonly #state: State;
  readonly #sequencer: Sequencer;
  readonly #connections: ReadonlyMap<number, ServedClient>;
  readonly #lane: Lane = [];
  /** A lane of its own, so that sessions end in time. */
  readonly #reapLane: Lane = [];
  /** By session: the time from which its timeout runs, as far as it is known at the last sweep. */
  readonly #aliveAtMs = new Map<number, number>();
  /** By session: when a delay restarted its timeout, if it has been silent since. */
  readonly #restartedAtMs = new Map<number, number>();
  /** By gateway: the last bundle that a sweep has found, and when. */
  #bundles = new Map<number, { readonly number: number; readonly seenAtMs: number }>();
  readonly #expiring = new Set<number>();
  #sweptAtMs = performance.now();

  /** `connections`: by session. */
  constructor(state: State, sequencer: Sequencer, connections: ReadonlyMap<number, ServedClient>) {
    this.#state = state;
    this.#sequencer = sequencer;
    this.#connections = connections;
  }

  /** The client of this session was heard at this time, or the session has got a connection. */
  markAlive(session: number, atMs: number): void {
    if (!this.#state.sessions.has(session)) return;
    this.#aliveAtMs.set(session, Math.max(atMs, this.#aliveAtMs.get(session) ?? atMs));
    if (atMs > (this.#restartedAtMs.get(session) ?? atMs)) this.#restartedAtMs.delete(session);
  }

  onSessionEnd(session: number): void {
    this.#aliveAtMs.delete(session);
    this.#restartedAtMs.delete(session);
  }

  /** The orderers, or this process, have paused for this long. */
  onDelay(delayMs: number): void {
    if (delayMs < sweepIntervalMs) return;
    const now = performance.now();
    for (const { id, timeoutMs } of this.#state.sessions.values()) {
      const excessMs = delayMs - timeoutShares.pause * timeoutMs;
      if (excessMs <= 0) continue;
      if (delayMs < timeoutShares.lease * timeoutMs && this.#restartedAtMs.has(id))
        this.#aliveAtMs.set(id, Math.min(now, this.#aliveAtMs.get(id)! + excessMs));
      else {
        this.#aliveAtMs.set(id, now);
        this.#restartedAtMs.set(id, now);
      }
    }
  }

  /** Call every `sweepIntervalMs`. */
  sweep(): void {
    const now = performance.now();
    this.onDelay(now - this.#sweptAtMs - sweepIntervalMs);
    this.#sweptAtMs = now;
    const { waitingMs, confirmedAtMs } = this.#sequencer;
    const bundles = this.#bundles;
    this.#bundles = new Map();
    let heartbeatMs = Number.POSITIVE_INFINITY;
    for (const session of this.#state.sessions.values()) {
      const { id, gateway, timeoutMs } = session;
      if (!this.#bundles.has(gateway)) {
        const number = this.#state.gateways.get(gateway)!.lastBundle;
        const known = bundles.get(gateway);
        this.#bundles.set(gateway, known?.number === number ? known : { number, seenAtMs: now });
      }
      const isOwn = gateway === this.#sequencer.gateway;
      const heardAtMs = isOwn
        ? this.#connections.get(id)?.heardAtMs
        : this.#bundles.get(gateway)!.seenAtMs;
      if (heardAtMs !== undefined || !this.#aliveAtMs.has(id)) this.markAlive(id, heardAtMs ?? now);
      const silentMs = now - this.#aliveAtMs.get(id)!;
      const pauseMs = timeoutShares.pause * timeoutMs;
      if (silentMs >= timeoutMs && waitingMs <= pauseMs) this.#expire(session);
      if (silentMs >= timeoutShares.overdue * timeoutMs)
        heartbeatMs = Math.min(heartbeatMs, pauseMs);
      else if (isOwn) heartbeatMs = Math.min(heartbeatMs, timeoutShares.heartbeat * timeoutMs);
    }
    // At the last sweep before the heartbeat is due.
    if (now + sweepIntervalMs - confirmedAtMs > heartbeatMs) this.#sequencer.heartbeat();
  }

  #expire(session: Session): void {
    const { id } = session;
    if (this.#expiring.has(id)) return;
    this.#expiring.add(id);
    this.#connections.get(id)?.close('the client was silent for the timeout of its session');
    this.#sequencer.submit(this.#lane, expiryOf(this.#state, session), () =>
      this.#expiring.delete(id),
    );
  }

  /** Has the containers and the nodes with a TTL deleted that are due. */
  reap(): void {
    const { tree } = this.#state;
    // A container is imported before its children, and would be due meanwhile.
    if (this.#reapLane.length > 0 || unfinishedImportZxid(tree) !== undefined) return;
    const now = Date.now();
    for (const path of tree.expiring) {
      if (!isDue(tree, tree.get(path)!, now)) continue;
      const isLast = this.#reapLane.length === reapsMax - 1;
      // If this gateway's clock is ahead, nothing is deleted, and the next ones wait for the interval.
      this.#sequencer.submit(this.#reapLane, { kind: 'reap', session: 0, path }, ({ changes }) => {
        if (isLast && changes.length > 0) this.reap();
      });
      if (isLast) return;
    }
  }
}
