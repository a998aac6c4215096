/** Whole orderers in the simulator, with all its checkers. The liar sits at the transport and the API of one. */
import { type UnscriptedLiar, unscripted } from '../adversary/adversary.ts';
import { type Fields, fieldsOf, textOf } from '../adversary/fields.ts';
import { RememberedMessage } from '../adversary/message-memory.ts';
import { type Message, WireCodec, wireKindsOf } from '../adversary/wire-codec.ts';
import type { WireMessage } from '../byzantine/interceptor.ts';
import { LogChecker } from '../log-checker.ts';
import { SimulatedAdministrator } from '../operator-restart.ts';
import type { ProfileOverrides } from '../run-profile.ts';
import { Scenario } from '../scenario.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';
import type { SimulatedOrderer } from '../simulated-orderer.ts';
import { Liar, type LiarPlan } from './liar.ts';
import type { Direction, Forgery, Silence } from './lie.ts';
import { type Scene, type World, windows } from './situations.ts';

/** An orderer that is stalled for 10 s follows the chains of the others, which is its last resort. */
const recoveryMsMax = 20_000;
/** Shorter than most intervals between two steps. */
const pollMs = 0.2;
const downMs = 5;

function profileOf({ faultModel, n, liar }: Scene, overrides: ProfileOverrides): ProfileOverrides {
  const sizes = { batchEnvelopesMax: 2, blockEnvelopesMax: 2, duplicateWindow: 2 };
  return {
    faultModel,
    n,
    // A faulty orderer of the simulator accepts invalid signatures, which `crash` does not tolerate.
    writers: faultModel === 'crash' ? 'anyone' : 'listed',
    byzantine: new Map([[liar, unscripted]]),
    mutations: [],
    wakeupLoss: 0,
    recoveryMsMax,
    ...overrides,
    settings: { ...windows, ...sizes, ...overrides.settings },
  };
}

export class OrdererWorld implements World {
  readonly liar: Liar;
  readonly #printLine: ((line: string) => void) | undefined;
  cluster!: SimulatedCluster;
  scenario!: Scenario;
  #orderer!: SimulatedOrderer;
  /** That of the liar's present epoch. */
  #codec!: WireCodec;

  constructor(plan: LiarPlan, printLine?: (line: string) => void) {
    this.liar = new Liar(plan, this);
    this.#printLine = printLine;
  }

  async start(scene: Scene, overrides: ProfileOverrides = {}): Promise<void> {
    this.scenario = await Scenario.start({
      profile: profileOf(scene, overrides),
      createLiar: (cluster, orderer) => this.#attach(cluster, orderer),
      ...(this.#printLine && { printLine: this.#printLine }),
    });
    // No queue of verifiers is full.
    this.cluster.areFaultsOver = true;
  }

  /** The steps begin when all orderers have started. The situations with restarts have the lies about starting. */
  get #hasStarted(): boolean {
    return this.scenario !== undefined;
  }

  #attach(cluster: SimulatedCluster, orderer: SimulatedOrderer): UnscriptedLiar {
    this.cluster = cluster;
    this.#orderer = orderer;
    return {
      attack: (setup) => {
        const signerAt = (position: number) => (position === setup.self ? setup.signer : undefined);
        this.#codec = new WireCodec(setup, cluster.protocol, signerAt);
        return {
          transformSent: (to, wire) => (this.#intercept('sent', to, wire) ? [wire] : []),
          shouldDeliver: (from, wire) => this.#intercept('received', from, wire),
        };
      },
      serve: async (peer, { kind }, answer, resolve) => {
        const message = new RememberedMessage(undefined, () => answer as Fields);
        const pass = (forgery?: Forgery) => resolve((forgery?.fields as typeof answer) ?? answer);
        const passage = {
          direction: 'sent',
          kind,
          message,
          peer,
          pass,
          encode: encodeAnswer,
        } as const;
        if (!this.#hasStarted || this.liar.intercept(passage)) pass();
      },
    };
  }

  #intercept(direction: Direction, peer: number, borrowed: WireMessage): boolean {
    if (!this.#hasStarted) return true;
    const codec = this.#codec;
    const kind = codec.kindOf(borrowed);
    if (kind === undefined) {
      this.cluster.addFailure(`the liar has no codec for the message ${textOf(borrowed)}`);
      return true;
    }
    const wire = { ...borrowed, bytes: new Uint8Array(borrowed.bytes) };
    const last = this.liar.steps.at(-1);
    const isRepeated =
      last?.kind === kind && Buffer.compare(last.message.wire!.bytes, wire.bytes) === 0;
    const message = isRepeated
      ? last.message
      : new RememberedMessage(wire, () => codec.decode(wire));
    const encode = (forgery: Forgery) => codec.encode(forgery, forgery.signsAgain);
    const pass = (forgery?: Forgery): void => {
      if (this.#codec !== codec) return;
      const forged = forgery && encode(forgery);
      if (forged !== undefined) codec.voteFor(forged, wire, peer);
      codec.setup[direction === 'sent' ? 'send' : 'receive'](peer, forged ?? wire);
    };
    return this.liar.intercept({ direction, kind, message, peer, encode, pass });
  }

  // For the liar.

  get strides(): readonly number[] {
    return [...new Set([this.cluster.profile.n, this.cluster.config.settings.window])];
  }

  get nowMs(): number {
    return this.cluster.eventQueue.now;
  }

  get blankMessages(): Message[] {
    return wireKindsOf(this.cluster.protocol).flatMap((kind) => {
      const fields = this.#codec.blank(kind);
      return fields === undefined ? [] : [{ kind, fields }];
    });
  }

  schedule(delayMs: number, action: () => void): void {
    this.#orderer.schedule(delayMs, action);
  }

  send(peers: readonly number[], forgery: Forgery): void {
    const wire = this.#codec.encode(forgery, forgery.signsAgain);
    if (wire !== undefined) for (const peer of peers) this.#codec.setup.send(peer, wire);
  }

  /** What it has sent before still arrives. */
  silence(manner: Silence['manner']): void {
    this.schedule(this.cluster.profile.travelMs, () =>
      this.#orderer.endForGood(manner === 'dies' ? 'dead' : 'frozen'),
    );
  }

  trace(event: string, fields?: Fields): void {
    if (this.#printLine !== undefined)
      this.cluster.trace(this.#orderer.id, `liar: ${event} ${fields ? textOf(fields) : ''}`);
  }

  // For the situation.

  get height(): number {
    return this.scenario.height;
  }

  async advance(ms: number, isDone?: () => boolean): Promise<void> {
    await this.cluster.run(ms, isDone, isDone && pollMs);
    await this.scenario.advance(0);
  }

  /** One envelope and several are verified in different ways. */
  submit(id: number): void {
    void this.scenario.clients.submitNew(this.cluster.orderers[id]!, 1 + (this.height % 2));
  }

  restart(ids: readonly number[]): void {
    for (const orderer of ids.map((id) => this.cluster.orderers[id]!)) {
      orderer.kill(false);
      this.cluster.eventQueue.schedule(downMs, () => orderer.start());
    }
  }

  loseDisk(id: number): void {
    const orderer = this.cluster.orderers[id]!;
    this.restart([id]);
    orderer.mayHaveAmnesia = true;
    orderer.storage.wipe();
  }

  /** The process must be down. */
  loseJournal(id: number): void {
    const orderer = this.cluster.orderers[id]!;
    orderer.mayHaveAmnesia = true;
    void orderer.storage.disk.mount().remove('journal');
  }

  /** A liar can make the command fail. The operator then stops it, and repeats the command with the others. */
  async restartByOperator(): Promise<void> {
    const survivors = [...this.cluster.orderers];
    const administrator = new SimulatedAdministrator(this.cluster, survivors);
    const first = await administrator.restart().catch(() => undefined);
    const hasBegun = survivors.every(
      ({ isCorrect, channel }) => !isCorrect || channel?.config.block,
    );
    if (first?.next === 'restart' || hasBegun) return;
    this.#orderer.endForGood('dead');
    survivors.splice(this.#orderer.id, 1);
    const { next, losses } = await administrator.restart();
    if (next !== 'restart')
      throw new Error(`the restart has stopped: ${losses.map(({ why }) => why)}`);
  }

  /** Until `settle`. */
  suspend(id: number): void {
    this.cluster.orderers[id]!.freeze(Number.POSITIVE_INFINITY);
  }

  disconnect(a: number, b: number): void {
    this.cluster.epochNetworks.disconnect(a, b);
  }

  async settle(): Promise<void> {
    for (const orderer of this.cluster.orderers) this.scenario.clients.readMissingBlock(orderer);
    await this.scenario.recoverWithoutClients();
    await this.#checkProofs();
  }

  async finish(): Promise<void> {
    await this.scenario.recover();
    await this.#checkProofs();
  }

  async #checkProofs(): Promise<void> {
    if (this.cluster.profile.settings.proofs)
      for (const which of ['newest', 'oldest'] as const)
        await new LogChecker(this.cluster).finish(which);
    await this.advance(0);
  }
}

/** The client of the API refuses negative numbers. */
function encodeAnswer({ fields }: Forgery): Fields | undefined {
  const isNegative = fieldsOf(fields).some(({ value }) => typeof value === 'number' && value < 0);
  return isNegative ? undefined : fields;
}
