/** Options and dependencies of a channel. */
import type { CounterPort } from '../../counter/interface.ts';
import type { ChannelConfig, NextConfig } from '../../ledger/config/config.ts';
import type { BlockNumber } from '../../ledger/types.ts';
import type { FetchListener } from '../catch-up/ledger-port.ts';
import type { ReplicaId } from '../consensus/types.ts';
import type { Epoch } from '../epoch/epoch.ts';
import type { Equivocation } from '../evidence/equivocation.ts';
import type { ReporterDependencies } from '../observability/consensus-reporter.ts';
import type { Services } from '../services/services.ts';

/** The batch to which an orderer adds the envelopes of its clients. */
export type OpenBatch = { readonly count: number; readonly bytes: number };

/** Called before each seal. `undecidedCount`: own batches that are sealed and not decided. */
export type IsBatchHeld = (batch: OpenBatch, undecidedCount: number) => boolean;

/** The settings of this orderer that a channel needs. */
export type NodeOptions = {
  readonly self: ReplicaId;
  /** Incarnation number of this process: part of the IDs of its batches. */
  readonly incarnation: number;
  readonly viewTimeoutTicks: number;
  readonly idleTimeoutTicks?: number | undefined;
  readonly paceTicks: number;
  readonly statusTicks: number;
  /** Duration of a tick. */
  readonly tickMs: number;
  readonly sealTicks: number;
  /** Longest wait for returning clients (`admission/gathering.ts`). By default there is none. */
  readonly gatheringMsMax?: number;
  /** True while the open batch is to wait for more envelopes. By default it never does. */
  readonly isBatchHeld?: IsBatchHeld | undefined;
  /** Maximum bytes of own envelopes that are not certified yet. It changes with the number of channels. */
  readonly poolBytesMax: (config: ChannelConfig) => number;
};

/** The trusted counter of a replica. Its calls wait while it has a problem. */
export type ReplicaCounter = CounterPort & { readonly problem: string | undefined };

export type ChannelDependencies = Services &
  FetchListener &
  ReporterDependencies & {
    readonly epoch: Epoch;
    /** Only for a consenter in the fault model `hybrid`. */
    readonly counter: ReplicaCounter | undefined;
    /** Why this orderer could not vote with the counter that this config would list for it. */
    readonly findCounterMismatch: (next: NextConfig) => string | undefined;
    /** See `FetchGuard`. */
    readonly isEpochInDoubt: () => boolean;
    /** Called after every turn. */
    readonly onTurnEnd: () => void;
    /**
     * This block put another config in force, and the other orderers need nothing more of this epoch.
     */
    readonly onEpochEnd: (configBlock: BlockNumber) => void;
    /** Passes a frame to the transparency log. False if it is malformed. */
    readonly onLogFrame: (peer: ReplicaId, bytes: Uint8Array) => boolean;
    readonly onSummaryFrame: (peer: ReplicaId, bytes: Uint8Array) => boolean;
    /** Stores and publishes evidence against another orderer. */
    readonly onEquivocation: (equivocation: Equivocation) => void;
  };

/** What the stages may ask of the channel that runs them. */
export type TurnPort = {
  /** Ends the turn now. */
  turn(): void;
  /** Ends a turn soon, after an event outside of one. */
  scheduleTurn(): void;
  isClosed(): boolean;
  /** Closes the channel and reports the error. Ignored after a close, which makes reads fail. */
  readonly onFatal: (error: Error) => void;
};
