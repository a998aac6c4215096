/**
 * What the simulator needs of a protocol besides the shipped code: the rules of its votes, and the
 * strategies against it. `pbft/` has those of PBFT, and `protocols.ts` lists all.
 */
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import type { Protocol } from '../../orderer/consensus/interface.ts';
import type { PeerId } from '../../orderer/transport/transport.ts';
import type { Attack, AttackSetup, WireMessage } from './byzantine/interceptor.ts';
import type { FaultRates } from './faults.ts';
import type { VoteChecker, VoteContext } from './invariant-checker.ts';

export type SimulatedProtocol = {
  readonly protocol: Protocol;
  readonly createVoteChecker: (context: VoteContext) => VoteChecker;
  /** By permanent ID. */
  readonly attacks: Readonly<Record<string, AttackPlan>>;
  /** How every Byzantine orderer changes a message in support of the others, whatever its strategy. */
  readonly conspire: (setup: AttackSetup<never>, to: PeerId, message: WireMessage) => WireMessage;
  /** Names of events, by the kinds of frames that are sent only in exceptional situations. */
  readonly frameEvents: ReadonlyMap<number, string>;
  /** The number of ticks that a replica has received. */
  readonly ticksOf: (state: never) => number;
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
  /** Ticks between two proposals of its own channel, unless no sequence is in flight. */
  readonly paceTicks?: number;
};
