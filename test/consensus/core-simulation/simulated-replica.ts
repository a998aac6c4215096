/**
 * A replica that runs the real core with simulated surroundings: a journal whose syncs take time,
 * payload that may be missing, and delayed assembly and certification. It executes effects as
 * `effect.ts` requires, and loses everything that is not durable in a crash.
 */

import type { CounterCall } from '../../../counter/interface.ts';
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import type { CommonRecord, Effect as ProtocolEffect } from '../../../orderer/consensus/effect.ts';
import type { Input as ProtocolInput } from '../../../orderer/consensus/input.ts';
import type { Tagged } from '../../../orderer/consensus/interface.ts';
import { isIdle } from '../../../orderer/consensus/shared/progress.ts';
import type { SharedState } from '../../../orderer/consensus/shared/state.ts';
import type {
  CheckpointCertificate,
  Digest,
  Reference,
  ReplicaId,
  Sequence,
} from '../../../orderer/consensus/types.ts';
import type { SimulatedCoreCluster } from './core-cluster.ts';
import type { ChainPoint } from './simulated-chain.ts';

type Effect = ProtocolEffect<Tagged, Tagged>;
type Input = ProtocolInput<Tagged>;

const tickMs = 10;
const idleTickMs = 100;

export class SimulatedReplica {
  readonly id: ReplicaId;
  /** 1 for the second of two processes that share one identity. */
  readonly side: 0 | 1;
  readonly config: ReplicaConfig;
  readonly #cluster: SimulatedCoreCluster;
  /** Undefined while the process is down. */
  core: SharedState | undefined;
  /** Counts starts, to ignore actions that were scheduled before a crash. */
  #incarnation = 0;
  #records: Tagged[] = [];
  #durableCount = 0;
  #isSyncing = false;
  /** Effects that wait for the journal until this number of records is durable. */
  #queue: { readonly recordCount: number; readonly effect: Effect }[] = [];
  /** Batches held here. They are durable. */
  readonly payloads = new Map<Digest, Reference>();
  readonly #missingPayloads = new Map<Digest, Reference>();
  point: ChainPoint;
  /** The last `certified` input. */
  #certifiedSequence: Sequence = 0;
  /** The last sequence whose blocks are in the ledger. Durable. */
  ledgerSequence: Sequence = 0;
  #lastTickAt = 0;

  /** Until this time the process is suspended: it receives no ticks and no messages. */
  pausedUntil = 0;

  constructor(cluster: SimulatedCoreCluster, config: ReplicaConfig, side: 0 | 1 = 0) {
    this.#cluster = cluster;
    this.side = side;
    this.id = config.self;
    this.config = config;
    this.point = cluster.chain.genesis;
  }

  get durableRecords(): readonly Tagged[] {
    return this.#records.slice(0, this.#durableCount);
  }

  start(): void {
    this.#incarnation++;
    this.#records = this.#records.slice(0, this.#durableCount);
    this.#queue = [];
    this.#isSyncing = false;
    this.#missingPayloads.clear();
    const { chain, checker, driver } = this.#cluster;
    this.core = driver.restore(this.config, this.#records);
    checker.onStart(this.id, this.core.lowWatermark);
    this.point = chain.at(this.core.stableCheckpoint.state) ?? chain.genesis;
    this.#certifiedSequence = this.core.lowWatermark;
    this.#lastTickAt = this.#cluster.now - this.#cluster.random.below(tickMs);
    for (const reference of this.payloads.values()) {
      if (!this.point.ordered.has(reference.digest)) this.#notifyReady(reference);
    }
  }

  crash(): void {
    this.core = undefined;
    this.#incarnation++;
  }

  /** Stops the process and deletes its journal, so that it restarts as recovering. */
  loseJournal(): void {
    this.crash();
    this.#records = [{ kind: 'recovering' }];
    this.#durableCount = 1;
    this.payloads.clear();
  }

  /** Runs an action after a delay, unless the process ended meanwhile. */
  #schedule(delay: number, action: () => void): void {
    const incarnation = this.#incarnation;
    this.#cluster.schedule(delay, () => {
      if (incarnation === this.#incarnation && this.core !== undefined) action();
    });
  }

  /** Call once per millisecond. */
  advanceTime(): void {
    const { now } = this.#cluster;
    if (this.core === undefined || now < this.pausedUntil) return;
    const since = now - this.#lastTickAt;
    if (since < tickMs || (since < idleTickMs && isIdle(this.core))) return;
    const missedTicks = Math.max(0, Math.floor((this.pausedUntil - this.#lastTickAt) / tickMs));
    this.#lastTickAt = now;
    const connected = this.#cluster.replicas.map((_, peer) =>
      this.#cluster.isLinked(this.id, peer),
    );
    this.#updateCertified();
    for (const [digest, reference] of this.#missingPayloads) {
      if (this.#cluster.holdsPayload(this.id, digest)) this.addPayload(reference);
    }
    this.input({ kind: 'tick', clock: 1_000_000 + this.#cluster.now, missedTicks, connected });
  }

  /** Receives a batch. One with too high a number is ignored, and arrives again later. */
  addPayload(reference: Reference): void {
    const highestNumber = this.point.tops.get(reference.origin) ?? 0;
    if (
      reference.number > highestNumber + this.config.window &&
      !this.#missingPayloads.has(reference.digest)
    )
      return;
    this.payloads.set(reference.digest, reference);
    this.#missingPayloads.delete(reference.digest);
    if (this.core !== undefined) this.#notifyReady(reference);
  }

  #notifyReady(reference: Reference): void {
    this.input({ kind: 'ready', reference, isConfig: this.#cluster.configs.has(reference.digest) });
  }

  input(input: Input): void {
    const { driver } = this.#cluster;
    const inputs = [input];
    for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
      if (this.core === undefined) return;
      for (const effect of driver.protocol.step(this.core, next)) {
        if (effect.kind === 'sign') {
          const message = driver.sign(this.id, effect.message);
          inputs.push({ kind: 'message', from: this.id, message });
        } else this.#onEffect(effect);
      }
    }
    this.#drain();
  }

  #onEffect(effect: Effect): void {
    if (effect.kind === 'persist') {
      this.#records.push(effect.record);
      this.#sync();
    } else if (
      effect.kind === 'multicast' &&
      effect.early === true &&
      !this.#isViewChangePending()
    ) {
      this.#execute(effect);
    } else if (effect.kind === 'fetch') {
      for (const reference of effect.references)
        this.#missingPayloads.set(reference.digest, reference);
    } else this.#queue.push({ recordCount: this.#records.length, effect });
  }

  #isViewChangePending(): boolean {
    const { records } = this.#cluster.driver.protocol;
    return this.#records.slice(this.#durableCount).some((record) => records.changesView(record));
  }

  /** One sync at a time. Records that are written meanwhile wait for the next one. */
  #sync(): void {
    if (this.#isSyncing) return;
    this.#isSyncing = true;
    const count = this.#records.length;
    this.#schedule(this.#cluster.random.below(4), () => {
      this.#isSyncing = false;
      this.#durableCount = count;
      if (this.#records.length > count) this.#sync();
      this.#drain();
    });
  }

  #drain(): void {
    while (this.core !== undefined) {
      const [next] = this.#queue;
      if (next === undefined || next.recordCount > this.#durableCount) break;
      this.#queue.shift();
      this.#execute(next.effect);
    }
    if (this.#durableCount === this.#records.length && this.#records.length > 200) this.#trim();
  }

  /** Removes records up to the last stable checkpoint, as the real journal does. */
  #trim(): void {
    if (this.core === undefined) return;
    const { driver } = this.#cluster;
    const stable = this.#records.findLast(({ kind }) => kind === 'stable') as
      | CommonRecord
      | undefined;
    if (stable?.kind !== 'stable') return;
    const { sequence } = stable.certificate;
    const kept = this.#records.filter((record) => (driver.sequenceOf(record) ?? 0) > sequence);
    this.#records = [stable, ...kept, ...driver.protocol.retainedRecords(this.core)];
    this.#durableCount = this.#records.length;
    this.#queue = this.#queue.map(({ effect }) => ({ recordCount: 0, effect }));
  }

  #execute(effect: Effect): void {
    switch (effect.kind) {
      case 'send':
        this.#send(effect.to, effect.message);
        return;
      case 'multicast':
        this.#cluster.replicas.forEach((_, to) => {
          if (to !== this.id) this.#send(to, effect.message);
        });
        return;
      case 'decide': {
        const { sequence, digest, proposal } = effect;
        this.#cluster.checker.onDecide(this.id, sequence, digest);
        for (const reference of proposal.references) {
          if (!this.payloads.has(reference.digest)) throw new Error('decided without payload');
        }
        const { chain } = this.#cluster;
        const { point, effective, obsolete } = chain.append(this.point, digest, proposal);
        this.point = point;
        const { height, tip, state } = point;
        const input = {
          kind: 'assembled',
          sequence,
          height,
          tip,
          state,
          effective,
          obsolete,
        };
        this.#schedule(0, () => this.input(input as Input));
        return;
      }
      case 'call-counter':
        this.#callCounter(effect.call);
        return;
      case 'catch-up':
        this.#transferState(effect.certificate);
        return;
      case 'report':
        this.#cluster.checker.onReport(this.id, effect.fault);
        return;
      default:
        throw new Error(`${effect.kind} does not wait for the journal`);
    }
  }

  #callCounter(call: CounterCall): void {
    const { random, driver } = this.#cluster;
    const unlessCrashed = (action: () => void): void => {
      if (random.chance(this.#cluster.callCrashProbability)) this.crash();
      else this.#schedule(random.below(3), action);
    };
    unlessCrashed(() => {
      const answer = driver.callCounter!(this.id, call);
      unlessCrashed(() => this.input({ kind: 'counter-answered', answer }));
    });
  }

  #send(to: ReplicaId, message: Tagged): void {
    this.#cluster.send(this, to, message);
  }

  /** Certifies sequences that a connected quorum has assembled. */
  #updateCertified(): void {
    this.ledgerSequence = Math.max(this.ledgerSequence, this.#cluster.builtInReach(this.id));
    const sequence = Math.min(this.ledgerSequence, this.core?.assembled ?? 0);
    if (sequence <= this.#certifiedSequence) return;
    this.#certifiedSequence = sequence;
    this.input({ kind: 'certified', sequence });
  }

  #transferState(certificate: CheckpointCertificate): void {
    this.#schedule(5 + this.#cluster.random.below(30), () => {
      // The transfer has a newer target, or is complete.
      if (this.core?.transferTarget !== certificate.sequence) return;
      const point = this.#cluster.chain.at(certificate.state);
      if (point === undefined || !this.#cluster.hasChain(this.id, certificate)) {
        this.#transferState(certificate);
        return;
      }
      this.point = point;
      this.#certifiedSequence = certificate.sequence;
      this.ledgerSequence = Math.max(this.ledgerSequence, certificate.sequence);
      const obsolete = [...this.payloads.values()].filter(({ digest }) =>
        point.ordered.has(digest),
      );
      this.#cluster.checker.onTransfer(this.id, certificate.sequence);
      this.input({ kind: 'caught-up', certificate, obsolete });
    });
  }
}
