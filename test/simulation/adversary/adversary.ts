/**
 * A Byzantine orderer without a script. Its channel is a correct one, except that it takes every signature
 * for valid. The mutations of the profile withhold, delay, change, replay and redirect what that channel
 * sends, receives and serves, and an order plan adds sequences of its own. This folder knows messages only as fields, and no weakness of any protocol.
 */
import type { PeerId } from '../../../orderer/transport/transport.ts';
import type { Attack, WireMessage } from '../byzantine/interceptor.ts';
import type { Query } from '../public-chain.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';
import type { SimulatedOrderer } from '../simulated-orderer.ts';
import type { Fields } from './fields.ts';
import { type Forged, Forgeries, type ForgingContext } from './forgeries.ts';
import { RememberedMessage } from './message-memory.ts';
import type { Flood, Forgery, Mutation } from './mutation.ts';
import { OwnOrder } from './own-order.ts';
import { RunningMutation } from './running-mutation.ts';
import { WireCodec } from './wire-codec.ts';

/** The name of this adversary in `RunProfile.byzantine`. */
export const unscripted = 'unscripted';

/** The copies of a flood leave so far apart that a peer reads each by itself. */
export const copyIntervalMs = 1.2;
/** Limits the CPU time of a run in which forgeries cause messages that cause forgeries. */
const forgedMessagesMax = 4000;

/** A message on its way to or from one peer. */
type Passage = {
  readonly direction: Mutation['direction'];
  readonly peer: PeerId;
  readonly kind: string;
  readonly message: RememberedMessage;
  /** What the same orderer would answer in the other chain, if the message is an answer with blocks. */
  readonly counterpart?: RememberedMessage | undefined;
  /** Only for an answer of the API, which goes to nobody else. The first call counts. */
  readonly respond?: (answer: Fields) => void;
};

/** What an orderer needs of a liar that has no script. */
export type UnscriptedLiar = Pick<Adversary, 'attack' | 'serve'> &
  Partial<Pick<Adversary, 'flood'>>;

export class Adversary {
  readonly #cluster: SimulatedCluster;
  readonly #orderer: SimulatedOrderer;
  readonly #mutations: readonly RunningMutation[];
  /** That of the present epoch. */
  #codec!: WireCodec;
  #forgedMessages = 0;
  readonly #endedMutations = new Set<RunningMutation>();

  /** Undefined unless the profile makes this orderer one. */
  static of(cluster: SimulatedCluster, orderer: SimulatedOrderer): UnscriptedLiar | undefined {
    const isUnscripted = cluster.profile.byzantine.get(orderer.id) === unscripted;
    return isUnscripted
      ? (cluster.createLiar?.(cluster, orderer) ?? new Adversary(cluster, orderer))
      : undefined;
  }

  private constructor(cluster: SimulatedCluster, orderer: SimulatedOrderer) {
    this.#cluster = cluster;
    this.#orderer = orderer;
    this.#mutations = (cluster.profile.mutations ?? [])
      .map((mutation, index) => new RunningMutation(mutation, index))
      .filter(({ mutation }) => mutation.ordererId === orderer.id);
  }

  /** Call at the beginning of each epoch. */
  readonly attack: Attack = (setup) => {
    const { coalition, signers } = this.#cluster;
    const { consenters, faultModel } = setup.epoch.config;
    const codec = new WireCodec(setup, this.#cluster.protocolOf(faultModel.name), (position) => {
      const id = (consenters[position]?.id ?? 0) - 1;
      return coalition.members.has(id) ? signers[id] : undefined;
    });
    this.#codec = codec;
    const plan = this.#cluster.profile.orderPlans?.find(
      ({ ordererId }) => ordererId === setup.self,
    );
    const ownOrder = plan && new OwnOrder(plan, setup as never, this.#cluster);
    ownOrder?.start();
    return {
      transformSent: (to, wire) =>
        this.#onWireMessage('sent', to, wire) && !ownOrder?.holds(to, wire) ? [wire] : [],
      shouldDeliver: (from, wire) => this.#onWireMessage('received', from, wire),
    };
  };

  get #context(): ForgingContext {
    const { messageMemory: memory, otherChain } = this.#cluster;
    return { codec: this.#codec, memory, otherMemory: otherChain?.messageMemory };
  }

  /** The ledger that this orderer has in the other chain. */
  get #otherStore() {
    return this.#cluster.otherChain?.orderers[this.#orderer.id]?.servedStore;
  }

  #remember(kind: string, wire: WireMessage): RememberedMessage {
    const { codec, memory } = this.#context;
    const repeated = memory.findRepeated(kind, wire);
    if (repeated !== undefined) return repeated;
    const copy = { ...wire, bytes: Uint8Array.from(wire.bytes) };
    return memory.add(kind, new RememberedMessage(copy, () => codec.decode(copy)));
  }

  /** True if the message passes now. */
  #onWireMessage(direction: Passage['direction'], peer: PeerId, wire: WireMessage): boolean {
    const { setup } = this.#codec;
    const kind = this.#codec.kindOf(wire);
    if (kind === undefined) return true;
    const message = this.#remember(kind, wire);
    const delayMs = this.#mutate({ direction, peer, kind, message });
    if (delayMs > 0 && Number.isFinite(delayMs))
      this.#later(delayMs, () =>
        setup[direction === 'sent' ? 'send' : 'receive'](peer, message.wire!),
      );
    return delayMs === 0;
  }

  /** Answers a request to the API of this orderer. */
  async serve<Answer extends object>(
    readerId: number,
    { kind, read }: Query<Answer>,
    answer: Answer,
    resolve: (answer: Answer) => void,
  ): Promise<void> {
    const remembered = (fields: object) => new RememberedMessage(undefined, () => fields as Fields);
    const otherStore = this.#otherStore;
    const counterpart = otherStore && remembered(await read(otherStore));
    const message = this.#cluster.messageMemory.add(kind, remembered(answer));
    const peer = this.#codec.setup.epoch.config.consenters.findIndex(
      ({ id }) => id === readerId + 1,
    );
    const respond = (fields: Fields): void => resolve(fields as Answer);
    const delayMs = this.#mutate({ direction: 'sent', peer, kind, message, counterpart, respond });
    if (Number.isFinite(delayMs)) this.#orderer.schedule(delayMs, () => resolve(answer));
  }

  /** Applies all mutations. Returns the delay of the message itself, infinite if it is withheld. */
  #mutate(passage: Passage): number {
    const { direction, peer, kind, message } = passage;
    const { now } = this.#cluster.eventQueue;
    let delayMs = 0;
    for (const running of this.#mutations) {
      const { forgery, direction: mutated } = running.mutation;
      const match = mutated === direction ? running.match(kind, message, peer, now) : undefined;
      if (match === undefined) continue;
      const isForged =
        match === 'chosen' && forgery !== undefined && this.#forge(running, forgery, passage);
      // A forgery that could not be made replaces nothing.
      if (match === 'chosen' && forgery !== undefined && !isForged) continue;
      const ownDelayMs =
        match === 'chosen' ? running.delayMsOfOriginal(peer, now) : Number.POSITIVE_INFINITY;
      if (ownDelayMs > 0) {
        const fate = Number.isFinite(ownDelayMs)
          ? `delays by ${ownDelayMs.toFixed(0)} ms`
          : 'withholds';
        this.#note(
          running.index,
          `${fate} ${kind} ${direction === 'sent' ? 'to' : 'from'} ${peer}`,
        );
      }
      delayMs += ownDelayMs;
      if (running.isInLastRound) this.#end(running);
    }
    return delayMs;
  }

  /** Sends the forgeries of a round. False if there are none. */
  #forge(running: RunningMutation, forgery: Forgery, passage: Passage): boolean {
    if (this.#forgedMessages >= forgedMessagesMax) return false;
    running.forged ??= this.#makeForgeries(running.forgeries, forgery, passage);
    const { peer, respond } = passage;
    const { self, setup } = this.#codec;
    const receivers = [...Array(setup.context.n).keys()].filter((other) =>
      forgery.to === 'all' || (other === peer) === (forgery.to === 'same') ? other !== self : false,
    );
    for (const [i, forged] of running.forged.entries()) {
      const send = (): void => {
        if (respond === undefined) this.#send(running.index, running.forgeries, forged, receivers);
        else {
          this.#note(running.index, `forges ${forged.kind} (${forged.note}) for ${peer}`);
          respond(forged.fields);
        }
      };
      const delayMs = forgery.delayMs + i * forgery.intervalMs;
      if (delayMs > 0) this.#later(delayMs, send);
      else send();
    }
    const [first] = running.forged;
    const isReplaced = running.mutation.original === 'withheld' && passage.direction === 'sent';
    if (isReplaced && first?.wire !== undefined && passage.message.wire !== undefined)
      this.#codec.voteFor(first.wire, passage.message.wire, peer);
    return first !== undefined;
  }

  #makeForgeries(forgeries: Forgeries, forgery: Forgery, passage: Passage): Forged[] {
    const context = this.#context;
    const source = this.#findSource(forgery.source, passage, forgeries);
    const isServed = passage.respond !== undefined;
    const kind = (isServed ? undefined : forgery.kind) ?? passage.kind;
    if (source?.fields === undefined) return [];
    const { wire, fields } = source;
    // As it was: its signatures and digests are those of its sender, its epoch and its chain.
    const isVerbatim = kind === passage.kind && forgery.changes === 0 && forgery.copies === 1;
    if (isVerbatim && wire !== undefined && forgeries.random.chance(0.5))
      return this.#fits(wire) ? [{ kind, fields, wire, note: `${forgery.source}, verbatim` }] : [];
    const converted = kind === passage.kind ? fields : forgeries.convert(kind, fields, context);
    const { copies } = forgery;
    return Array.from({ length: converted === undefined ? 0 : copies }, (_, i) => {
      const copy = copies === 1 ? undefined : { index: i, count: copies };
      const forged = forgeries.forge({ kind, fields: converted! }, context, copy);
      return forged === undefined ? [] : [{ ...forged, note: `${forgery.source}, ${forged.note}` }];
    }).flat();
  }

  #findSource(
    source: Forgery['source'],
    { kind, message, counterpart }: Passage,
    { random }: Forgeries,
  ): RememberedMessage | undefined {
    const { memory, otherMemory } = this.#context;
    if (source === 'same') return message;
    if (source !== 'other chain') return memory.pick(kind, source, random);
    return counterpart ?? otherMemory?.pick(kind, random.pick(['newest', 'old'] as const), random);
  }

  /** False for a register that the board of this epoch lacks: the transport has no memory for it. */
  #fits(wire: WireMessage): boolean {
    return wire.lane !== 'register' || wire.register < this.#codec.setup.epoch.board.registerCount;
  }

  #send(
    index: number | 'flood',
    forgeries: Forgeries,
    forged: Forged,
    receivers: readonly PeerId[],
  ): void {
    const { self, setup } = this.#codec;
    const shared = index === 'flood' ? 'every' : 'some';
    const companions = forgeries.companionsOf(forged, this.#context, shared);
    for (const { kind, wire, note } of [forged, ...companions]) {
      // A message can be converted to an answer of the API, which no transport carries.
      if (wire === undefined) continue;
      if (index !== 'flood') this.#remember(kind, wire);
      for (const to of receivers) {
        this.#forgedMessages++;
        this.#note(index, `forges ${kind} (${note}) for ${to}`);
        setup.send(to, wire);
      }
      // Its own channel can then propose and serve the batch.
      const origin = (forged.fields['reference'] as Fields | undefined)?.['origin'];
      if (wire === forged.wire && wire.lane === 'payload' && origin === self && index !== 'flood')
        this.#later(0, () => setup.receive(self, wire));
    }
  }

  /** Sends the copies from `from` to `to` of a flood to a peer, `copyIntervalMs` apart. */
  flood(flood: Flood, peerId: number, from: number, to: number): void {
    const forgeries = new Forgeries(flood, flood.dice);
    const context = this.#context;
    const { codec, memory } = context;
    const { kind } = flood;
    const fields = memory.pick(kind, 'newest', forgeries.random)?.fields;
    const source = fields ?? codec.blank(kind);
    const peer = codec.setup.epoch.config.consenters.findIndex(({ id }) => id === peerId + 1);
    if (source === undefined || peer < 0 || codec.self < 0) return;
    const sendCopy = (index: number): void => {
      const forged = forgeries.forge({ kind, fields: source }, context, { index });
      if (forged !== undefined) this.#send('flood', forgeries, forged, [peer]);
      if (index + 1 < to) this.#later(copyIntervalMs, () => sendCopy(index + 1));
    };
    sendCopy(from);
  }

  #end(running: RunningMutation): void {
    const { aftermath } = running.mutation;
    if (aftermath === undefined || this.#endedMutations.has(running)) return;
    this.#endedMutations.add(running);
    const orderer = this.#orderer;
    this.#later(running.forgeries.random.between(0, 20), () => {
      this.#note(running.index, aftermath);
      if (aftermath === 'dies') orderer.endForGood('dead');
      else if (aftermath === 'loses its disk') this.#codec.setup.restartWithAmnesia();
      else {
        orderer.kill();
        orderer.start();
      }
    });
  }

  /** Executes an action after a delay, unless the process or the epoch has ended by then. */
  #later(delayMs: number, action: () => void): void {
    const codec = this.#codec;
    this.#orderer.scheduleIfAlive(delayMs, () => this.#codec === codec && action());
  }

  #note(index: number | 'flood', action: string): void {
    this.#cluster.countEvent('mutation');
    this.#cluster.trace(this.#orderer.id, `mutation ${index} ${action}`);
  }
}
