/**
 * Runs the replica of one epoch, whichever protocol that has. It decodes and authenticates messages,
 * passes them to `step` as inputs, and executes the effects in order (`consensus/effect.ts`). Effects
 * that follow a `persist` wait in `DurableActions`, while the protocol processes further inputs.
 */

import { strict as assert } from 'node:assert';
import type { CounterCall, CounterPort } from '../../counter/interface.ts';
import type { Effect } from '../consensus/effect.ts';
import type { Input } from '../consensus/input.ts';
import type {
  Authenticator,
  CodecContext,
  Protocol,
  Tagged,
  Vote,
} from '../consensus/interface.ts';
import type {
  Attestation,
  CheckpointCertificate,
  Decision,
  FaultReport,
  Reference,
  ReplicaId,
} from '../consensus/types.ts';
import { RegisterVersions, type VoteBoard } from '../consensus/vote-board.ts';
import { toHex } from '../encoding/bytes.ts';
import type { Services } from '../services/services.ts';
import type { SigningQueue } from '../signing/signing-queue.ts';
import { DurableActions } from './durable-actions.ts';
import { RoundTimer } from './round-timer.ts';

/** Callbacks to the other stages, for effects of the protocol and for received attestations. */
interface RunnerPort {
  decide(decision: Decision): void;
  fetch(references: readonly Reference[], voters: readonly ReplicaId[], areVoted: boolean): void;
  catchUp(certificate: CheckpointCertificate, from: readonly ReplicaId[]): void;
  onAttestation(from: ReplicaId, attestation: Attestation): void;
  /** Appends a record to the journal. */
  persist(record: Tagged): void;
  report(fault: FaultReport): void;
  /** The replica tells all others its status. It does so at intervals, and at each change of its view. */
  onStatus(): void;
  /** Called when effects were executed after a journal write or a counter's answer, which begins a turn. */
  turn(): void;
}

/**
 * From this number of signatures on, further signed frames of a replica are dropped until the next
 * tick, because verifying costs far more than sending. Correct replicas send dropped messages again
 * (protocol.md §7).
 */
const signatureChecksMax = 16;

type RunnerDependencies = Pick<Services, 'transport' | 'journal' | 'trace'> & {
  readonly protocol: Protocol;
  readonly context: CodecContext;
  readonly board: VoteBoard;
  readonly quorum: number;
  readonly authenticator: Authenticator<Tagged>;
  readonly signing: Pick<SigningQueue, 'sign'>;
  /** Only in the fault model `hybrid`. */
  readonly counter?: CounterPort | undefined;
  readonly port: RunnerPort;
};

export class ReplicaRunner {
  /** As the protocol's `restore` returned it. */
  readonly state: unknown;
  readonly roundTimer: RoundTimer;
  readonly #self: ReplicaId;
  readonly #dependencies: RunnerDependencies;
  readonly #durable: DurableActions;
  /** By replica. */
  readonly #registerVersions: readonly RegisterVersions[];
  /** By replica: signatures checked since the last tick. */
  readonly #signatureChecks: number[];
  readonly #inputs: Input<Tagged>[] = [];
  /** Ticks since the last call of the counter, and how many the last completed call took. */
  readonly #counterCall = { ticks: 0, duration: 0 };
  /** By kind: the last message that the protocol has asked to have signed. */
  readonly #newestToSign = new Map<string, Tagged>();
  #isStepping = false;
  #isClosed = false;

  constructor(state: unknown, self: ReplicaId, dependencies: RunnerDependencies) {
    const { context, board, journal, port } = dependencies;
    const replicas = [...Array(context.n).keys()];
    this.state = state;
    this.#self = self;
    this.#dependencies = dependencies;
    this.#durable = new DurableActions(journal, () => port.turn());
    this.#signatureChecks = replicas.map(() => 0);
    this.#registerVersions = replicas.map(() => new RegisterVersions(board.voteRegisterCount));
    const status = dependencies.protocol.status(state);
    this.roundTimer = new RoundTimer(
      { self, n: context.n, quorum: dependencies.quorum },
      {
        ...dependencies,
        primary: () => status.primary,
        whenDurable: (action) => this.#durable.whenDurable(action),
      },
    );
  }

  /** Passes an input to the protocol. Inputs that arise meanwhile are processed after it. */
  input(input: Input<Tagged>): void {
    if (this.#isClosed) return;
    if (input.kind === 'tick') {
      this.#signatureChecks.fill(0);
      this.#counterCall.ticks++;
    }
    if (this.#isStepping) {
      this.#inputs.push(input);
      return;
    }
    this.#isStepping = true;
    for (let next: typeof input | undefined = input; next; next = this.#inputs.shift()) {
      for (const effect of this.#dependencies.protocol.step(this.state, next))
        this.#execute(effect);
    }
    this.#isStepping = false;
  }

  /** Returns once how long the last call of the counter took, and 0 after that. */
  takeCounterTicks(): number {
    const { duration } = this.#counterCall;
    this.#counterCall.duration = 0;
    return duration;
  }

  /** Ignores all further inputs, because the journal may be closed. */
  close(): void {
    this.#isClosed = true;
  }

  onConnection(peer: ReplicaId): void {
    this.#registerVersions[peer]?.reset();
    this.roundTimer.onConnection(peer);
  }

  /** Handles a message from the proposal ring. False if no correct replica sends these bytes. */
  onProposal(from: ReplicaId, bytes: Uint8Array): boolean {
    const { protocol, context } = this.#dependencies;
    const message = protocol.messages.decodeProposal(context, bytes);
    if (message === undefined) return false;
    this.input({ kind: 'message', from, message });
    return true;
  }

  /** Handles a register that a peer wrote. False if no correct replica writes these bytes. */
  onRegister(from: ReplicaId, index: number, bytes: Uint8Array): boolean {
    const { protocol, context, board, port } = this.#dependencies;
    if (board.isVote(index)) {
      const vote = protocol.votes.decode(context.window, index, bytes);
      if (vote === undefined) return false;
      if (this.#isNewest(from, index, vote.kind, vote.sequence, vote.view))
        this.input({ kind: 'message', from, message: vote });
      return true;
    }
    const attestation = board.decodeAttestation(index, bytes);
    if (attestation === undefined) return false;
    port.onAttestation(from, attestation);
    return true;
  }

  #isNewest(from: ReplicaId, index: number, kind: string, high: number, low: number): boolean {
    if (this.#registerVersions[from]?.tryAdvance(index, high, low)) return true;
    const reason = 'older than the last one in this register';
    this.#dependencies.trace?.('register ignored', { reason, replica: from, kind });
    return false;
  }

  /**
   * Handles a frame with a consensus message. False if it is malformed or a signature is invalid.
   */
  onFrame(from: ReplicaId, kind: number, bytes: Uint8Array): boolean {
    const { protocol, context, authenticator, trace } = this.#dependencies;
    const message = protocol.messages.decodeFrame(context, kind, bytes);
    if (message === undefined) return false;
    const signatures = authenticator.countSignatures(message);
    const checks = this.#signatureChecks[from]!;
    if (signatures > 0 && checks >= signatureChecksMax) {
      const reason = 'too many signatures in one tick';
      trace?.('message ignored', { reason, replica: from, kind: message.kind });
      return true;
    }
    this.#signatureChecks[from] = checks + signatures;
    if (!authenticator.isAuthentic(from, message)) {
      const reason = 'invalid signature';
      trace?.('message rejected', { reason, replica: from, kind: message.kind });
      return false;
    }
    this.input({ kind: 'message', from, message });
    return true;
  }

  /** Tells all other replicas that a batch is valid and can be fetched from here. */
  attest(attestation: Attestation): void {
    const { board, transport } = this.#dependencies;
    const index = board.attestationIndex(attestation);
    transport.writeRegister('all', index, board.encodeAttestation(attestation));
  }

  /** Starts one durable write for all records of this turn. The effects that wait for them follow in a later turn. */
  requestWrite(): void {
    this.#durable.requestWrite();
  }

  #execute(effect: Effect<Tagged, Tagged>): void {
    const { protocol, port } = this.#dependencies;
    switch (effect.kind) {
      case 'persist':
        port.persist(effect.record);
        this.#durable.onAppended(protocol.records.changesView(effect.record));
        return;
      case 'sign':
        this.#sign(effect.message);
        return;
      case 'multicast': {
        const { message } = effect;
        if (message.kind === 'status') port.onStatus();
        if (effect.early === true) this.#durable.whenViewDurable(() => this.#send('all', message));
        else this.#durable.whenDurable(() => this.#send('all', message));
        return;
      }
      case 'send': {
        const { to, message } = effect;
        this.#durable.whenDurable(() => this.#send(to, message));
        return;
      }
      case 'decide': {
        const { sequence, digest, proposal } = effect;
        this.#durable.whenDurable(() => port.decide({ sequence, digest, proposal }));
        return;
      }
      case 'call-counter': {
        const { call } = effect;
        this.#durable.whenDurable(() => this.#callCounter(call));
        return;
      }
      case 'fetch':
        port.fetch(effect.references, effect.voters, effect.areVoted);
        return;
      case 'catch-up':
        port.catchUp(effect.certificate, effect.from);
        return;
      case 'report':
        port.report(effect.fault);
        return;
    }
  }

  #sign(draft: Tagged): void {
    const { authenticator, signing } = this.#dependencies;
    this.#newestToSign.set(draft.kind, draft);
    signing.sign(
      authenticator.signedBytes(draft),
      (signature) => {
        const message = { ...draft, proof: toHex(signature) };
        this.input({ kind: 'message', from: this.#self, message });
      },
      () => this.#newestToSign.get(draft.kind) === draft,
    );
  }

  #callCounter(call: CounterCall): void {
    const { counter, port } = this.#dependencies;
    assert(counter !== undefined, 'only a replica with a counter calls it');
    if (this.#isClosed) return;
    this.#counterCall.ticks = 0;
    counter.call(call, (answer) => {
      this.#counterCall.duration = this.#counterCall.ticks;
      this.input({ kind: 'counter-answered', answer });
      port.turn();
    });
  }

  #send(to: ReplicaId | 'all', message: Tagged): void {
    const { protocol, transport } = this.#dependencies;
    const lane = protocol.messages.laneOf(message);
    if (lane === 'vote') this.#writeVote(to, message as Vote<Tagged>);
    else if (lane === 'proposal')
      transport.sendProposal(to, protocol.messages.encodeProposal(message));
    else {
      const { kind, bytes } = protocol.messages.encodeFrame(message);
      transport.send(to, kind, bytes);
    }
  }

  #writeVote(to: ReplicaId | 'all', vote: Vote<Tagged>): void {
    const { protocol, context, transport } = this.#dependencies;
    const index = protocol.votes.indexOf(context.window, vote);
    // An effect that was delayed may be older than the vote that this register holds already.
    if (!this.#registerVersions[this.#self]?.tryAdvance(index, vote.sequence, vote.view)) return;
    transport.writeRegister(to, index, protocol.votes.encode(vote));
  }
}
