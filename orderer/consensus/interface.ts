/**
 * What an agreement protocol is to the rest of the orderer. A protocol is a pure state machine
 * (`input.ts`, `effect.ts`) with a read-only status (`status.ts`), and the encoding of what it sends
 * and stores. `ReplicaRunner` passes its state, messages and records on without looking into them.
 * `README.md` says how to add a protocol.
 */
import type { CounterEpoch } from '../../counter/interface.ts';
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import type { StatementKind } from '../../ledger/verify/evidence.ts';
import type { ReplicaConfig } from './config.ts';
import type { CommonRecord, Effect } from './effect.ts';
import type { Input } from './input.ts';
import type { ConsensusStatus } from './status.ts';
import type { CheckpointCertificate, Proposal, ReplicaId, Sequence, View } from './types.ts';

/** All that is known of a message or a record outside its protocol. */
export type Tagged = { readonly kind: string };

export interface Protocol<State = unknown, Message = Tagged, Record = Tagged> {
  /** The state with which a replica enters an epoch, or continues it after a restart. */
  restore(config: ReplicaConfig, context: CodecContext, start: Start<Record>): State;
  /** Changes the state by one input. It has no clock, no randomness and no I/O. */
  step(state: State, input: Input<Message>): readonly Effect<Message, Record>[];
  status(state: State): ConsensusStatus;
  /** The records that must outlive a stable checkpoint. They are written again before each trim. */
  retainedRecords(state: State): readonly Record[];
  /** What this replica may have decided above a sequence that it has assembled, also before a restart. */
  journalledOrder(state: State, above: Sequence): JournalledOrder;
  readonly messages: MessageCodec<Message>;
  readonly votes: VoteCodec<Message>;
  readonly records: RecordCodec<Record>;
  createAuthenticator(dependencies: AuthenticatorDependencies): Authenticator<Message>;
  /**
   * The kinds of statements that replicas sign, and how many of each signer an orderer keeps to find
   * contradictions. Their layouts are in `ledger/verify/evidence.ts`, for verifiers without an orderer.
   */
  readonly statementsMax: { readonly [Kind in StatementKind]?: number };
}

/** An operator's restart keeps the blocks that follow from it (`orderer/restart/`). */
export type JournalledOrder = {
  /** For each sequence its decision, or else the last vote. Ascending, with gaps where there is neither. */
  readonly proposals: readonly Proposal[];
  /** The proposals up to this sequence are known to be decided. */
  readonly decided: Sequence;
  /** The view of the last vote, if a vote covers all sequences below its own. */
  readonly chainView: View | undefined;
  /** Why the replica may have decided more than `proposals` say, and the other proposals that it has. */
  readonly doubt: { readonly why: string; readonly proposals: readonly Proposal[] } | undefined;
};

export type Start<Record> = {
  /** The checkpoint at the beginning of the epoch. */
  readonly certificate: CheckpointCertificate;
  /**
   * The newest `stable` record, then the others in the order in which they were written. Undefined if
   * the replica must not vote: its votes may be lost, or the config does not list it.
   */
  readonly records: readonly Record[] | undefined;
  /** True if the replica must not vote before the input `chains-checked`. */
  readonly isCheckingChains: boolean;
  /** Wall clock, ms. A batch may be proposed before the first tick. */
  readonly clock: number;
  /** Required in the fault model `hybrid`, also at a replica that does not vote. */
  readonly counter?: CounterStart | undefined;
};

/** The trusted counters of an epoch. The orderer opens it at the own one before it passes a call on. */
export type CounterStart = {
  readonly epoch: CounterEpoch;
  /**
   * True if this is an Ed25519 signature under the key of this member. The core calls it only for the
   * reports that it needs, and limits the calls that each peer can cause.
   */
  verify(replica: ReplicaId, signed: Uint8Array, signature: Uint8Array): boolean;
};

/** The epoch of a message, and the limits that its content must keep. */
export type CodecContext = {
  readonly epoch: Uint8Array;
  readonly n: number;
  readonly window: number;
  readonly referencesMax: number;
  sha256(...parts: readonly Uint8Array[]): Uint8Array;
};

/** Decoders get bytes from Byzantine peers. They return undefined for what no correct replica sends. */
export interface MessageCodec<Message> {
  /** How the transport carries a message: in the vote board, the proposal ring or the control lane. */
  laneOf(message: Message): 'vote' | 'proposal' | 'frame';
  encodeProposal(message: Message): Uint8Array;
  decodeProposal(context: CodecContext, bytes: Uint8Array): Message | undefined;
  /** `kind` is none of those in `encoding/frame-kinds.ts`. */
  encodeFrame(message: Message): { readonly kind: number; readonly bytes: Uint8Array };
  decodeFrame(context: CodecContext, kind: number, bytes: Uint8Array): Message | undefined;
}

/** A message in a register. Only one with a higher (sequence, view) replaces it. */
export type Vote<Message> = Message & { readonly sequence: Sequence; readonly view: View };

/** The protocol's part of the vote board (`vote-board.ts`). */
export interface VoteCodec<Message> {
  /** It owns the first `sections` × W registers. */
  readonly sections: number;
  readonly registerBytes: number;
  indexOf(window: number, vote: Vote<Message>): number;
  encode(vote: Vote<Message>): Uint8Array;
  decode(window: number, index: number, bytes: Uint8Array): Vote<Message> | undefined;
}

/** The journal keeps a record until it is trimmed up to `sequence`. */
export type EncodedRecord = {
  readonly kind: number;
  readonly sequence: Sequence;
  readonly view: View;
  readonly bytes: Uint8Array;
};

/** A `CommonRecord` has its kind in `encoding/record-kinds.ts`. Others have none of those kinds. */
export interface RecordCodec<Record> {
  encode(record: Record | CommonRecord): EncodedRecord;
  decode(context: CodecContext, record: EncodedRecord): Record | undefined;
  /** True if a stable checkpoint at or above its sequence makes a record of this kind needless. */
  isOfSequence(kind: number): boolean;
  /** True if not even an `early` message may overtake this record. */
  changesView(record: Record): boolean;
}

export type AuthenticatorDependencies = {
  readonly context: CodecContext;
  readonly quorum: number;
  /** By replica. */
  readonly keys: readonly PublicKey[];
  /** The checkpoint at the start of the epoch, valid without signatures: all replicas derive it. */
  readonly epochStart: CheckpointCertificate;
  /** Is shown each valid signature, to find contradictions. */
  readonly equivocationDetector: {
    observe(signer: ReplicaId, signed: Uint8Array, signature: Uint8Array): void;
  };
};

/** Says what is signed of frames, and verifies them. Votes and proposals are authenticated by the transport alone. */
export interface Authenticator<Message> {
  /** What the `proof` of this message is a signature of, in hex. */
  signedBytes(message: Message): Uint8Array;
  /** The cost of `isAuthentic`, of which each peer has a budget. */
  countSignatures(message: Message): number;
  isAuthentic(from: ReplicaId, message: Message): boolean;
}
