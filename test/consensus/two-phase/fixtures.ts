/** Unit tests of one core among three in the fault model `hybrid`. The test acts for the other two. */
import { strict as assert } from 'node:assert';
import type { CounterCall, CounterEpoch, Report } from '../../../counter/interface.ts';
import { faultModelOf } from '../../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import type {
  CoreRecord,
  Effect,
  Input,
  Link,
  Message,
} from '../../../orderer/consensus/two-phase/message.ts';
import type { Replica } from '../../../orderer/consensus/two-phase/state.ts';
import { step } from '../../../orderer/consensus/two-phase/step.ts';
import { linkOf } from '../../../orderer/consensus/two-phase/wire/fields.ts';
import type { Proposal, Reference, ReplicaId } from '../../../orderer/consensus/types.ts';
import { digestOfText } from '../core-simulation/simulated-chain.ts';
import {
  callCounter,
  contextOf,
  epochOf,
  newCounter,
  verifyReport,
} from '../core-simulation/simulated-counters.ts';
import { config as pbftConfig, batch as textBatch } from '../fixtures.ts';
import { startTwoPhase } from './start.ts';

const { digests, ...limits } = pbftConfig;
export const config: ReplicaConfig = { ...limits, ...faultModelOf('hybrid', 3) };
export const context = contextOf(config);

export function batch(origin: ReplicaId, number: number): Reference {
  const reference = textBatch(origin, number);
  return { ...reference, digest: digestOfText(reference.digest) };
}

/** The host of a sound counter. */
export class Host {
  #state = newCounter;
  readonly #replica: ReplicaId;
  readonly #epoch: CounterEpoch;

  constructor(replica: ReplicaId, epoch = epochOf(config.n)) {
    this.#replica = replica;
    this.#epoch = epoch;
  }

  call(call: CounterCall): Report {
    const { state, answer } = callCounter(this.#epoch, this.#replica, this.#state, call);
    this.#state = state;
    assert(answer.kind === 'report', `the counter allows ${call.kind}`);
    return answer.report;
  }

  /** Extends the counter's chain. By default, the proposal has the batch with its sequence as number. */
  propose(changes: Partial<Proposal> = {}): { link: Link; report: Report } {
    const { head, sequence: last } = this.call({ kind: 'report' });
    const sequence = last + 1;
    const references = [batch(this.#replica, sequence)];
    const link = linkOf(context, head, {
      content: 'batches',
      sequence,
      time: 0,
      references,
      ...changes,
    });
    return { link, report: this.call({ kind: 'propose', digests: [link.digest] }) };
  }
}

/** A core that may vote. Its counter answers at once. */
export class TestedCore {
  readonly state: Replica;
  readonly host: Host;
  /** The signatures of reports that it has verified. */
  verifications = 0;

  constructor(changes: Partial<ReplicaConfig> = {}, records: readonly CoreRecord[] = []) {
    this.state = startTwoPhase({ ...config, ...changes }, records, (...signed) => {
      this.verifications++;
      return verifyReport(...signed);
    });
    this.state.isAwaitingPeerHistory = false;
    this.host = new Host(this.state.config.self);
    this.tick();
  }

  input(input: Input): Effect[] {
    return step(this.state, input).flatMap((effect) => {
      if (effect.kind !== 'call-counter') return [effect];
      const answer = { kind: 'report', report: this.host.call(effect.call) } as const;
      return [effect, ...this.input({ kind: 'counter-answered', answer })];
    });
  }

  receive(from: ReplicaId, message: Message): Effect[] {
    return this.input({ kind: 'message', from, message });
  }

  tick(count = 1, clock = 0): Effect[] {
    const tick = { kind: 'tick', clock, missedTicks: 0, connected: [true, true, true] } as const;
    return Array.from({ length: count }, () => this.input(tick)).flat();
  }

  /** The next decision is assembled and certified. */
  certifyNext(): void {
    const sequence = this.state.assembled + 1;
    const point = { sequence, height: 1, tip: '', state: '' };
    this.input({ kind: 'assembled', ...point, effective: [], obsolete: [] });
    this.input({ kind: 'certified', sequence });
  }

  /** The primary of view 0 proposes the next sequence, whose batch is ready here, and votes for it. */
  follow(primary: Host, changes: Partial<Proposal> = {}): Effect[] {
    const { link, report } = primary.propose(changes);
    return [
      ...link.proposal.references.flatMap((reference) => this.input({ kind: 'ready', reference })),
      ...this.receive(0, { kind: 'proposal', view: 0, link }),
      ...this.receive(0, { kind: 'report', report }),
    ];
  }
}

/** The messages of this kind that the effects send. */
export function sent<Kind extends Message['kind']>(
  effects: readonly Effect[],
  kind: Kind,
): Extract<Message, { kind: Kind }>[] {
  return effects
    .flatMap((effect) =>
      effect.kind === 'send' || effect.kind === 'multicast' ? [effect.message] : [],
    )
    .filter((message): message is Extract<Message, { kind: Kind }> => message.kind === kind);
}
