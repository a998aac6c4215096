/**
 * The cores alone, in the simulation of `test/consensus/core-simulation/`. There are no bytes of payload, blocks or
 * disks, so a run costs a small part of one with whole orderers.
 */
import { serialize } from 'node:v8';
import type { CounterCall } from '../../../counter/interface.ts';
import { faultModelOf } from '../../../ledger/fault-model.ts';
import type { Input } from '../../../orderer/consensus/input.ts';
import type { Protocol, Tagged } from '../../../orderer/consensus/interface.ts';
import type { SharedState } from '../../../orderer/consensus/shared/state.ts';
import type { ByzantineStrategy } from '../../consensus/core-simulation/byzantine-strategy.ts';
import {
  referencesMax,
  SimulatedCoreCluster,
} from '../../consensus/core-simulation/core-cluster.ts';
import { fastPbft } from '../../consensus/core-simulation/pbft-strategies.ts';
import { contextOf } from '../../consensus/core-simulation/simulated-counters.ts';
import { crash, hybrid } from '../../consensus/core-simulation/two-phase-strategies.ts';
import type { CoreDriver } from '../../consensus/core-simulation/variant.ts';
import { startCore } from '../../consensus/two-phase/start.ts';
import { counterCalls } from '../adversary/counter-calls.ts';
import { type Fields, textOf } from '../adversary/fields.ts';
import { RememberedMessage } from '../adversary/message-memory.ts';
import { unlessUnencodable } from '../adversary/wire-codec.ts';
import { protocolOf } from '../fault-models.ts';
import { CoreWire } from './core-wire.ts';
import { Liar, type LiarPlan } from './liar.ts';
import type { Direction, Forgery, Silence } from './lie.ts';
import { type Scene, type World, windows } from './situations.ts';

const variants = { byzantine: fastPbft, hybrid, crash };
const startMs = 20;
const recoveryMsMax = 10_000;

/** Ends a run whose only lie has changed nothing at its receivers. Another run has the same without the forgery. */
export const ignoredLie = new Error('the receivers have ignored the lie');

export class CoreWorld implements World {
  readonly liar: Liar;
  readonly strides: readonly number[];
  readonly blankMessages = [];
  readonly #scene: Scene;
  readonly #cluster: SimulatedCoreCluster;
  readonly #protocol: Protocol;
  readonly #wire: CoreWire;
  readonly #printLine: ((line: string) => void) | undefined;
  /** The inputs with messages that the liar has held back or forged. */
  readonly #passed = new WeakSet<Input<Tagged>>();
  /** The forgeries that must still be ignored for the run to end early. */
  #forgeriesToIgnore: number;
  /** By peer and digest of a proposal: the digest of what that peer got in its place. */
  readonly #forgedDigests = new Map<string, unknown>();

  constructor(scene: Scene, plan: LiarPlan, printLine?: (line: string) => void) {
    const { faultModel, n, liar } = scene;
    const [lie, secondLie] = plan.lies;
    const isOneForgery = lie && 'change' in lie && !lie.isLasting && secondLie === undefined;
    const context = contextOf({ n, ...windows, referencesMax });
    const variant = variants[faultModel];
    const strategy: ByzantineStrategy = {
      name: 'enumerated',
      isSigningBlocks: () => !this.liar.isSilent,
      rewrite: (_cluster, _from, to, message) =>
        this.#intercept('sent', to, message) ? [this.#withForgedDigest(to, message)] : [],
    };
    this.liar = new Liar(plan, this);
    this.strides = [...new Set([n, windows.window])];
    this.#scene = scene;
    this.#printLine = printLine;
    this.#forgeriesToIgnore = isOneForgery ? lie.peers.length : 0;
    this.#protocol = protocolOf(faultModel).protocol;
    this.#wire = new CoreWire(this.#protocol, context, faultModelOf(faultModel, n));
    this.#cluster = new SimulatedCoreCluster({
      ...windows,
      n,
      seed: 1,
      viewTimeoutTicks: 15,
      variant: { ...variant, createDriver: (...all) => this.#adapt(variant.createDriver(...all)) },
      byzantine: new Map([[liar, strategy]]),
    });
    this.#cluster.delayMax = 1;
    for (const replica of this.#cluster.replicas) replica.start();
    this.#cluster.run(startMs);
  }

  /** Keeps the checks and counters of the driver, but has the shipped digests, signatures and journal records. */
  #adapt(driver: CoreDriver): CoreDriver {
    return Object.assign(driver, {
      protocol: { ...driver.protocol, step: (state, input) => this.#step(state, input) },
      restore: (config, records) =>
        startCore(this.#protocol, { ...config, strictBlocks: true }, records) as SharedState,
      sign: (signer, message) => this.#wire.sign(signer, message),
      // `CoreWire` has checked the forgeries.
      isAuthentic: () => true,
    } satisfies Partial<CoreDriver>);
  }

  #step(state: SharedState, input: Input<Tagged>) {
    const { self } = state.config;
    if (input.kind !== 'tick') this.#printLine?.(`${this.nowMs} ${self} ${textOf(input)}`);
    if (self === this.#scene.liar) return this.#stepLiar(state, input);
    if (this.#forgeriesToIgnore === 0 || !this.#passed.has(input))
      return this.#protocol.step(state, input);
    const bytesOfState = () => serialize({ ...state, config: undefined });
    const before = bytesOfState();
    const effects = this.#protocol.step(state, input);
    const isIgnored = effects.length === 0 && before.equals(bytesOfState());
    if (isIgnored && --this.#forgeriesToIgnore === 0) throw ignoredLie;
    return effects;
  }

  #stepLiar(state: SharedState, input: Input<Tagged>) {
    const isReceived =
      input.kind === 'message' && input.from !== this.#scene.liar && !this.#passed.has(input);
    if (isReceived && !this.#intercept('received', input.from, input.message)) return [];
    try {
      return this.liar.isSilent ? [] : this.#protocol.step(state, input);
    } catch {
      // The answers to its own lies can violate the invariants of the liar's core.
      return [];
    }
  }

  #intercept(direction: Direction, peer: number, original: Tagged & Fields): boolean {
    if (this.nowMs < startMs) return true;
    const { liar } = this.#scene;
    const last = this.liar.steps.at(-1)?.message;
    const message =
      last?.fields === original ? last : new RememberedMessage(undefined, () => original);
    const encode = (forgery: Forgery) => this.#wire.transmit(liar, forgery);
    const pass = (forgery?: Forgery): void => {
      const passed: Tagged & Fields = (forgery && encode(forgery)) ?? original;
      if ('proposal' in original)
        this.#forgedDigests.set(`${peer} ${original['digest']}`, passed['digest']);
      if (direction === 'sent') this.#deliver(liar, peer, passed);
      else this.#deliver(peer, liar, passed);
    };
    return this.liar.intercept({ direction, kind: original.kind, message, peer, encode, pass });
  }

  /** The liar votes for the proposal that the receiver has. */
  #withForgedDigest(to: number, message: Tagged & Fields): Tagged & Fields {
    const digest = this.#forgedDigests.get(`${to} ${message['digest']}`);
    return digest === undefined || 'proposal' in message ? message : { ...message, digest };
  }

  #deliver(from: number, to: number, message: Tagged): void {
    const cluster = this.#cluster;
    const input = { kind: 'message', from, message } as const;
    this.#passed.add(input);
    cluster.driver.observe(message);
    if (cluster.isLinked(from, to)) cluster.schedule(1, () => cluster.replicas[to]!.input(input));
  }

  // For the liar.

  get nowMs(): number {
    return this.#cluster.now;
  }

  schedule(delayMs: number, action: () => void): void {
    this.#cluster.schedule(delayMs, action);
  }

  send(peers: readonly number[], forgery: Forgery): void {
    const { liar } = this.#scene;
    const message =
      forgery.kind in counterCalls
        ? this.#callCounter(forgery.fields)
        : this.#wire.transmit(liar, forgery);
    if (message !== undefined) for (const peer of peers) this.#deliver(liar, peer, message);
  }

  #callCounter(call: Fields): Tagged | undefined {
    const { liar } = this.#scene;
    this.#forgeriesToIgnore = 0;
    const fields = unlessUnencodable(() =>
      this.#cluster.driver.callCounter!(liar, call as CounterCall),
    );
    if (fields?.kind !== 'report') return undefined;
    return this.#wire.transmit(liar, { kind: 'report', fields, signsAgain: false });
  }

  silence(manner: Silence['manner']): void {
    if (manner === 'dies')
      this.schedule(1, () => this.#cluster.replicas[this.#scene.liar]!.crash());
  }

  trace(event: string): void {
    this.#printLine?.(`${this.nowMs} ${this.#scene.liar} liar: ${event}`);
  }

  // For the situation.

  get height(): number {
    return this.#cluster.checker.lastDecided;
  }

  async advance(ms: number, isDone?: () => boolean): Promise<void> {
    for (let passedMs = 0; passedMs < ms && !isDone?.(); passedMs++) this.#cluster.run(1);
  }

  submit(id: number): void {
    this.#cluster.submit(id, (to) => this.#cluster.isLinked(id, to));
  }

  restart(ids: readonly number[]): void {
    for (const replica of ids.map((id) => this.#cluster.replicas[id]!)) {
      if (replica.core !== undefined) this.schedule(5, () => replica.start());
      replica.crash();
    }
  }

  disconnect(a: number, b: number): void {
    this.#cluster.brokenLinks.add(`${a} ${b}`).add(`${b} ${a}`);
  }

  async settle(): Promise<void> {
    const cluster = this.#cluster;
    cluster.brokenLinks.clear();
    // Batches that are under way arrive first.
    cluster.run(10);
    if (!cluster.run(recoveryMsMax, () => cluster.isAllOrdered && this.#areAllVoting))
      throw new Error(`not recovered after ${recoveryMsMax} ms\n  ${cluster.describePositions()}`);
  }

  /** In `hybrid`, a liar can help a replica to leave its view alone (docs/performance.md). */
  get #areAllVoting(): boolean {
    const cores = this.#cluster.correct.map(({ core }) => core!);
    return cores.every(
      ({ view, requestedView, recovering, isAwaitingPeerHistory }) =>
        view === cores[0]!.view &&
        (requestedView === view || this.#scene.faultModel === 'hybrid') &&
        !recovering &&
        !isAwaitingPeerHistory,
    );
  }

  async finish(): Promise<void> {
    for (const { id } of this.#cluster.correct) this.submit(id);
    await this.settle();
  }
}
