/**
 * A Byzantine orderer is a correct channel and an interceptor between the channel and its
 * transport. The interceptor may send and sign any message in its own name, see all messages that
 * its channel receives, read the clock, and cooperate with other Byzantine orderers. It has no keys
 * of others. In the fault model `hybrid` it may call its counter as it likes, but not change it.
 */
import type { CounterAnswer, CounterCall, CounterPort } from '../../../counter/interface.ts';
import type { BulkOperations } from '../../../ledger/bulk/bulk.ts';
import type { ChannelSettings } from '../../../ledger/config/settings.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import type { CodecContext } from '../../../orderer/consensus/interface.ts';
import type { Digest, Proposal, Sequence, View } from '../../../orderer/consensus/types.ts';
import type { Epoch } from '../../../orderer/epoch/epoch.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';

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
  /** Returns the counter as its channel sees it. */
  wrapCounter(counter: CounterPort): CounterPort;
  /** Called every 10 ms. */
  tick(): void;
}

/**
 * Hooks where a strategy deviates from the protocol. Without a hook, the channel's behaviour is
 * unchanged.
 */
export type AttackHooks = Partial<Omit<Interceptor, 'wrapCounter'>>;

/** `State`: that of a replica of the protocol. */
export type AttackSetup<State = unknown> = {
  readonly self: PeerId;
  /** Signatures and digests of the strategy are valid only in this epoch. */
  readonly epoch: Epoch;
  readonly context: CodecContext;
  readonly forger: Forger<unknown>;
  readonly settings: ChannelSettings;
  readonly bulk: BulkOperations;
  readonly signer: Signer;
  readonly random: SeededRandom;
  readonly coalition: Coalition;
  /** State of its own replica; undefined while the process is down. */
  readonly getReplica: () => Readonly<State> | undefined;
  /** Sends a message that its channel did not send. */
  readonly send: (to: PeerId, message: WireMessage) => void;
  /** Gives its channel a message, as if `from` had just sent it. Not from within a hook. */
  readonly receive: (from: PeerId, message: WireMessage) => void;
  /**
   * Calls its counter. Undefined if that is down or busy. After a voting call, the counter no longer answers
   * its channel, which would renew it.
   */
  readonly callCounter: (call: CounterCall) => CounterAnswer | undefined;
  /** Virtual time, ms. */
  readonly now: () => number;
  readonly schedule: (delayMs: number, action: () => void) => void;
  /** Restarts the process with an empty disk, as if it had never run. */
  readonly restartWithAmnesia: () => void;
};

export type Attack<State = unknown> = (setup: AttackSetup<State>) => AttackHooks;

export type Step =
  | 'proposal'
  | 'proposal-response'
  | 'prepare'
  | 'commit'
  | 'checkpoint'
  | 'view-change'
  | 'new-view';

export type SentProposal = {
  readonly view: View;
  readonly proposal: Proposal;
  readonly digest: Digest;
};

/**
 * What the strategies of this folder need of a protocol: which step a message belongs to, and how to
 * forge the messages that differ between protocols.
 */
export type Forger<State> = {
  /** Those of the stages and of the protocol, ascending. */
  readonly frameKinds: readonly number[];
  /** The names of frames that are signed as a whole, with the signature at the end; by kind. */
  readonly signedFrames: ReadonlyMap<number, string>;
  /** Undefined for other messages, such as those of the stages. */
  stepOf(setup: AttackSetup<State>, message: WireMessage): Step | undefined;
  decodeProposal(setup: AttackSetup<State>, message: WireMessage): SentProposal | undefined;
  /** A proposal for which this orderer does not vote. */
  encodeProposal(setup: AttackSetup<State>, view: View, proposal: Proposal): WireMessage;
  /** A proposal besides those of its channel, with all that a backup needs in order to vote for it. */
  propose(setup: AttackSetup<State>, view: View, proposal: Proposal): WireMessage[];
  /** Another proposal for `to` in place of `original`. The votes of all Byzantine orderers follow. */
  replaceProposal(
    setup: AttackSetup<State>,
    to: PeerId,
    original: WireMessage,
    proposal: Proposal,
  ): WireMessage;
  /** How every Byzantine orderer changes a message in support of forgeries, whatever its strategy. */
  conspire(setup: AttackSetup<State>, to: PeerId, message: WireMessage): WireMessage;
  /** The same for the calls of its channel to its counter, and their answers. */
  conspireWithCounter?(setup: AttackSetup<State>, counter: CounterPort): CounterPort;
  /** A request for the next view in the name of any replica. */
  requestViewAs(setup: AttackSetup<State>, replica: PeerId): WireMessage[];
  /** The message with one replica in place of its whole quorum; undefined if it lists no quorum of votes. */
  withOneVoter(setup: AttackSetup<State>, message: WireMessage): WireMessage | undefined;
  /** A well-formed vote of either phase, or a decision, for a digest that nobody has proposed. */
  invent(
    setup: AttackSetup<State>,
    kind: 'prepare' | 'commit' | 'decided',
    position: { readonly view: View; readonly sequence: Sequence; readonly digest: Digest },
  ): WireMessage;
};

/** State that all Byzantine orderers of a run share. */
export class Coalition {
  readonly members: ReadonlySet<PeerId>;
  /**
   * Proposals that were replaced for certain receivers: receiver and original digest → forged
   * digest.
   */
  readonly #forgedDigests = new Map<string, Digest>();
  readonly #originalDigests = new Map<Digest, Digest>();

  constructor(members: ReadonlySet<PeerId>) {
    this.members = members;
  }

  recordForgery(to: PeerId, originalDigest: Digest, forgedDigest: Digest): void {
    this.#forgedDigests.set(`${to} ${originalDigest}`, forgedDigest);
    this.#originalDigests.set(forgedDigest, originalDigest);
  }

  originalOf(digest: Digest): Digest {
    return this.#originalDigests.get(digest) ?? digest;
  }

  /** The digest that `to` expects in votes for this proposal. */
  digestFor(to: PeerId, digest: Digest): Digest {
    return this.#forgedDigests.get(`${to} ${digest}`) ?? digest;
  }
}

export function otherPeers({ self, context }: Pick<AttackSetup, 'self' | 'context'>): PeerId[] {
  return Array.from({ length: context.n }, (_, peer) => peer).filter((peer) => peer !== self);
}

export function broadcast(setup: AttackSetup, ...messages: readonly WireMessage[]): void {
  for (const message of messages) for (const peer of otherPeers(setup)) setup.send(peer, message);
}

/** Peers that are not Byzantine. */
export function correctPeers(setup: AttackSetup): PeerId[] {
  return otherPeers(setup).filter((peer) => !setup.coalition.members.has(peer));
}

/** One strategy that does what both do. `second` gets the messages that `first` sends. */
export function combineHooks(first: AttackHooks, second: AttackHooks): AttackHooks {
  return {
    transformSent: (to, message) =>
      (first.transformSent?.(to, message) ?? [message]).flatMap(
        (sent) => second.transformSent?.(to, sent) ?? [sent],
      ),
    shouldDeliver: (from, message) =>
      [first, second].every((hooks) => hooks.shouldDeliver?.(from, message) ?? true),
    tick() {
      for (const hooks of [first, second]) hooks.tick?.();
    },
  };
}

/** Combines a strategy with what all Byzantine orderers do. Until `honestMs` nothing is changed. */
export function createInterceptor<State>(
  attack: Attack<State>,
  setup: AttackSetup<State>,
  honestMs: number,
): Interceptor {
  const hooks = attack(setup);
  const isStillHonest = (): boolean => setup.now() < honestMs;
  return {
    transformSent(to, message) {
      if (isStillHonest()) return [message];
      const rewritten = setup.forger.conspire(setup, to, message);
      return hooks.transformSent?.(to, rewritten) ?? [rewritten];
    },
    wrapCounter: (counter) => setup.forger.conspireWithCounter?.(setup, counter) ?? counter,
    shouldDeliver: (from, message) =>
      isStillHonest() || (hooks.shouldDeliver?.(from, message) ?? true),
    tick() {
      if (!isStillHonest()) hooks.tick?.();
    },
  };
}
