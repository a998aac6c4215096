/** What the simulation of cores needs to know about a protocol. The rest of it is the same for all. */
import type { CounterAnswer, CounterCall } from '../../../counter/interface.ts';
import type { FaultModel, FaultModelName } from '../../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import type { Protocol, Tagged } from '../../../orderer/consensus/interface.ts';
import type { SharedState } from '../../../orderer/consensus/shared/state.ts';
import type { ReplicaId, Sequence } from '../../../orderer/consensus/types.ts';
import type { ByzantineStrategy } from './byzantine-strategy.ts';
import type { CoreChecker } from './core-checker.ts';

/** A protocol in one fault model, with one setting of the fast path. */
export type Variant = {
  readonly name: string;
  readonly model: FaultModelName;
  readonly fastPath: boolean;
  /** Numbers of replicas. The first is the lowest that tolerates a fault. */
  readonly sizes: readonly [number, ...number[]];
  /** For runs with all faults, and for those about view changes. */
  readonly strategies: readonly ByzantineStrategy[];
  readonly viewChangeStrategies: readonly ByzantineStrategy[];
  /** Kinds of messages that a run drops selectively: those that order, and others. */
  readonly orderKinds: readonly string[];
  readonly otherKinds: readonly string[];
  createDriver(model: FaultModel, checker: CoreChecker): CoreDriver;
};

/** Starts the cores of one cluster, has their keys and counters, and checks what they send. */
export interface CoreDriver<
  State extends SharedState = SharedState,
  Message = Tagged,
  Record = Tagged,
> {
  readonly protocol: Protocol<State, Message, Record>;
  restore(config: ReplicaConfig, records: readonly Record[]): State;
  /** Undefined unless a stable checkpoint at or above a sequence makes the record needless. */
  sequenceOf(record: Record): Sequence | undefined;
  sign(signer: ReplicaId, message: Message): Message;
  /** The checks that an orderer makes before a message reaches the core. */
  isAuthentic(from: ReplicaId, message: Message): boolean;
  callCounter?(replica: ReplicaId, call: CounterCall): CounterAnswer;
  /** Throws if a correct replica with these durable records must not send the message. */
  checkSend(replica: ReplicaId, message: Message, durable: readonly Record[]): void;
  /** Is shown each message in the network. Byzantine replicas can use what it collects. */
  observe(message: Message): void;
}
