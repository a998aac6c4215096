/**
 * A Byzantine orderer is a correct channel and an interceptor between the channel and its
 * transport. The interceptor may send and sign any message in its own name, see all messages that
 * its channel receives, read the clock, and cooperate with other Byzantine orderers. It has no keys
 * of others.
 */
import type { BulkOperations } from '../../../ledger/bulk/bulk.ts';
import type { ChannelSettings } from '../../../ledger/config/settings.ts';
import type { Signer } from '../../../ledger/crypto/crypto.ts';
import type { CodecContext } from '../../../orderer/consensus/interface.ts';
import type {
  Checkpoint,
  Commit,
  NewView,
  PrePrepare,
  Prepare,
  ViewChange,
} from '../../../orderer/consensus/pbft/message.ts';
import { primaryOf, type Replica } from '../../../orderer/consensus/pbft/state.ts';
import { timeoutTicks } from '../../../orderer/consensus/pbft/suspicion.ts';
import {
  decodeFrame,
  encodeFrame,
  type FrameMessage,
} from '../../../orderer/consensus/pbft/wire/codec.ts';
import {
  decodePrePrepare,
  encodePrePrepare,
} from '../../../orderer/consensus/pbft/wire/proposals.ts';
import { signedBody } from '../../../orderer/consensus/pbft/wire/signed-messages.ts';
import type { Digest, Proposal, View } from '../../../orderer/consensus/types.ts';
import { toHex } from '../../../orderer/encoding/bytes.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import {
  decodeRegister,
  encodeRegister,
  type Register,
  registerIndex,
} from '../../support/pbft.ts';
import type { SeededRandom } from '../seeded-random.ts';

/** One message from one orderer to another. */
export type WireMessage =
  | { readonly lane: 'payload'; readonly bytes: Uint8Array; readonly split: number }
  | { readonly lane: 'proposal'; readonly bytes: Uint8Array }
  | { readonly lane: 'register'; readonly register: number; readonly bytes: Uint8Array }
  | { readonly lane: 'frame'; readonly kind: number; readonly bytes: Uint8Array };

export interface Interceptor {
  /**
   * Returns what is sent instead of a message of its channel: the same message, others, or none.
   */
  transformSent(to: PeerId, message: WireMessage): readonly WireMessage[];
  /** False: its channel does not receive this message. */
  shouldDeliver(from: PeerId, message: WireMessage): boolean;
  /** Called every 10 ms. */
  tick(): void;
}

/**
 * Hooks where a strategy deviates from the protocol. Without a hook, the channel's behaviour is
 * unchanged.
 */
export type AttackHooks = Partial<Interceptor>;

export type AttackSetup = {
  readonly self: PeerId;
  readonly context: CodecContext;
  readonly settings: ChannelSettings;
  readonly bulk: BulkOperations;
  readonly signer: Signer;
  readonly random: SeededRandom;
  readonly coalition: Coalition;
  /** State of its own replica; undefined while the process is down. */
  readonly getReplica: () => Readonly<Replica> | undefined;
  /** Sends a message that its channel did not send. */
  readonly send: (to: PeerId, message: WireMessage) => void;
  /** Virtual time, ms. */
  readonly now: () => number;
  readonly schedule: (delayMs: number, action: () => void) => void;
  /** Restarts the process with an empty disk, as if it had never run. */
  readonly restartWithAmnesia: () => void;
};

export type Attack = (setup: AttackSetup) => AttackHooks;

/** State that all Byzantine orderers of a run share. */
export class Coalition {
  readonly members: ReadonlySet<PeerId>;
  /**
   * Proposals that were replaced for certain receivers: receiver and original digest → forged
   * digest.
   */
  readonly #forgedDigests = new Map<string, Digest>();

  constructor(members: ReadonlySet<PeerId>) {
    this.members = members;
  }

  recordForgery(to: PeerId, originalDigest: Digest, forgedDigest: Digest): void {
    this.#forgedDigests.set(`${to} ${originalDigest}`, forgedDigest);
  }

  /** The digest that `to` expects in votes for this proposal. */
  digestFor(to: PeerId, digest: Digest): Digest {
    return this.#forgedDigests.get(`${to} ${digest}`) ?? digest;
  }
}

export function otherPeers({ self, context }: Pick<AttackSetup, 'self' | 'context'>): PeerId[] {
  return Array.from({ length: context.n }, (_, peer) => peer).filter((peer) => peer !== self);
}

/** Peers that are not Byzantine. */
export function correctPeers(setup: AttackSetup): PeerId[] {
  return otherPeers(setup).filter((peer) => !setup.coalition.members.has(peer));
}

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
