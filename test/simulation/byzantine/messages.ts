/** What strategies against any protocol share: the common state, and the common messages on the wire. */
import type { Checkpoint, SharedMessage } from '../../../orderer/consensus/shared/message.ts';
import { timeoutTicks } from '../../../orderer/consensus/shared/primary-watch.ts';
import {
  isViewActive,
  primaryOf,
  type SharedState,
} from '../../../orderer/consensus/shared/state.ts';
import {
  beginSignedBody,
  writeCheckpointBody,
} from '../../../orderer/consensus/shared/wire/checkpoints.ts';
import type { Attestation } from '../../../orderer/consensus/types.ts';
import { toHex } from '../../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import type {
  Attack as AnyAttack,
  AttackSetup as AnyAttackSetup,
  WireMessage,
} from './interceptor.ts';

export type AttackSetup = AnyAttackSetup<SharedState>;
export type Attack = AnyAttack<SharedState>;

/** True if this orderer is the primary of an active view. */
export function isActivePrimary({ self, getReplica }: AttackSetup): boolean {
  const replica = getReplica();
  return (
    replica !== undefined && isViewActive(replica) && primaryOf(replica, replica.view) === self
  );
}

export const currentPrimary = ({ getReplica, context }: AttackSetup): number =>
  (getReplica()?.view ?? 0) % context.n;

/** Time after which peers suspect a primary, as estimated by its own replica. */
export function viewTimeoutMs({ getReplica }: AttackSetup): number {
  const replica = getReplica();
  return replica === undefined ? 0 : 10 * timeoutTicks(replica);
}

export function isFrame(message: WireMessage, kind: keyof typeof frameKinds): boolean {
  return message.lane === 'frame' && message.kind === frameKinds[kind];
}

/** True for votes and attestations. */
export function isVote(setup: AttackSetup, message: WireMessage): boolean {
  const step = setup.forger.stepOf(setup, message);
  return message.lane === 'register' || step === 'prepare' || step === 'commit';
}

export function isAttestation({ epoch }: AttackSetup, message: WireMessage): boolean {
  return message.lane === 'register' && !epoch.board.isVote(message.register);
}

export function encodeAttestation(
  { epoch: { board } }: AttackSetup,
  attestation: Attestation,
): WireMessage {
  const register = board.attestationIndex(attestation);
  return { lane: 'register', register, bytes: board.encodeAttestation(attestation) };
}

export function encodeShared({ epoch }: AttackSetup, message: SharedMessage): WireMessage {
  return { lane: 'frame', ...epoch.protocol.messages.encodeFrame(message) };
}

/** Undefined unless the message is of this kind. */
export function decodeShared<Kind extends SharedMessage['kind']>(
  { epoch, context }: AttackSetup,
  message: WireMessage,
  kind: Kind,
): Extract<SharedMessage, { kind: Kind }> | undefined {
  if (message.lane !== 'frame') return undefined;
  const decoded = epoch.protocol.messages.decodeFrame(context, message.kind, message.bytes);
  return decoded?.kind === kind ? (decoded as Extract<SharedMessage, { kind: Kind }>) : undefined;
}

export function encodeCheckpoint(setup: AttackSetup, checkpoint: Checkpoint): WireMessage {
  const body = beginSignedBody(setup.context, 'checkpoint');
  writeCheckpointBody(body, checkpoint);
  return encodeShared(setup, { ...checkpoint, proof: toHex(setup.signer.sign(body.finish())) });
}
