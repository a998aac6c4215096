/** The state of a PBFT replica, as the rest of the orderer reads it. */

import { primaryOf, type Replica } from '../pbft/state.ts';
import { isIdle } from '../pbft/step.ts';
import type { ConsensusStatus } from '../status.ts';
import type { Digest, ReplicaId, View } from '../types.ts';
import { isVotedFor } from './batch-pool.ts';
import { slowTicksMax } from './suspicion.ts';

export class StatusView implements ConsensusStatus {
  readonly #state: Replica;

  constructor(state: Replica) {
    this.#state = state;
  }

  primaryOf(view: View): ReplicaId {
    return primaryOf(this.#state, view);
  }

  isVotedFor(batch: Digest): boolean {
    return isVotedFor(this.#state, batch);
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

  get lastJournalled() {
    return Math.max(this.#state.lastVoted, this.#state.lastLearned);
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
    return undefined;
  }

  get isPrimarySlow() {
    return this.#state.timers.slowPrimary >= slowTicksMax;
  }

  get isQuorumConnected() {
    return this.#state.timers.quorumConnected > 0;
  }

  get fastDecisions() {
    return this.#state.fastPath.decisions;
  }

  get isIdle() {
    return isIdle(this.#state);
  }
}
