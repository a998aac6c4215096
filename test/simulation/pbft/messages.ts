/** What strategies against PBFT share: its state, and its messages in the form of the wire. */

import type {
  Commit,
  NewView,
  PrePrepare,
  Prepare,
  ViewChange,
} from '../../../orderer/consensus/pbft/message.ts';
import type { Replica } from '../../../orderer/consensus/pbft/state.ts';
import {
  decodeFrame,
  encodeFrame,
  type FrameMessage,
} from '../../../orderer/consensus/pbft/wire/codec.ts';
import {
  decodePrePrepare,
  encodePrePrepare,
} from '../../../orderer/consensus/pbft/wire/pre-prepares.ts';
import { signedBody } from '../../../orderer/consensus/pbft/wire/signed-messages.ts';
import type { Checkpoint } from '../../../orderer/consensus/shared/message.ts';
import { nullProposal } from '../../../orderer/consensus/shared/proposing.ts';
import { primaryOf } from '../../../orderer/consensus/shared/state.ts';
import { timeoutTicks } from '../../../orderer/consensus/shared/suspicion.ts';
import { proposalDigest } from '../../../orderer/consensus/shared/wire/proposals.ts';
import type { Digest, Proposal, View } from '../../../orderer/consensus/types.ts';
import { toHex } from '../../../orderer/encoding/bytes.ts';
import {
  decodeRegister,
  encodeRegister,
  type Register,
  registerIndex,
} from '../../support/pbft.ts';

import type {
  Attack as AnyAttack,
  AttackSetup as AnyAttackSetup,
  WireMessage,
} from '../byzantine/interceptor.ts';

export type AttackSetup = AnyAttackSetup<Replica>;
export type Attack = AnyAttack<Replica>;

/** True if this orderer is the primary of an active view. */
export function isActivePrimary({ self, getReplica }: AttackSetup): boolean {
  const replica = getReplica();
  if (replica === undefined || replica.view !== replica.requestedView) return false;
  return primaryOf(replica, replica.view) === self;
}

/** Time after which peers suspect a primary, as estimated by its own replica. */
export function viewTimeoutMs({ getReplica }: AttackSetup): number {
  const replica = getReplica();
  return replica === undefined ? 0 : 10 * timeoutTicks(replica);
}

/** The digest of the null proposal, which every replica knows for each sequence. */
export function nullRequestDigest({ context }: AttackSetup, sequence: number): Digest {
  return proposalDigest(context, nullProposal(sequence));
}

// Well-formed and signed messages.

export function encodeVote({ context }: AttackSetup, vote: Register): WireMessage {
  return {
    lane: 'register',
    register: registerIndex(context.window, vote),
    bytes: encodeRegister(vote),
  };
}

export function decodeVote(
  { context }: AttackSetup,
  message: WireMessage,
): Prepare | Commit | undefined {
  const vote =
    message.lane === 'register'
      ? decodeRegister(context.window, message.register, message.bytes)
      : undefined;
  return vote?.kind === 'attest' ? undefined : vote;
}

export function encodeProposal(view: View, proposal: Proposal): WireMessage {
  const prePrepare = { kind: 'pre-prepare', view, proposal, digest: '' } as const;
  return { lane: 'proposal', bytes: encodePrePrepare(prePrepare) };
}

export function decodeProposal(
  { context }: AttackSetup,
  message: WireMessage,
): PrePrepare | undefined {
  return message.lane === 'proposal' ? decodePrePrepare(context, message.bytes) : undefined;
}

export function encodeControlMessage(message: FrameMessage): WireMessage {
  return { lane: 'frame', ...encodeFrame(message) };
}

export function decodeControlMessage(
  { context }: AttackSetup,
  message: WireMessage,
): FrameMessage | undefined {
  return message.lane === 'frame' ? decodeFrame(context, message.kind, message.bytes) : undefined;
}

/** Signs with its own key. Signatures for other replicas are not valid. */
export function encodeSigned(
  { context, signer }: Pick<AttackSetup, 'context' | 'signer'>,
  message: Checkpoint | ViewChange | NewView,
): WireMessage {
  return encodeControlMessage({
    ...message,
    proof: toHex(signer.sign(signedBody(context, message))),
  });
}
