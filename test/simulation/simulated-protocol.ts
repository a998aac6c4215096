/**
 * What the simulator needs of a protocol besides the shipped code: the rules of its votes, and the
 * strategies against it. `pbft/` and `two-phase/` have one each, and `fault-models.ts` selects them.
 */
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { Protocol } from '../../orderer/consensus/interface.ts';
import type { Attack, Forger } from './byzantine/interceptor.ts';
import type { FaultRates } from './faults.ts';
import type { VoteChecker, VoteContext } from './vote-checker.ts';

export type SimulatedProtocol = {
  readonly protocol: Protocol;
  readonly createVoteChecker: (context: VoteContext) => VoteChecker;
  /** By permanent ID. */
  readonly attacks: Readonly<Record<string, AttackPlan>>;
  readonly forger: Forger<never>;
  /** The frames of the protocol, by name. */
  readonly frameKinds: Readonly<Record<string, number>>;
  /** The kinds of its messages in the proposal ring and the vote board. */
  readonly otherKinds: readonly string[];
  /** Names of events, by the kinds of frames that are sent only in exceptional situations. */
  readonly frameEvents: ReadonlyMap<number, string>;
};

/**
 * Roles of an orderer at the start of a run: primary of view 0, primary of view 1, or later ones.
 */
export const roles = ['primary', 'next', 'backup', 'origin'] as const;
export type Role = (typeof roles)[number];

export type AttackPlan = {
  readonly attack: Attack<never>;
  readonly roles: readonly Role[];
  /** Faults without which the strategy would find no opportunity. */
  readonly faultRates?: FaultRates;
  /** Channel settings without which it would make no difference. */
  readonly settings?: Partial<ChannelSettings>;
  /** True if it costs only time. Then only timed runs have it, unless it is asked for by name. */
  readonly onlySlows?: boolean;
  /** True if its channel cannot read the chains of others. */
  readonly isIgnoringChains?: boolean;
  /** Ticks between two proposals of its own channel, unless no sequence is in flight. */
  readonly paceTicks?: number;
};
