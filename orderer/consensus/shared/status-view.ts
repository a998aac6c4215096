/** The state of a replica, as the rest of the orderer reads it. */

import type { ConsensusStatus } from '../status.ts';
import type { Digest, ReplicaId, Sequence, View } from '../types.ts';
import { isFree } from './batch-pool.ts';
import { slowTicksMax, timeoutTicks } from './primary-watch.ts';
import { isIdle } from './progress.ts';
import { hasRecentStaleBatch } from './speed-limit.ts';
import { primaryOf, type SharedState } from './state.ts';

/** The parts of `ConsensusStatus` that each protocol derives from its own state. */
type ProtocolStatus = {
  lastJournalled(): Sequence;
  fastDecisions(): number;
  counterFault(): string | undefined;
};

export class StatusView implements ConsensusStatus {
  readonly #state: SharedState;
  readonly #protocol: ProtocolStatus;

  constructor(state: SharedState, protocol: ProtocolStatus) {
    this.#state = state;
    this.#protocol = protocol;
  }

  primaryOf(view: View): ReplicaId {
    return primaryOf(this.#state, view);
  }

  isProposed(batch: Digest): boolean {
    const pooled = this.#state.pool.batches.get(batch);
    return pooled !== undefined && !isFree(this.#state, pooled);
  }

  get self() {
    return this.#state.config.self;
  }

  get faultModel() {
    return this.#state.config;
  }

  get peers() {
    return this.#state.peers;
  }

  get view() {
    return this.#state.view;
  }

  get requestedView() {
    return this.#state.requestedView;
  }

  get suspectedView() {
    return this.#state.suspectedView;
  }

  get suspicionCause() {
    return this.#state.suspicionCause;
  }

  get primary() {
    return this.primaryOf(this.#state.view);
  }

  get accepted() {
    return this.#state.accepted;
  }

  get decided() {
    return this.#state.decided;
  }

  get certified() {
    return this.#state.certified;
  }

  get lowWatermark() {
    return this.#state.lowWatermark;
  }

  get stableCheckpoint() {
    return this.#state.stableCheckpoint;
  }

  get provenSequence() {
    return this.#state.newestCheckpoint.sequence;
  }

  get lastJournalled() {
    return this.#protocol.lastJournalled();
  }

  get recovering() {
    return this.#state.recovering;
  }

  get isAwaitingPeerHistory() {
    return this.#state.isAwaitingPeerHistory;
  }

  get isCheckingChains() {
    return this.#state.isCheckingChains;
  }

  get counterFault() {
    return this.#protocol.counterFault();
  }

  get lacksCounter() {
    return this.#state.lacksCounter;
  }

  get isPrimarySlow() {
    return this.#state.timers.slowPrimary >= slowTicksMax;
  }

  get isSpeedLimited() {
    return hasRecentStaleBatch(this.#state);
  }

  get timeoutTicks() {
    return timeoutTicks(this.#state);
  }

  get waitingTicks() {
    const { undecided, oldestDue, viewChange } = this.#state.timers;
    return Math.max(undecided, oldestDue, viewChange);
  }

  get isQuorumConnected() {
    return this.#state.timers.quorumConnected > 0;
  }

  get fastDecisions() {
    return this.#protocol.fastDecisions();
  }

  get isIdle() {
    return isIdle(this.#state);
  }
}
