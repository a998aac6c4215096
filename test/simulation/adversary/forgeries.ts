/** Makes the messages of one mutation or flood: changed copies of a message, and their companions. */
import type { WireMessage } from '../byzantine/interceptor.ts';
import { SeededRandom } from '../seeded-random.ts';
import { type Choice, changeField, chooseNumber, chosen } from './changes.ts';
import { copyOf, type Fields, fieldsOf, fillFrom } from './fields.ts';
import type { MessageMemory, RememberedMessage } from './message-memory.ts';
import type { Forgery } from './mutation.ts';
import type { Message, WireCodec } from './wire-codec.ts';

export type Forged = {
  readonly kind: string;
  readonly fields: Fields;
  /** Undefined for an answer of the API. */
  readonly wire: WireMessage | undefined;
  /** What was changed, for the trace. */
  readonly note: string;
};

export type ForgingContext = {
  readonly codec: WireCodec;
  readonly memory: MessageMemory;
  readonly otherMemory: MessageMemory | undefined;
};

/** A change is often without effect, as that of a digest which the encoder derives. Then the next is tried. */
const attemptsMax = 6;

export class Forgeries {
  readonly random: SeededRandom;
  readonly #forgery: Pick<Forgery, 'changes' | 'companions'>;
  /** For each attempt, the choices of its changes. */
  readonly #attempts: readonly (readonly Choice[])[];
  readonly #running: Choice;

  constructor(forgery: Pick<Forgery, 'changes' | 'companions'>, dice: number) {
    const random = new SeededRandom(BigInt(dice), 'forgeries');
    const drawChoice = () => ({
      field: random.next(),
      change: random.next(),
      detail: random.next(),
    });
    this.random = random;
    this.#forgery = forgery;
    this.#running = drawChoice();
    this.#attempts = Array.from({ length: attemptsMax }, () =>
      Array.from({ length: forgery.changes }, drawChoice),
    );
  }

  /** A message of this kind, with the values of `source` where it has fields for them. */
  convert(kind: string, source: Fields, { codec, memory }: ForgingContext): Fields | undefined {
    const template = memory.pick(kind, 'newest', this.random)?.fields ?? codec.blank(kind);
    return template && fillFrom(template, source);
  }

  /**
   * The changed message; undefined if no change gives a new one that is well-formed. `run`: the number of
   * this copy, and of all copies.
   */
  forge(
    { kind, fields: source }: Message,
    context: ForgingContext,
    { unchanged, isServed = false, run }: ForgeOptions,
  ): Forged | undefined {
    const { codec } = context;
    const {
      settings,
      context: { n },
    } = codec.setup;
    const strides = [n, settings.checkpointInterval, settings.window];
    for (const choices of this.#forgery.changes === 0 ? [[]] : this.#attempts) {
      const fields = copyOf(source);
      const changes = choices.map((choice) =>
        changeField(fields, choice, { ...context, random: this.random, strides }),
      );
      if (changes.includes(undefined)) continue;
      const notes = changes.map((change) => `${change!.path}: ${change!.name}`);
      if (run !== undefined) notes.push(this.#advanceRunningField(fields, run, strides));
      const note = notes.join(', ');
      if (isServed) return { kind, fields, wire: undefined, note };
      const wire = codec.encode({ kind, fields }, !/signature|proof/.test(note));
      if (wire === undefined) continue;
      if (changes.length > 0 && isSameMessage(wire, unchanged?.wire)) continue;
      return { kind: codec.kindOf(wire)!, fields: codec.decode(wire)!, wire, note };
    }
    return undefined;
  }

  #advanceRunningField(fields: Fields, [index, count]: Run, strides: readonly number[]): string {
    const { field: choice, change, detail } = this.#running;
    const field = chooseNumber(fields, choice);
    if (field === undefined) return 'repeated';
    const step = (change < 0.6 ? index + 1 : count - index) * chosen([1, 1, 1, ...strides], detail);
    field.set((field.value as number) + step);
    return `${field.path}: +${step}`;
  }

  /** Those of the companions that have a field in common with the message. */
  companionsOf({ fields: source }: Forged, context: ForgingContext): Forged[] {
    const keys = new Set(fieldsOf(source).map(({ key }) => key));
    return this.#forgery.companions.flatMap((kind) => {
      const fields = this.convert(kind, source, context);
      if (fields === undefined || !fieldsOf(fields).some(({ key }) => keys.has(key))) return [];
      const wire = context.codec.encode({ kind, fields }, true);
      return wire === undefined ? [] : [{ kind, fields, wire, note: 'as a companion' }];
    });
  }
}

type Run = readonly [index: number, count: number];

type ForgeOptions = {
  /** The message from which a changed one must differ. */
  readonly unchanged?: RememberedMessage | undefined;
  /** True for an answer of the API, which has no encoding. */
  readonly isServed?: boolean;
  readonly run?: Run | undefined;
};

function isSameMessage(a: WireMessage, b: WireMessage | undefined): boolean {
  const placeOf = (wire: WireMessage) => (wire.lane === 'register' ? wire.register : wire.lane);
  return b !== undefined && placeOf(a) === placeOf(b) && Buffer.compare(a.bytes, b.bytes) === 0;
}
