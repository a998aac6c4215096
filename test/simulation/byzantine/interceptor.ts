/**
 * A Byzantine orderer is a correct channel and an interceptor between the channel and its
 * transport. The interceptor may send and sign any message in its own name, see all messages that
 * its channel receives, read the clock, and cooperate with other Byzantine orderers. It has no keys
 * of others.
 */
import type { BulkOperations } from '../../../ledger/bulk/bulk.ts';
import type { ChannelSettings } from '../../../ledger/config/settings.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import type { CodecContext } from '../../../orderer/consensus/interface.ts';
import type { Digest } from '../../../orderer/consensus/types.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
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

/** `State`: that of a replica of the protocol. */
export type AttackSetup<State = unknown> = {
  readonly self: PeerId;
  readonly context: CodecContext;
  readonly settings: ChannelSettings;
  readonly bulk: BulkOperations;
  readonly signer: Signer;
  readonly random: SeededRandom;
  readonly coalition: Coalition;
  /** State of its own replica; undefined while the process is down. */
  readonly getReplica: () => Readonly<State> | undefined;
  /** Sends a message that its channel did not send. */
  readonly send: (to: PeerId, message: WireMessage) => void;
  /** Virtual time, ms. */
  readonly now: () => number;
  readonly schedule: (delayMs: number, action: () => void) => void;
  /** Restarts the process with an empty disk, as if it had never run. */
  readonly restartWithAmnesia: () => void;
};

export type Attack<State = unknown> = (setup: AttackSetup<State>) => AttackHooks;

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
  conspire: (setup: AttackSetup<State>, to: PeerId, message: WireMessage) => WireMessage,
  setup: AttackSetup<State>,
  honestMs: number,
): Interceptor {
  const hooks = attack(setup);
  const isStillHonest = (): boolean => setup.now() < honestMs;
  return {
    transformSent(to, message) {
      if (isStillHonest()) return [message];
      const rewritten = conspire(setup, to, message);
      return hooks.transformSent?.(to, rewritten) ?? [rewritten];
    },
    shouldDeliver: (from, message) =>
      isStillHonest() || (hooks.shouldDeliver?.(from, message) ?? true),
    tick() {
      if (!isStillHonest()) hooks.tick?.();
    },
  };
}
