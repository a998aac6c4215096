/**
 * The faulty orderer of an enumerated run. It is a correct one, except for the given lies and its silence. It records
 * its steps, from which `lie-space.ts` derives all lies. It knows neither the protocol nor the transport.
 */
import type { Fields } from '../adversary/fields.ts';
import { MessageMemory, type RememberedMessage } from '../adversary/message-memory.ts';
import {
  type Direction,
  type Forgery,
  forge,
  type Lie,
  type Silence,
  unforgeableValuesOf,
  withShortLists,
} from './lie.ts';

export type Step = {
  readonly direction: Direction;
  readonly kind: string;
  readonly message: RememberedMessage;
  readonly peers: number[];
  readonly atMs: number;
  /** What the receiver would get in place of the message. Undefined if it would find that malformed. */
  readonly encode: (forgery: Forgery) => unknown;
};

/** A message on its way to or from one peer. */
export type Passage = Omit<Step, 'peers' | 'atMs'> & {
  readonly peer: number;
  /** Passes the message on after all, or a forgery in its place. */
  readonly pass: (forgery?: Forgery) => void;
};

/** What the liar needs of its world. */
export interface LiarPort {
  /** Distances that matter in the channel: the number of orderers, and the window. */
  readonly strides: readonly number[];
  readonly nowMs: number;
  schedule(delayMs: number, action: () => void): void;
  send(peers: readonly number[], forgery: Forgery): void;
  silence(manner: Silence['manner']): void;
  trace(event: string, fields?: Fields): void;
}

export type LiarPlan = { readonly lies: readonly Lie[]; readonly silence?: Silence | undefined };

/** A message that is added for good is repeated once in a tick. */
const repetitionMs = 10;

export class Liar {
  readonly steps: Step[] = [];
  isSilent = false;
  readonly #plan: LiarPlan;
  readonly #port: LiarPort;
  readonly #memory = new MessageMemory();
  /** The step at which each lie was first told. */
  readonly #toldAt = new Map<Lie, number>();
  /** By peer: when the last dripped message passes. */
  readonly #drippedUntilMs: number[] = [];

  constructor(plan: LiarPlan, port: LiarPort) {
    this.#plan = plan;
    this.#port = port;
  }

  /** True if the message passes now, and unchanged. */
  intercept(passage: Passage): boolean {
    if (!this.isSilent) this.#record(passage);
    if (this.isSilent) return false;
    const lie = this.#plan.lies.find((each) => this.#concerns(each, passage));
    if (lie === undefined) return true;
    this.#toldAt.set(lie, this.steps.length - 1);
    this.#port.trace(`${lie.manner} ${passage.kind} for ${passage.peer}`);
    return this.#tell(lie, passage);
  }

  /** Call it at the end, too: after a lie, a run may not reach the step of the silence. */
  fallSilent(): void {
    const { silence } = this.#plan;
    if (silence === undefined || this.isSilent) return;
    this.isSilent = true;
    this.#port.trace(silence.manner);
    this.#port.silence(silence.manner);
  }

  #record({ direction, kind, message, peer, encode }: Passage): void {
    const last = this.steps.at(-1);
    if (last?.message === message && last.direction === direction && !last.peers.includes(peer)) {
      last.peers.push(peer);
      return;
    }
    const atMs = this.#port.nowMs;
    const step = this.steps.push({ direction, kind, message, peers: [peer], atMs, encode }) - 1;
    this.#memory.add(kind, message);
    this.#port.trace(`step ${step}: ${kind} ${direction}`);
    if (step === this.#plan.silence?.step) this.fallSilent();
    for (const lie of this.#plan.lies)
      if (lie.manner === 'adds' && lie.step === step) this.#add(lie);
  }

  #concerns(lie: Lie, { direction, kind, peer }: Passage): boolean {
    const step = this.steps.length - 1;
    return (
      lie.manner !== 'adds' &&
      lie.step <= step &&
      lie.direction === direction &&
      (lie.kind ?? kind) === kind &&
      lie.peers.includes(peer) &&
      (lie.isLasting || (this.#toldAt.get(lie) ?? step) === step)
    );
  }

  #tell(lie: Lie, { kind, message, peer, pass, encode }: Passage): boolean {
    const { strides, nowMs } = this.#port;
    const original = { kind, fields: message.fields ?? {} };
    const ifWellFormed = (forgery: Forgery | undefined) =>
      forgery !== undefined && encode(forgery) !== undefined ? forgery : undefined;
    if (lie.manner === 'changes') {
      const forgery = ifWellFormed(forge(original, lie.change, { memory: this.#memory, strides }));
      if (forgery === undefined) return true;
      this.#port.trace('forges', forgery.fields);
      pass(forgery);
    } else if (lie.manner === 'delays') this.#later(lie.delayMs, pass);
    else if (lie.manner === 'drips') {
      const untilMs = Math.max(nowMs, this.#drippedUntilMs[peer] ?? 0) + lie.delayMs;
      this.#drippedUntilMs[peer] = untilMs;
      const drop = lie.direction === 'sent' ? ifWellFormed(withShortLists(original)) : undefined;
      this.#later(untilMs - nowMs, () => pass(drop));
    }
    return false;
  }

  #add({ kind = '', fields, change, peers, isLasting }: Lie & { manner: 'adds' }): void {
    const { strides } = this.#port;
    const forgery = forge({ kind, fields }, change, { memory: this.#memory, strides });
    // After another lie, the signatures in a recorded message may never be made.
    const isPossible = this.#plan.lies.length === 1 || this.#hasSeen(fields);
    if (forgery === undefined || !isPossible) return;
    const send = (): void => {
      this.#port.trace(`adds ${kind} for ${peers.join(', ')}`, forgery.fields);
      this.#port.send(peers, forgery);
      if (isLasting) this.#later(repetitionMs, send);
    };
    send();
  }

  #hasSeen(fields: Fields): boolean {
    const seen = findFirstSteps(this.steps);
    return unforgeableValuesOf(fields, 'received').every((value) => seen.has(value));
  }

  #later(delayMs: number, action: () => void): void {
    this.#port.schedule(delayMs, () => this.isSilent || action());
  }
}

/** The step at which the liar first saw each value that it cannot forge. */
export function findFirstSteps(steps: readonly Step[]): Map<string, number> {
  const firstSteps = new Map<string, number>();
  for (const [step, { message }] of steps.entries())
    for (const value of unforgeableValuesOf(message.fields ?? {}, 'received'))
      if (!firstSteps.has(value)) firstSteps.set(value, step);
  return firstSteps;
}
