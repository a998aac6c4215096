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

export class ByteCache<Value> {
  readonly #entriesMax: number;
  /** By the hash of the key, or the next number that was free. */
  #recent = new Map<number, Entry<Value>>();
  #older = new Map<number, Entry<Value>>();

  constructor(entriesMax: number) {
    this.#entriesMax = entriesMax;
  }

  get(key: Uint8Array): Value | undefined {
    const hash = hashOf(key);
    const recent = find(this.#recent, hash, key);
    if (recent !== undefined) return recent.value;
    const older = find(this.#older, hash, key);
    if (older !== undefined) this.#add(hash, older);
    return older?.value;
  }

  /** Adds a key that the cache does not have. */
  set(key: Uint8Array, value: Value): void {
    this.#add(hashOf(key), { key: Uint8Array.from(key), value });
  }

  #add(hash: number, entry: Entry<Value>): void {
    if (this.#recent.size >= this.#entriesMax) {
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
