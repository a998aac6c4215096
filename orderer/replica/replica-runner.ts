/**
 * Runs the consensus core of one channel. It decodes and authenticates messages, passes them to
 * `step` as inputs, and executes the effects in order (`consensus/effect.ts`). Effects that follow
 * a `persist` wait here until the record is durable, while the core processes further inputs.
 */
import { strict as assert } from 'node:assert';
import type { Input } from '../consensus/input.ts';
import type { CoreRecord, Effect, FaultReport } from '../consensus/pbft/effect.ts';
import type { CheckpointCertificate, Message } from '../consensus/pbft/message.ts';
import { primaryOf, type Replica } from '../consensus/pbft/state.ts';
import { step } from '../consensus/pbft/step.ts';
import {
  type CodecContext,
  decodeFrame,
  decodePrePrepare,
  encodeFrame,
  encodePrePrepare,
} from '../consensus/pbft/wire/codec.ts';
import type { MessageAuthenticator } from '../consensus/pbft/wire/message-authenticator.ts';
import { encodeRecord } from '../consensus/pbft/wire/records.ts';
import type { Trace } from '../consensus/trace.ts';
import type { Reference, ReplicaId } from '../consensus/types.ts';
import {
  boardRegisters,
  decodeRegister,
  encodeRegister,
  type Register,
  RegisterVersions,
  registerIndex,
} from '../consenter/vote-board.ts';
import type { Journal } from '../journal/journal.ts';
import type { Transport } from '../transport/transport.ts';
import type { Attestation, Decision } from '../types.ts';

/** Callbacks to the other stages, for effects of the core and for received attestations. */
export interface ConsenterPort {
  decide(decision: Decision): void;
  fetch(references: readonly Reference[], from: readonly ReplicaId[], areKnownValid: boolean): void;
  catchUp(certificate: CheckpointCertificate, from: readonly ReplicaId[]): void;
  onAttestation(from: ReplicaId, attestation: Attestation): void;
  /** Called right before this record is journalled. */
  beforePersist(record: CoreRecord): void;
  report(fault: FaultReport): void;
  /** Called when effects were executed after a journal write: flush the transport. */
  turn(): void;
}

/** Effects that wait for the same journal write. */
type DurabilityGroup = {
  readonly actions: (() => void)[];
  /**
   * True if a view-change or new-view is among the records: not even a pre-prepare may overtake it.
   */
  hasViewChange: boolean;
};

/**
 * From this number of signatures on, further signed frames of a replica are dropped until the next
 * tick, because verifying costs far more than sending. Correct replicas send dropped messages again
 * (protocol.md §7).
 */
const signatureChecksMax = 16;

function countSignatures(message: Message): number {
  if (message.kind === 'stable-checkpoint') return message.certificate.signatures.length;
  if (message.kind === 'view-change') return 1 + message.checkpoint.signatures.length;
  return message.kind === 'checkpoint' || message.kind === 'new-view' ? 1 : 0;
}

export class Consenter {
  readonly #context: CodecContext;
  readonly #replica: Replica;
  readonly #self: ReplicaId;
  readonly #others: readonly ReplicaId[];
  readonly #transport: Transport;
  readonly #journal: Journal;
  readonly #authenticator: MessageAuthenticator;
  readonly #port: ConsenterPort;
  readonly #trace: Trace | undefined;
  readonly #registerVersions: readonly RegisterVersions[];
  /** By replica: signatures checked since the last tick. */
  readonly #signatureChecks: number[];
  readonly #inputs: Input[] = [];
  #isStepping = false;
  #isClosed = false;
  /** For records that were appended in this turn. Undefined if there are none. */
  #currentGroup: DurabilityGroup | undefined;
  /** For records of earlier turns that are not durable yet, oldest first. */
  readonly #pendingGroups: DurabilityGroup[] = [];

  constructor(
    replica: Replica,
    self: ReplicaId,
    dependencies: {
      readonly context: CodecContext;
      readonly transport: Transport;
      readonly journal: Journal;
      readonly authenticator: MessageAuthenticator;
      readonly port: ConsenterPort;
      readonly trace?: Trace | undefined;
    },
  ) {
    this.#replica = replica;
    this.#self = self;
    this.#others = [...Array(dependencies.context.n).keys()].filter((peer) => peer !== self);
    this.#context = dependencies.context;
    this.#transport = dependencies.transport;
    this.#journal = dependencies.journal;
    this.#authenticator = dependencies.authenticator;
    this.#port = dependencies.port;
    this.#trace = dependencies.trace;
    const registerCount = boardRegisters(dependencies.context.n, dependencies.context.window);
    this.#signatureChecks = Array.from({ length: dependencies.context.n }, () => 0);
    this.#registerVersions = Array.from(
      { length: dependencies.context.n },
      () => new RegisterVersions(registerCount),
    );
  }

  /** The state of the core, read-only. */
  get replica(): Readonly<Replica> {
    return this.#replica;
  }

  /** Passes an input to the core. Inputs that arise meanwhile are processed after it. */
  input(input: Input): void {
    if (this.#isClosed) return;
    if (input.kind === 'tick') this.#signatureChecks.fill(0);
    this.#inputs.push(input);
    if (this.#isStepping) return;
    this.#isStepping = true;
    for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
      for (const effect of step(this.#replica, next)) this.#execute(effect);
    }
    this.#isStepping = false;
  }

  /** Ignores all further inputs, because the journal may be closed. */
  close(): void {
    this.#isClosed = true;
  }

  onConnection(peer: ReplicaId): void {
    this.#registerVersions[peer]?.reset();
  }

  /** Handles a pre-prepare from the order ring. False if no correct replica sends these bytes. */
  onProposal(from: ReplicaId, bytes: Uint8Array): boolean {
    const message = decodePrePrepare(this.#context, bytes);
    if (message === undefined) return false;
    this.input({ kind: 'message', from, message });
    return true;
  }

  /**
   * Handles a register that a peer wrote. Returns false if no correct replica writes these bytes.
   */
  onRegister(from: ReplicaId, index: number, bytes: Uint8Array): boolean {
    const register = decodeRegister(this.#context.window, index, bytes);
    if (register === undefined) return false;
    if (!this.#registerVersions[from]?.tryAdvance(index, register)) {
      const reason = 'older than the last one in this register';
      this.#trace?.('register ignored', { reason, replica: from, kind: register.kind });
      return true;
    }
    if (register.kind === 'attest') this.#port.onAttestation(from, register);
    else this.input({ kind: 'message', from, message: register });
    return true;
  }

  /**
   * Handles a frame with a consensus message. False if it is malformed or a signature is invalid.
   */
  onFrame(from: ReplicaId, kind: number, bytes: Uint8Array): boolean {
    const message = decodeFrame(this.#context, kind, bytes);
    if (message === undefined) return false;
    const signatures = countSignatures(message);
    const checks = this.#signatureChecks[from] as number;
    if (signatures > 0 && checks >= signatureChecksMax) {
      const reason = 'too many signatures in one tick';
      this.#trace?.('message ignored', { reason, replica: from, kind: message.kind });
      return true;
    }
    this.#signatureChecks[from] = checks + signatures;
    if (!this.#isAuthentic(from, message)) {
      const reason = 'invalid signature';
      this.#trace?.('message rejected', { reason, replica: from, kind: message.kind });
      return false;
    }
    this.input({ kind: 'message', from, message });
    return true;
  }

  #isAuthentic(from: ReplicaId, message: Message): boolean {
    switch (message.kind) {
      case 'checkpoint':
        return this.#authenticator.verify(from, message);
      case 'new-view':
        return this.#authenticator.verify(primaryOf(this.#replica, message.view), message);
      case 'view-change':
        return this.#authenticator.verify(message.from, message);
      case 'stable-checkpoint':
        return this.#authenticator.verifyCertificate(message.certificate);
      default:
        return true;
    }
  }

  /** Tells all other replicas that a batch is valid and can be fetched from here. */
  attest(attestation: Attestation): void {
    this.#writeRegister('all', attestation);
  }

  /** Ends a turn: requests a sync of its records. The caller then flushes the transport. */
  turn(): void {
    const group = this.#currentGroup;
    if (group === undefined) return;
    this.#currentGroup = undefined;
    this.#pendingGroups.push(group);
    this.#journal.whenDurable(() => {
      assert(this.#pendingGroups[0] === group, 'the journal completes writes in order');
      for (const action of group.actions) action();
      this.#pendingGroups.shift();
      this.#port.turn();
    });
  }

  /** Executes an action when all records appended before it are durable; at once if they are. */
  #whenDurable(action: () => void): void {
    const group = this.#currentGroup ?? this.#pendingGroups.at(-1);
    if (group === undefined) action();
    else group.actions.push(action);
  }

  /** For pre-prepares, which are not votes: waits only for records that change the view. */
  #whenViewDurable(action: () => void): void {
    if (
      this.#currentGroup?.hasViewChange ||
      this.#pendingGroups.some(({ hasViewChange }) => hasViewChange)
    )
      this.#whenDurable(action);
    else action();
  }

  #execute(effect: Effect): void {
    switch (effect.kind) {
      case 'persist': {
        this.#port.beforePersist(effect.record);
        const { kind, sequence, view, bytes } = encodeRecord(effect.record);
        this.#journal.append(kind, sequence, view, [bytes]);
        this.#currentGroup ??= { actions: [], hasViewChange: false };
        this.#currentGroup.hasViewChange ||= effect.record.kind === 'view';
        return;
      }
      case 'sign': {
        const message = this.#authenticator.sign(effect.message);
        this.#inputs.push({ kind: 'message', from: this.#self, message });
        return;
      }
      case 'multicast': {
        const { message } = effect;
        const sendMessage = (): void => this.#send('all', message);
        effect.early === true ? this.#whenViewDurable(sendMessage) : this.#whenDurable(sendMessage);
        return;
      }
      case 'send': {
        const { to, message } = effect;
        this.#whenDurable(() => this.#send(to, message));
        return;
      }
      case 'decide': {
        const { sequence, digest, proposal } = effect;
        this.#whenDurable(() => this.#port.decide({ sequence, digest, proposal }));
        return;
      }
      case 'fetch':
        this.#port.fetch(effect.references, effect.from, effect.areKnownValid);
        return;
      case 'catch-up':
        this.#port.catchUp(effect.certificate, effect.from);
        return;
      case 'report':
        this.#port.report(effect.fault);
        return;
    }
  }

  #send(to: ReplicaId | 'all', message: Message): void {
    if (message.kind === 'prepare' || message.kind === 'commit') {
      this.#writeRegister(to, message);
      return;
    }
    if (message.kind === 'pre-prepare') {
      const bytes = encodePrePrepare(message);
      for (const peer of this.#recipients(to)) this.#transport.sendProposal(peer, bytes);
      return;
    }
    const { kind, bytes } = encodeFrame(message);
    for (const peer of this.#recipients(to)) this.#transport.send(peer, kind, bytes);
  }

  #writeRegister(to: ReplicaId | 'all', register: Register): void {
    const index = registerIndex(this.#context.window, register);
    // An effect that was delayed may be older than the vote that this register holds already.
    if (!this.#registerVersions[this.#self]?.tryAdvance(index, register)) return;
    const bytes = encodeRegister(register);
    for (const peer of this.#recipients(to)) this.#transport.writeRegister(peer, index, bytes);
  }

  #recipients(to: ReplicaId | 'all'): readonly ReplicaId[] {
    return to === 'all' ? this.#others : [to];
  }
}
