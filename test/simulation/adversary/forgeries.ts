/** Makes the messages of one mutation or flood: changed copies of a message, and their companions. */

import { SeededRandom } from '../../support/seeded-random.ts';
import type { WireMessage } from '../byzantine/interceptor.ts';
import { servedKinds } from '../public-chain.ts';
import { type Choice, changeField, chooseNumber, chosen } from './changes.ts';
import { counterCalls } from './counter-calls.ts';
import { copyOf, type Fields, fieldsOf, fillFrom } from './fields.ts';
import type { MessageMemory } from './message-memory.ts';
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

type Recipe = Pick<Forgery, 'changes' | 'companions'> & { readonly runningNumbers?: number };

export class Forgeries {
  readonly random: SeededRandom;
  readonly #forgery: Recipe;
  /** For each attempt, the choices of its changes and of its running numbers. */
  readonly #attempts: readonly Readonly<Record<'changes' | 'running', readonly Choice[]>>[];
  /** The last source, and its encoding without any change. */
  #plain: { readonly source: Fields; readonly wire: WireMessage | undefined } | undefined;

  constructor(forgery: Recipe, dice: number) {
    const random = new SeededRandom(BigInt(dice), 'forgeries');
    const drawChoice = () => ({
      field: random.next(),
      change: random.next(),
      detail: random.next(),
    });
    this.random = random;
    this.#forgery = forgery;
    this.#attempts = Array.from({ length: attemptsMax }, () => ({
      changes: Array.from({ length: forgery.changes }, drawChoice),
      running: Array.from({ length: forgery.runningNumbers ?? 1 }, drawChoice),
    }));
  }

  /** A message of this kind, with the values of `source` where it has fields for them. */
  convert(kind: string, source: Fields, { codec, memory }: ForgingContext): Fields | undefined {
    const template = memory.pick(kind, 'newest', this.random)?.fields ?? codec.blank(kind);
    return template && fillFrom(template, source);
  }

  /** The changed message; undefined if no change gives a new one that is well-formed. */
  forge(message: Message, context: ForgingContext, copy?: Copy): Forged | undefined {
    const { kind } = message;
    const { codec } = context;
    const { settings } = codec.setup;
    const strides = [codec.setup.context.n, settings.checkpointInterval, settings.window];
    const changeContext = { ...context, random: this.random, strides };
    for (const attempt of this.#attempts) {
      const fields = copyOf(message.fields);
      const notes = attempt.changes.map((choice) => changeField(fields, choice, changeContext));
      if (notes.includes(undefined)) continue;
      if (copy !== undefined)
        notes.push(
          ...attempt.running.flatMap(
            (choice) => advanceNumber(fields, copy, choice, strides) ?? [],
          ),
        );
      const note = notes.join(', ');
      if (servedKinds.some((served) => served === kind))
        return { kind, fields, wire: undefined, note };
      const wire = codec.encode({ kind, fields }, !/signature|proof/.test(note));
      if (wire === undefined || (notes.length > 0 && this.#isPlain(wire, message, codec))) continue;
      return { kind: codec.kindOf(wire)!, fields: codec.decode(wire)!, wire, note };
    }
    return undefined;
  }

  /** True if the message would be the same without the changes. */
  #isPlain(wire: WireMessage, message: Message, codec: WireCodec): boolean {
    // To encode a call is to make it.
    if (message.kind in counterCalls) return false;
    if (this.#plain?.source !== message.fields)
      this.#plain = { source: message.fields, wire: codec.encode(message, true) };
    const plain = this.#plain.wire;
    const placeOf = (each: WireMessage) => (each.lane === 'register' ? each.register : each.lane);
    return (
      plain !== undefined &&
      placeOf(plain) === placeOf(wire) &&
      Buffer.compare(plain.bytes, wire.bytes) === 0
    );
  }

  /**
   * Those of the companions that have `some` field in common with the message, or take `every` field from it.
   * The latter are seldom malformed, and a ban would interrupt a flood.
   */
  companionsOf(
    { fields: source }: Forged,
    context: ForgingContext,
    shared: 'some' | 'every',
  ): Forged[] {
    const keys = new Set(fieldsOf(source).map(({ key }) => key));
    return this.#forgery.companions.flatMap((kind) => {
      const fields = this.convert(kind, source, context);
      if (fields === undefined || !fieldsOf(fields)[shared](({ key }) => keys.has(key))) return [];
      const wire = context.codec.encode({ kind, fields }, true);
      return wire === undefined ? [] : [{ kind, fields, wire, note: 'as a companion' }];
    });
  }
}

/** One of several copies of a message. Without their `count`, the running number only rises. */
type Copy = { readonly index: number; readonly count?: number };

/** Adds to one number what distinguishes this copy from the others. Returns a note for the trace. */
function advanceNumber(
  fields: Fields,
  { index, count }: Copy,
  { field: choice, change, detail }: Choice,
  strides: readonly number[],
): string | undefined {
  const field = chooseNumber(fields, choice);
  if (field === undefined) return undefined;
  const stride = chosen([1, 1, 1, ...strides], detail);
  const steps = count === undefined || change < 0.5 ? index : count - 1 - index;
  const added = 1 + Math.floor(((64 * change) % 1) * stride) + steps * stride;
  field.set((field.value as number) + added);
  return `${field.path}: +${added}`;
}
