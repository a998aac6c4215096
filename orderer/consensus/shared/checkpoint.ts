/**
 * Checkpoints (pbft/protocol.md §6). Every K sequences each replica signs the state of the chain. A
 * quorum of equal signatures makes a stable checkpoint, which becomes the low watermark of each
 * replica that has reached it. Checkpoints count sequences, not blocks, so a window without blocks
 * advances too.
 */

import type { Input } from '../input.ts';
import type {
  ChainPoint,
  CheckpointCertificate,
  Reference,
  ReplicaId,
  Sequence,
} from '../types.ts';
import { dropBatches, forgetOrdered, markOrdered } from './batch-pool.ts';
import { assert } from './invariants.ts';
import type { Checkpoint, Outbox } from './message.ts';
import { agreedValue } from './quorum.ts';
import { beginSpeedLimit } from './speed-limit.ts';
import { findSlot, type SharedSlot, type SharedState } from './state.ts';

/** The view timeout halves whenever this many sequences have taken effect. */
const timeoutHalvingInterval = 8;

type Assembled = Extract<Input<never>, { kind: 'assembled' }>;

/** Call when a decided sequence has been made into a block, or into none. */
export function onAssembled(state: SharedState, input: Assembled, out: Outbox): void {
  const { sequence, height, tip, state: digest, effective } = input;
  if (sequence !== state.assembled + 1) {
    const reason = 'a state transfer has skipped it';
    state.config.trace?.('assembled sequence ignored', { reason, sequence });
    return;
  }
  assert(sequence <= state.decided, 'an assembled sequence is decided');
  state.assembled = sequence;
  state.isEpochOver = input.isEpochEnd === true;
  markOrdered(state, effective);
  dropBatches(state, input.obsolete);
  if (effective.length > 0) onEffective(state, sequence, effective);
  if (input.stale?.length) beginSpeedLimit(state);
  if (sequence % state.config.checkpointInterval === 0) {
    state.pendingCheckpoints.push({ sequence, height, tip, state: digest, signed: false });
    signPendingCheckpoints(state, out);
    updateLowWatermark(state, out);
  }
}

/**
 * Counts the payload that awaits its certificate, and reduces the view timeout. Only batches that took effect count.
 * Nobody fetches the others, so a faulty primary could claim any size for them, and so pause the timers that watch it.
 */
function onEffective(state: SharedState, sequence: Sequence, batches: readonly Reference[]): void {
  const { timers } = state;
  const slot = findSlot(state, sequence) as SharedSlot;
  for (const { bytes } of batches) slot.payloadBytes += bytes;
  state.uncertifiedBytes += slot.payloadBytes;
  timers.effectiveSequences = (timers.effectiveSequences + 1) % timeoutHalvingInterval;
  if (timers.effectiveSequences === 0) timers.doublings = Math.max(0, timers.doublings - 1);
}

/** Call when all blocks up to this sequence are certified and durable here. */
export function onCertified(state: SharedState, sequence: Sequence, out: Outbox): void {
  const to = Math.min(sequence, state.decided);
  if (to <= state.certified) return;
  for (let next = state.certified + 1; next <= to; next++) {
    state.uncertifiedBytes -= findSlot(state, next)?.payloadBytes ?? 0;
  }
  state.certified = to;
  if (state.pendingCheckpoints.length === 0) return;
  signPendingCheckpoints(state, out);
  updateLowWatermark(state, out);
}

/** Requests signatures of our checkpoints whose blocks are all certified and durable here. */
function signPendingCheckpoints(state: SharedState, out: Outbox): void {
  for (const checkpoint of state.pendingCheckpoints) {
    if (checkpoint.signed || checkpoint.sequence > state.certified || state.recovering) continue;
    checkpoint.signed = true;
    const { sequence, height, tip, state: digest } = checkpoint;
    const message = {
      kind: 'checkpoint',
      sequence,
      height,
      tip,
      state: digest,
      proof: '',
    } as const;
    out.push({ kind: 'sign', message });
  }
}

/** Handles the checkpoint of another replica, or our own after signing. */
export function onCheckpoint(
  state: SharedState,
  from: ReplicaId,
  message: Checkpoint,
  out: Outbox,
): void {
  const { checkpointInterval, self } = state.config;
  const { sequence } = message;
  const received = state.checkpoints[from] as (Checkpoint | undefined)[];
  const index = (sequence / checkpointInterval) % received.length;
  if (sequence % checkpointInterval !== 0 || sequence <= (received[index]?.sequence ?? 0)) {
    const reason = 'this one or a later one of this replica is known';
    state.config.trace?.('checkpoint ignored', { reason, replica: from, sequence });
    return;
  }
  received[index] = message;
  if (from === self) out.push({ kind: 'multicast', message });
  const certificate = buildCertificate(state, sequence);
  if (certificate !== undefined) onCheckpointCertificate(state, certificate, out);
}

function checkpointKey({ height, tip, state }: ChainPoint): string {
  return `${height} ${tip} ${state}`;
}

/** The certificate of a checkpoint, if a quorum sent equal messages. */
function buildCertificate(
  state: SharedState,
  sequence: Sequence,
): CheckpointCertificate | undefined {
  const { checkpointInterval } = state.config;
  const messages = state.checkpoints.map((received) => {
    const message = received[(sequence / checkpointInterval) % received.length];
    return message?.sequence === sequence ? message : undefined;
  });
  const keys = messages.map((message) => message && checkpointKey(message));
  const key = agreedValue(keys, state.quorum);
  if (key === undefined) return undefined;
  const { height, tip, state: digest } = messages[keys.indexOf(key)]!;
  const signatures = messages.flatMap((message, replica) =>
    message !== undefined && keys[replica] === key ? [{ replica, proof: message.proof }] : [],
  );
  assert(signatures.length >= state.quorum, 'a quorum signed a checkpoint certificate');
  return { sequence, height, tip, state: digest, signatures };
}

/**
 * Handles a certificate from any source. It raises the low watermark only if this replica has
 * reached the checkpoint itself; otherwise it shows that the replica is behind.
 */
export function onCheckpointCertificate(
  state: SharedState,
  certificate: CheckpointCertificate,
  out: Outbox,
): void {
  if (certificate.sequence > state.newestCheckpoint.sequence) state.newestCheckpoint = certificate;
  updateLowWatermark(state, out);
  const { sequence } = certificate;
  if (sequence > state.lowWatermark) {
    const reason = 'this replica has not reached it';
    state.config.trace?.('stable checkpoint not applied', { reason, sequence });
  }
}

/** Raises the low watermark to the highest stable checkpoint that this replica has reached. */
function updateLowWatermark(state: SharedState, out: Outbox): void {
  for (const checkpoint of state.pendingCheckpoints.filter(
    ({ sequence }) => sequence <= state.certified,
  )) {
    const { sequence } = checkpoint;
    const { newestCheckpoint } = state;
    const certificate =
      newestCheckpoint.sequence === sequence ? newestCheckpoint : buildCertificate(state, sequence);
    if (certificate === undefined) continue;
    if (checkpointKey(certificate) === checkpointKey(checkpoint)) {
      persistStableCheckpoint(state, certificate, out);
      continue;
    }
    // A quorum built another chain from the same order: our state is corrupt.
    state.pendingCheckpoints = state.pendingCheckpoints.filter((other) => other !== checkpoint);
    out.push({ kind: 'report', fault: { code: 'diverged', sequence } });
  }
}

/** Takes a stable checkpoint that this replica reached by decisions or by a state transfer. */
export function persistStableCheckpoint(
  state: SharedState,
  certificate: CheckpointCertificate,
  out: Outbox,
): void {
  raiseLowWatermark(state, certificate);
  out.push({ kind: 'persist', record: { kind: 'stable', certificate } });
}

/** Slots below the new watermark are kept until they are reused, to serve lagging replicas. */
export function raiseLowWatermark(state: SharedState, certificate: CheckpointCertificate): void {
  const { sequence } = certificate;
  assert(sequence > state.lowWatermark, 'the low watermark only rises');
  assert(sequence <= state.certified, 'the low watermark is at most `certified`');
  // A state transfer can skip more than the window.
  const last = Math.min(sequence, state.lowWatermark + state.config.window);
  for (let passed = state.lowWatermark + 1; passed <= last; passed++) {
    const proposal = findSlot(state, passed)?.decision;
    if (proposal !== undefined) forgetOrdered(state, proposal.references);
    state.blockedSequences.delete(passed);
  }
  state.lowWatermark = sequence;
  state.stableCheckpoint = certificate;
  state.pendingCheckpoints = state.pendingCheckpoints.filter(
    (checkpoint) => checkpoint.sequence > sequence,
  );
}
