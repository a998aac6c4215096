/**
 * State transfer of a lagging replica (pbft/protocol.md §9). It is requested when a stable checkpoint is
 * W above the last decision, or above it at all and nothing was decided for T₀. The orderer fetches
 * ledger and state, and the core continues at the checkpoint with `onCaughtUp`.
 */

import type { CheckpointCertificate, Reference } from '../types.ts';
import { dropBatches } from './batch-pool.ts';
import { persistStableCheckpoint } from './checkpoint.ts';
import { assert } from './invariants.ts';
import type { Outbox } from './message.ts';
import { assumeSpeedLimit } from './speed-limit.ts';
import type { SharedState } from './state.ts';

/** If a transfer is running, a newer checkpoint becomes its target. */
export function requestStateTransfer(state: SharedState, out: Outbox): void {
  const { newestCheckpoint, decided, transferTarget, timers, config } = state;
  if (newestCheckpoint.sequence <= decided || newestCheckpoint.sequence <= transferTarget) return;
  const isWindowBehind = newestCheckpoint.sequence >= decided + config.window;
  if (
    !isWindowBehind &&
    transferTarget === 0 &&
    timers.behindCheckpoint < config.viewTimeoutTicks
  ) {
    const reason = 'the missing sequences may still be decided here';
    config.trace?.('state transfer delayed', { reason, sequence: newestCheckpoint.sequence });
    return;
  }
  assert(newestCheckpoint.sequence > state.certified, 'a transfer target is above `certified`');
  state.transferTarget = newestCheckpoint.sequence;
  const { sequence, signatures } = newestCheckpoint;
  const from = [...state.peers.keys()].filter((peer) => {
    const hasSigned = signatures.some(({ replica }) => replica === peer);
    return (
      peer !== config.self && (hasSigned || (state.peers[peer]?.status?.stable ?? 0) >= sequence)
    );
  });
  out.push({ kind: 'catch-up', certificate: newestCheckpoint, from });
}

/** Call when ledger and channel state stand at this certificate. Decisions continue above it. */
export function onCaughtUp(
  state: SharedState,
  certificate: CheckpointCertificate,
  obsolete: readonly Reference[],
  isEpochOver: boolean,
  out: Outbox,
): void {
  const { sequence } = certificate;
  const { timers } = state;
  // If the target has moved on, the transfer is still running, and no decision may be emitted.
  if (sequence >= state.transferTarget) state.transferTarget = 0;
  dropBatches(state, obsolete);
  if (sequence <= state.decided) return;
  state.isEpochOver = isEpochOver;
  state.decided = sequence;
  state.assembled = sequence;
  state.certified = sequence;
  state.accepted = Math.max(state.accepted, sequence);
  state.uncertifiedBytes = 0;
  if (sequence > state.newestCheckpoint.sequence) state.newestCheckpoint = certificate;
  persistStableCheckpoint(state, certificate, out);
  assumeSpeedLimit(state);
  timers.undecided = 0;
  timers.behindCheckpoint = 0;
}
