/**
 * Checkpoints (protocol.md §6). Every K sequences each replica signs the state of the chain. A
 * quorum of equal signatures makes a stable checkpoint, which becomes the low watermark of each
 * replica that has reached it. Checkpoints count sequences, not blocks, so a window without blocks
 * advances too.
 */

import type { Effect, Input } from '../pbft/effect.ts';
import type { Checkpoint } from '../pbft/message.ts';
import { findSlot } from '../pbft/slot.ts';
import type { PendingCheckpoint, Replica } from '../pbft/state.ts';
import type { CheckpointCertificate, ReplicaId, Sequence } from '../types.ts';
import { assignSequence, dropBatches, forgetOrdered, markOrdered } from './batch-pool.ts';
import { countOrdered } from './fairness.ts';
import { assert } from './invariants.ts';
import { agreedValue } from './quorum.ts';

/** The view timeout halves when a sequence with a multiple of this number takes effect. */
const timeoutHalvingInterval = 8;

type Assembled = Extract<Input, { kind: 'assembled' }>;

/** Call when a decided sequence has been made into a block, or into none. */
export function onAssembled(state: Replica, input: Assembled, out: Effect[]): void {
  const { sequence, height, tip, state: digest, effective } = input;
  if (sequence !== state.assembled + 1) {
    const reason = 'a state transfer has skipped it';
    state.config.trace?.('assembled sequence ignored', { reason, sequence });
    return;
  }
  assert(sequence <= state.decided, 'an assembled sequence is decided');
  state.assembled = sequence;
  state.isEpochOver = input.isEpochEnd === true;
  const slot = findSlot(state, sequence);
  const proposal = slot?.proposals.get(slot.decided ?? '');
  if (proposal !== undefined) assignSequence(state, proposal.references, 0);
  markOrdered(state, effective);
  dropBatches(state, input.obsolete);
  if (effective.length > 0) onEffective(state, sequence);
  if (effective.length > 0 || sequence <= state.nullRequestsTo) state.timers.noProgress = 0;
  countOrdered(state, sequence, effective);
  if (sequence % state.config.checkpointInterval === 0) {
    state.pendingCheckpoints.push({ sequence, height, tip, state: digest, signed: false });
    signPendingCheckpoints(state, out);
    updateLowWatermark(state, out);
  }
}

/** The view makes progress: reduce the view timeout. */
function onEffective(state: Replica, sequence: Sequence): void {
  const { timers } = state;
  state.lastEffective = sequence;
  if (sequence % timeoutHalvingInterval === 0) timers.doublings = Math.max(0, timers.doublings - 1);
}

/** Call when all blocks up to this sequence are certified and durable here. */
export function onCertified(state: Replica, sequence: Sequence, out: Effect[]): void {
  const to = Math.min(sequence, state.decided);
  if (to <= state.certified) return;
  for (let next = state.certified + 1; next <= to; next++) {
    state.uncertifiedBytes -= findSlot(state, next)?.payloadBytes ?? 0;
  }
  state.certified = to;
  state.timers.uncertified = 0;
  if (state.pendingCheckpoints.length === 0) return;
  signPendingCheckpoints(state, out);
  updateLowWatermark(state, out);
}

/** Requests signatures of our checkpoints whose blocks are all certified and durable here. */
function signPendingCheckpoints(state: Replica, out: Effect[]): void {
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
  state: Replica,
  from: ReplicaId,
  message: Checkpoint,
  out: Effect[],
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

function checkpointKey({ height, tip, state }: Omit<PendingCheckpoint, 'signed'>): string {
  return `${height} ${tip} ${state}`;
}

/** The certificate of a checkpoint, if a quorum sent equal messages. */
function buildCertificate(state: Replica, sequence: Sequence): CheckpointCertificate | undefined {
  const { n, checkpointInterval } = state.config;
  const messages = state.checkpoints.map((received) => {
    const message = received[(sequence / checkpointInterval) % received.length];
    return message?.sequence === sequence ? message : undefined;
  });
  const keys = messages.map((message) => message && checkpointKey(message));
  const key = agreedValue(n, state.quorum, (replica) => keys[replica]);
  if (key === undefined) return undefined;
  const { height, tip, state: digest } = messages[keys.indexOf(key)] as Checkpoint;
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
  state: Replica,
  certificate: CheckpointCertificate,
  out: Effect[],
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
function updateLowWatermark(state: Replica, out: Effect[]): void {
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
  state: Replica,
  certificate: CheckpointCertificate,
  out: Effect[],
): void {
  raiseLowWatermark(state, certificate);
  state.timers.uncertified = 0;
  out.push({ kind: 'persist', record: { kind: 'stable', certificate } });
}

/** Slots below the new watermark are kept until they are reused, to serve lagging replicas. */
export function raiseLowWatermark(state: Replica, certificate: CheckpointCertificate): void {
  const { sequence } = certificate;
  assert(sequence > state.lowWatermark, 'the low watermark only rises');
  assert(sequence <= state.certified, 'the low watermark is at most `certified`');
  // A state transfer can skip more than the window.
  const last = Math.min(sequence, state.lowWatermark + state.config.window);
  for (let passed = state.lowWatermark + 1; passed <= last; passed++) {
    const slot = findSlot(state, passed);
    const proposal = slot?.proposals.get(slot.decided ?? '');
    if (proposal !== undefined) forgetOrdered(state, proposal.references);
    state.blockedSequences.delete(passed);
  }
  state.lowWatermark = sequence;
  state.stableCheckpoint = certificate;
  state.pendingCheckpoints = state.pendingCheckpoints.filter(
    (checkpoint) => checkpoint.sequence > sequence,
  );
}
