/**
 * What a trusted counter is to an orderer. `README.md` has the rules. Numbers are safe
 * integers. Digests, keys, instances and signatures are lowercase hex, so they compare with `===`.
 */

export const digestBytes = 32;
export const keyBytes = 32;
export const instanceBytes = 24;
export const signatureBytes = 64;

export const channelNameBytesMax = 255;
export const membersMax = 256;
/** Of one call of `propose`. */
export const digestsMax = 4096;

/** The public part of a counter, as a config lists it. */
export type CounterMember = {
  /** An Ed25519 key. It stays for the life of the counter. */
  readonly key: string;
  /** Random bytes that the counter draws again whenever it may have forgotten a vote. */
  readonly instance: string;
};

/** The part of the order under one config. Each signature covers all of it. */
export type CounterEpoch = {
  /** The channel's name. Without it, a host could open one epoch under two names, and vote twice. */
  readonly channel: string;
  /** Number and header hash of the config block. */
  readonly number: number;
  readonly id: string;
  /** The last sequence before the epoch. */
  readonly sequence: number;
  /** By replica. */
  readonly members: readonly CounterMember[];
};

/** A vote for the chain of proposals that ends at `sequence` with the digest `head`. */
export type CounterVote = {
  readonly votedView: number;
  readonly sequence: number;
  readonly head: string;
};

/** The last vote of a counter, and the view below which it does not vote. */
export type Position = CounterVote & { readonly view: number };

/** The signature is empty in the fault model `crash`. */
export type Report = Position & { readonly replica: number; readonly signature: string };

/** The calls that change the position. Their reports are the messages of the protocol. */
export type VotingCall =
  | { readonly kind: 'propose'; readonly digests: readonly string[] }
  | { readonly kind: 'accept'; readonly report: Report }
  | { readonly kind: 'leave'; readonly view: number }
  | { readonly kind: 'lead'; readonly view: number; readonly reports: readonly Report[] };

/** The calls that are answered by an identity. All others are answered by a report. */
export type IdentityCall = { readonly kind: 'identify' } | { readonly kind: 'renew' };

export type CounterCall =
  | VotingCall
  | IdentityCall
  | { readonly kind: 'open'; readonly epoch: CounterEpoch }
  | { readonly kind: 'report' };

export type CounterIdentity = CounterMember & {
  /** Of the last epoch that this instance has opened. */
  readonly epochNumber: number | undefined;
  /** The user of the counter's process. Undefined for a counter that is no process of this machine. */
  readonly userId: number | undefined;
};

/** What a client knows of its counter. */
export type CounterStatus =
  | { readonly kind: 'reachable'; readonly identity: CounterIdentity }
  | { readonly kind: 'unreachable'; readonly cause: string };

/** The causes of a refusal. Their order gives their numbers in an answer. */
export const refusalCauses = {
  malformed: 'the call is malformed',
  'no-epoch': 'no epoch is open',
  'old-epoch': 'the counter has opened another epoch with the same or a higher number',
  'other-channel': 'the epoch is of another channel',
  'other-key': "the epoch does not list the counter's key exactly once",
  'other-instance': 'the epoch lists another instance of the counter',
  'not-primary': 'the replica does not lead this view',
  'old-view': 'the counter has left this view, or has entered it already',
  'old-vote': "the vote is not higher than the counter's last vote",
  'invalid-report': 'a report has no valid signature of a counter that the epoch lists',
  'no-quorum': 'the reports are not those of a quorum that waits for this view',
  full: 'the counter has no room for another channel',
} as const;

export type RefusalCode = keyof typeof refusalCauses;

/** A refused call changes nothing. */
export type CounterAnswer =
  | { readonly kind: 'report'; readonly report: Report }
  | { readonly kind: 'identity'; readonly identity: CounterIdentity }
  | { readonly kind: 'refusal'; readonly code: RefusalCode };

/** The counter of one channel. */
export interface CounterPort {
  /**
   * Each call takes effect once. Answers come in the order of the calls, and never from within `call`.
   * While the counter is unreachable, they wait.
   */
  call(call: CounterCall, done: (answer: CounterAnswer) => void): void;
}

/** SHA-256 of the concatenated parts. */
export type Sha256 = (...parts: readonly Uint8Array[]) => Uint8Array;

/** Throws unless the answer is an identity. */
export function identityOf(answer: CounterAnswer): CounterIdentity {
  if (answer.kind === 'identity') return answer.identity;
  const cause = answer.kind === 'refusal' ? refusalCauses[answer.code] : 'it returned a report';
  throw new Error(`the counter did not tell its identity: ${cause}`);
}
