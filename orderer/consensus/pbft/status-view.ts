/** The state of a PBFT replica, as the rest of the orderer reads it. */
import type { ConsensusStatus } from '../status.ts';
import { primaryOf, type Replica } from './state.ts';
import { slowTicksMax } from './suspicion.ts';

export function statusView(state: Replica): ConsensusStatus {
  return {
    self: state.config.self,
    faultModel: state.config,
    peers: state.peers,
    primaryOf: (view) => primaryOf(state, view),
    get view() {
      return state.view;
    },
    get requestedView() {
      return state.requestedView;
    },
    get suspectedView() {
      return state.suspectedView;
    },
    get suspicionCause() {
      return state.suspicionCause;
    },
    get primary() {
      return primaryOf(state, state.view);
    },
    get accepted() {
      return state.accepted;
    },
    get decided() {
      return state.decided;
    },
    get certified() {
      return state.certified;
    },
    get lowWatermark() {
      return state.lowWatermark;
    },
    get lastJournalled() {
      return Math.max(state.lastVoted, state.lastLearned);
    },
    get recovering() {
      return state.recovering;
    },
    get isAwaitingPeerHistory() {
      return state.isAwaitingPeerHistory;
    },
    get isCheckingChains() {
      return state.isCheckingChains;
    },
    get isPrimarySlow() {
      return state.timers.slowPrimary >= slowTicksMax;
    },
    get isQuorumConnected() {
      return state.timers.quorumConnected > 0;
    },
  };
}
