/**
 * Small changes of one field, chosen by the type of its value alone (Winter et al.: ByzzFuzz, OOPSLA 2023).
 * A message that differs a little from a correct one passes more checks than random bytes do.
 */
import type { SeededRandom } from '../../support/seeded-random.ts';
import {
  copyOf,
  type Field,
  type Fields,
  fieldsOf,
  isBytes,
  keyOf,
  singularOf,
  textOf,
} from './fields.ts';
import type { Age, MessageMemory } from './message-memory.ts';

/** Numbers from 0 to 1. The same choice makes the same change in each message of a kind. */
export type Choice = {
  readonly field: number;
  readonly change: number;
  readonly detail: number;
};

export type ChangeContext = {
  readonly random: SeededRandom;
  readonly memory: MessageMemory;
  readonly otherMemory: MessageMemory | undefined;
  /** Distances that matter in a channel: the number of orderers, and settings. */
  readonly strides: readonly number[];
};

type Sources = ChangeContext & {
  readonly detail: number;
  /** Remembered values that could stand in this field, or in this list. */
  recall(age: Age, memory?: MessageMemory): readonly unknown[];
};

/** Returns undefined if it has nothing to offer. */
type Changes<T> = Readonly<Record<string, (value: T, sources: Sources) => unknown>>;

export const chosen = <T>(list: readonly T[], choice: number): T =>
  list[Math.floor(choice * list.length)] as T;

const ofAnyValue: Changes<unknown> = {
  'a recent value': (_, { recall, random }) => random.pick(recall('recent')),
  'an old value': (_, { recall, random }) => random.pick(recall('old')),
  'a value of the other chain': (_, { recall, otherMemory, random, detail }) =>
    otherMemory && random.pick(recall(detail < 0.5 ? 'newest' : 'old', otherMemory)),
};

const limits = [0, 1, 2 ** 31, 2 ** 32 - 1, 2 ** 53 - 1];

const ofNumbers: Changes<number> = {
  ...ofAnyValue,
  '+1': (value) => value + 1,
  '-1': (value) => value - 1,
  'a little more': (value, { random }) => value + 1 + random.below(4),
  'a little less': (value, { random }) => value - 1 - random.below(4),
  'a stride more': (value, { strides, detail }) => value + chosen(strides, detail),
  'a stride less': (value, { strides, detail }) => value - chosen(strides, detail),
  'a limit': (_, { detail }) => chosen(limits, detail),
};

const ofBytes: Changes<Uint8Array> = {
  ...ofAnyValue,
  'one bit flipped': (value, { random }) => {
    const at = random.below(value.length);
    return Uint8Array.from(value, (byte, i) => (i === at ? byte ^ 1 : byte));
  },
  empty: () => new Uint8Array(0),
};

const ofTexts: Changes<string> = {
  ...ofAnyValue,
  random: ({ length }, { random }) => Buffer.from(random.bytes(length >> 1)).toString('hex'),
};

/** Up to `count` of the items that the list lacks. */
function itemsNotIn(list: readonly unknown[], items: readonly unknown[], count: number): unknown[] {
  const known = new Set(list.map(textOf));
  return items
    .filter((item) => !known.has(textOf(item)) && known.add(textOf(item)))
    .slice(0, count);
}

const ofLists: Changes<readonly unknown[]> = {
  'without one item': (list, { random }) => list.toSpliced(random.below(list.length), 1),
  'only the first item': (list) => list.slice(0, 1),
  empty: () => [],
  reversed: (list) => list.toReversed(),
  'one item twice': (list, { random }) => [
    ...list,
    ...list.slice(random.below(list.length)).slice(0, 1),
  ],
  'with recent items': (list, { recall, detail }) => [
    ...list,
    ...itemsNotIn(list, recall('recent'), chosen([1, 3, 8], detail)),
  ],
  'with an old item': (list, { recall }) => [...list, ...itemsNotIn(list, recall('old'), 1)],
  'old items': (_, { recall }) => recall('old'),
  'items of the other chain': (_, { recall, otherMemory }) =>
    otherMemory && recall('newest', otherMemory),
};

function changesOf(value: unknown): Changes<never> {
  if (typeof value === 'number') return ofNumbers;
  if (typeof value === 'boolean') return { negated: (value) => !value };
  if (typeof value === 'string') return ofTexts;
  if (isBytes(value)) return ofBytes;
  return Array.isArray(value) ? ofLists : ofAnyValue;
}

/** The fields with the path that `choice` selects. A list has more changes, and is selected more often. */
function chooseFields(fields: readonly Field[], choice: number): Field[] {
  const byPath = new Map(fields.map((field) => [field.path, field]));
  const paths = [...byPath.values()].flatMap(({ path, value }) =>
    Array.isArray(value) ? [path, path, path] : [path],
  );
  const path = chosen(paths, choice);
  return fields.filter((field) => field.path === path);
}

/** Changes one field of the message in place. Returns its path and what was done, for the trace. */
export function changeField(
  message: Fields,
  choice: Choice,
  context: ChangeContext,
): string | undefined {
  const field = context.random.pick(chooseFields(fieldsOf(message), choice.field)) as
    | Field
    | undefined;
  if (field === undefined) return undefined;
  const name = chosen(Object.keys(changesOf(field.value)), choice.change);
  return applyChange(field, { ...choice, name }, context) ? `${field.path}: ${name}` : undefined;
}

type NamedChange = { readonly name: string; readonly detail: number };

/** The changes that the enumeration makes to such a value, each with all its variants. */
export function listChanges(value: unknown, strides: readonly number[]): NamedChange[][] {
  const variantCounts: Readonly<Record<string, number>> = {
    'a stride more': strides.length,
    'a stride less': strides.length,
    'a limit': limits.length,
    // These draw a number, or need a second chain.
    'a little more': 0,
    'a little less': 0,
    'a value of the other chain': 0,
    'items of the other chain': 0,
  };
  return Object.keys(changesOf(value)).map((name) => {
    const length = variantCounts[name] ?? 1;
    return Array.from({ length }, (_, i) => ({ name, detail: (i + 0.5) / length }));
  });
}

/** False if the change has no value for this field. */
export function applyChange(
  field: Field,
  { name, detail }: NamedChange,
  context: ChangeContext,
): boolean {
  const { value } = field;
  const listName = field.key.slice(0, -'[]'.length);
  const itemKey = (list: unknown[]) =>
    list.length > 0 ? keyOf(listName, list[0]) : singularOf(listName);
  const key = Array.isArray(value) ? itemKey(value) : field.key;
  const recall = (age: Age, memory = context.memory) =>
    memory.valuesOf(key, age, (16 * detail) % 1, context.random);
  const changed = changesOf(value)[name]?.(value as never, { ...context, detail, recall });
  if (changed === undefined || typeof changed !== typeof value) return false;
  field.set(copyOf(changed));
  return true;
}

/** The number in the field that `choice` selects; undefined if the message has no numbers. */
export function chooseNumber(message: Fields, choice: number): Field | undefined {
  const numbers = fieldsOf(message).filter(({ value }) => typeof value === 'number');
  return chooseFields(numbers, choice)[0];
}
