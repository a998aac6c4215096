/**
 * The messages that the Byzantine orderers of one chain have sent, received or forged. Of each kind it keeps
 * the newest, and a sample of all older ones. A message is decoded only when its fields are needed.
 */

import type { SeededRandom } from '../../support/seeded-random.ts';
import type { WireMessage } from '../byzantine/interceptor.ts';
import { type Fields, fieldsOf } from './fields.ts';

export type Age = 'newest' | 'recent' | 'old';

export class RememberedMessage {
  /** Undefined for an answer of the API. */
  readonly wire: WireMessage | undefined;
  readonly #decode: () => Fields | undefined;
  #fields: Fields | undefined;
  #values: Map<string, unknown[]> | undefined;

  constructor(wire: WireMessage | undefined, decode: () => Fields | undefined) {
    this.wire = wire;
    this.#decode = decode;
  }

  /** Undefined if the message is malformed. */
  get fields(): Fields | undefined {
    this.#fields ??= this.#decode();
    return this.#fields;
  }

  /** By key. */
  get values(): ReadonlyMap<string, readonly unknown[]> {
    if (this.#values !== undefined) return this.#values;
    const values = new Map<string, unknown[]>();
    for (const { key, value } of fieldsOf(this.fields ?? {})) {
      if (values.has(key)) values.get(key)!.push(value);
      else values.set(key, [value]);
    }
    this.#values = values;
    return values;
  }
}

const recentMax = 8;
const oldMax = 16;

class MessagesOfKind {
  /** Oldest first. */
  readonly recent: RememberedMessage[] = [];
  readonly old: RememberedMessage[] = [];
  /** The keys in the old ones. */
  readonly keys = new Set<string>();
  #count = 0;
  /** Every message with a multiple of this number becomes an old one. */
  #stride = 1;

  add(message: RememberedMessage): void {
    if (this.recent.push(message) > recentMax) this.recent.shift();
    if (this.#count++ % this.#stride !== 0) return;
    for (const key of message.values.keys()) this.keys.add(key);
    if (this.old.push(message) < oldMax) return;
    this.old.splice(0, oldMax, ...this.old.filter((_, i) => i % 2 === 0));
    this.#stride *= 2;
  }

  pick(age: Age, random: SeededRandom): RememberedMessage {
    if (age === 'newest') return this.recent.at(-1)!;
    return random.pick(age === 'recent' ? this.recent : this.old);
  }
}

export class MessageMemory {
  readonly #byKind = new Map<string, MessagesOfKind>();

  add(kind: string, message: RememberedMessage): RememberedMessage {
    const messages = this.#byKind.get(kind) ?? new MessagesOfKind();
    this.#byKind.set(kind, messages);
    messages.add(message);
    return message;
  }

  /** The newest message of this kind, if it has these bytes. */
  findRepeated(kind: string, { bytes }: WireMessage): RememberedMessage | undefined {
    const newest = this.#byKind.get(kind)?.recent.at(-1);
    const isSame = newest?.wire !== undefined && Buffer.compare(newest.wire.bytes, bytes) === 0;
    return isSame ? newest : undefined;
  }

  pick(kind: string, age: Age, random: SeededRandom): RememberedMessage | undefined {
    return this.#byKind.get(kind)?.pick(age, random);
  }

  /**
   * Values with this key, from messages of one kind, which `choice` selects. For `recent` they are those of
   * all recent messages, the newest first.
   */
  valuesOf(key: string, age: Age, choice: number, random: SeededRandom): readonly unknown[] {
    const kinds = [...this.#byKind].filter(([, { keys }]) => keys.has(key));
    kinds.sort(([a], [b]) => (a < b ? -1 : 1));
    const [, messages] = kinds[Math.floor(choice * kinds.length)] ?? [];
    if (messages === undefined) return [];
    const chosen = age === 'recent' ? messages.recent.toReversed() : [messages.pick(age, random)];
    return chosen.flatMap(({ values }) => values.get(key) ?? []);
  }
}
