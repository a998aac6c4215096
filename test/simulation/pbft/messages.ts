/** What strategies against PBFT share: its state, and its messages in the form of the wire. */

import type {
  Commit,
  NewView,
  Prepare,
  ViewChange,
} from '../../../orderer/consensus/pbft/message.ts';
import type { Replica } from '../../../orderer/consensus/pbft/state.ts';
import {
  decodeFrame,
  encodeFrame,
  type FrameMessage,
} from '../../../orderer/consensus/pbft/wire/codec.ts';
import { signedBody } from '../../../orderer/consensus/pbft/wire/signed-messages.ts';
import { nullProposal } from '../../../orderer/consensus/shared/proposing.ts';
import { proposalDigest } from '../../../orderer/consensus/shared/wire/proposals.ts';
import type { Digest } from '../../../orderer/consensus/types.ts';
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
  message: ViewChange | NewView,
): WireMessage {
  return encodeControlMessage({
    ...message,
    proof: toHex(signer.sign(signedBody(context, message))),
  });
}
