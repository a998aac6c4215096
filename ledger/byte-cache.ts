/**
 * A bounded cache with byte strings as keys. A lookup creates no objects. When `entriesMax` entries
 * are new since the last time, those that were not used since then are dropped.
 *
 * A Fabric channel looks up the certificate of each envelope here. As the key of a `Map`, that would be a new string of
 * about 800 bytes each time, which is about 5 % of the memory that `cluster/budget` allows a list to allocate.
 */
import { equalBytes } from './protobuf.ts';

type Entry<Value> = { readonly key: Uint8Array; readonly value: Value };

/** Number of entries that are tried whose keys have the same hash. */
const probesMax = 8;
/** Keys that differ usually differ here: certificates end with their signature. */
const hashedBytesMax = 64;

type Limits = {
  readonly entriesMax: number;
  /** The value of a longer key is computed each time. */
  readonly keyBytesMax?: number;
};

export class ByteCache<Value, Context = void> {
  readonly #limits: Limits;
  readonly #compute: (key: Uint8Array, context: Context) => Value;
  /** By the hash of the key, or the next number that was free. */
  #recent = new Map<number, Entry<Value>>();
  #older = new Map<number, Entry<Value>>();

  /** `compute` returns the value of a key that the cache lacks. Undefined is not kept. */
  constructor(limits: Limits, compute: (key: Uint8Array, context: Context) => Value) {
    this.#limits = limits;
    this.#compute = compute;
  }

  get(key: Uint8Array, context: Context): Value {
    const hash = hashOf(key);
    const recent = find(this.#recent, hash, key);
    if (recent !== undefined) return recent.value;
    const older = find(this.#older, hash, key);
    const value = older ? older.value : this.#compute(key, context);
    if (value !== undefined && key.length <= (this.#limits.keyBytesMax ?? key.length))
      this.#add(hash, older ?? { key: Uint8Array.from(key), value });
    return value;
  }

  #add(hash: number, entry: Entry<Value>): void {
    if (this.#recent.size >= this.#limits.entriesMax) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    let at = hash;
    while (at < hash + probesMax - 1 && this.#recent.has(at)) at++;
    this.#recent.set(at, entry);
  }
}

function find<Value>(
  entries: ReadonlyMap<number, Entry<Value>>,
  hash: number,
  key: Uint8Array,
): Entry<Value> | undefined {
  for (let at = hash; at < hash + probesMax; at++) {
    const entry = entries.get(at);
    if (entry === undefined || equalBytes(entry.key, key)) return entry;
  }
  return undefined;
}

/** FNV-1a of the length and the last bytes. */
function hashOf(key: Uint8Array): number {
  let hash = 0x811c9dc5 ^ key.length;
  for (let at = Math.max(0, key.length - hashedBytesMax); at < key.length; at++) {
    hash = Math.imul(hash ^ (key[at] as number), 0x01000193);
  }
  return hash & 0x3fffffff;
}
