/**
 * The records of the blocks in LevelDB, with the keys that find a block by hash and by creator, and the
 * config blocks. Everything here is derived from the files of blocks. So most writes are not synced,
 * which would delay the syncs of the journal: the next start adds what a power failure has undone.
 */
import pLimit from 'p-limit';
import type { BlockRecord } from '../block-record.ts';
import type { Crypto } from '../crypto-interface.ts';
import type { BlockNumber, Digest } from '../types.ts';
import { type BlockDescription, describeBlock } from './describe-block.ts';
import { isSegment } from './file-names.ts';
import type { KeyValueDatabase } from './level-database.ts';
import type { StoredRange } from './pruning-marks.ts';
import {
  type BlockValue,
  blockKey,
  type Change,
  configKey,
  DamagedDatabaseError,
  decodeText,
  encodeText,
  type Head,
  hashKey,
  headKey,
  numberedKey,
  parseValue,
  put,
  putBlockValue,
  unlisted,
} from './record-keys.ts';
import type { PlacedEntry } from './scan-entries.ts';

/** A block in the files, or the number of one that no file has intact. */
export type FoundBlock = PlacedEntry | BlockNumber;

/**
 * LevelDB skips damaged parts of its log without an error, also in the middle. So each write puts its
 * number under one of these keys, in turn. The logs of `level-database.ts` hold fewer writes.
 */
const writeKeys = 4096;
const writeKey = (write: number): string => `write/${write % writeKeys}`;
const recordsPerDeletion = 512;
const keysPerCheck = 256;
/** As the end of a range, it comes after every character that keys have. */
const afterAll = '~';

export class RecordDatabase {
  readonly #database: KeyValueDatabase;
  readonly #crypto: Crypto;
  #head: Head = { height: 0, hash: '', timeMs: 0, oldest: 0, copiesBytes: 0, writes: 0 };
  /** Runs one change at a time, because each builds on the head of the one before. */
  readonly #change = pLimit(1);

  constructor(database: KeyValueDatabase, crypto: Crypto) {
    this.#database = database;
    this.#crypto = crypto;
  }

  /** Reads the head. Rejects with a `DamagedDatabaseError` if an earlier write was lost. */
  async load(): Promise<void> {
    this.#head = (await this.#readHead()) ?? this.#head;
  }

  /** Reads everything from the disk. Rejects with a `DamagedDatabaseError` unless it is what was written. */
  async check(): Promise<void> {
    await this.#database.readFilesAgain();
    await this.#change(() => this.#requireOwnHead());
    for (let from: string | undefined = ''; from !== undefined;) {
      const found = await this.#database.range(from, afterAll, keysPerCheck);
      for (const [key, value] of found) parseValue(key, value);
      from = found.length < keysPerCheck ? undefined : `${found.at(-1)![0]}\0`;
    }
  }

  async #requireOwnHead(): Promise<void> {
    const { writes = 0, newestEntry } = (await this.#readHead()) ?? {};
    if (writes !== this.#head.writes || newestEntry?.file !== this.#head.newestEntry?.file)
      throw new DamagedDatabaseError(`write ${this.#head.writes} was lost`);
  }

  async #readHead(): Promise<Head | undefined> {
    const [head] = await this.#getMany<Head>([headKey]);
    if (head === undefined) {
      const others = await this.#database.range('', afterAll, 1);
      if (others.length > 0) throw new DamagedDatabaseError('its head is missing');
      return undefined;
    }
    // Each of the newest writes must have left its number, or else LevelDB has skipped it.
    const length = Math.min(head.writes, writeKeys);
    const writes = Array.from({ length }, (_, i) => head.writes - i);
    const found = await this.#getMany<{ write: number }>(writes.map(writeKey));
    const lost = writes.find((write, i) => found[i]?.write !== write);
    if (lost !== undefined) throw new DamagedDatabaseError(`write ${lost} was lost`);
    return head;
  }

  get head(): Head {
    return this.#head;
  }

  /** See `KeyValueDatabase`. Until then, the absence of a key proves nothing. */
  get checked(): Promise<void> {
    return this.#database.checked;
  }

  async #getMany<T>(keys: readonly string[]): Promise<(T | undefined)[]> {
    const values = await this.#database.getMany(keys);
    return values.map((value, i) => (value === undefined ? value : parseValue<T>(keys[i]!, value)));
  }

  /** The values of the blocks [from, to). */
  blocks(from: BlockNumber, to: BlockNumber): Promise<(BlockValue | undefined)[]> {
    return this.#getMany(Array.from({ length: to - from }, (_, i) => blockKey(from + i)));
  }

  blockSync(number: BlockNumber): BlockValue | undefined {
    const value = this.#database.getSync(blockKey(number));
    return value === undefined ? value : parseValue(blockKey(number), value);
  }

  async numberOf(hash: Digest): Promise<BlockNumber | undefined> {
    const [value] = await this.#getMany<{ number: BlockNumber }>([hashKey(hash)]);
    return value?.number;
  }

  async configBlock(number: BlockNumber): Promise<Uint8Array | undefined> {
    const [value] = await this.#getMany<{ block: string }>([configKey(number)]);
    return value && decodeText(value.block, 'base64');
  }

  /** The blocks of a list from `from` on: at least the first `count`, if it has that many. */
  async listedBlocks(list: string, from: BlockNumber, count: number): Promise<BlockNumber[]> {
    const found = await this.#database.range(numberedKey(list, from), `${list}/${afterAll}`, count);
    return found
      .flatMap(([key, value]) => parseValue<{ blocks: BlockNumber[] }>(key, value).blocks)
      .filter((number) => number >= from);
  }

  /**
   * Adds consecutive blocks at the end, in one write. Those below the height are ignored. A list of
   * creators gets one key for all of them, which ends with the number of its last block.
   */
  add(blocks: readonly FoundBlock[], isSynced = false): Promise<void> {
    return this.#change(async () => {
      let { height, hash, timeMs, newestEntry } = this.#head;
      // The link to the block before can be checked only if that one is not lost.
      let isHashKnown = newestEntry?.number === height - 1;
      const changes: Change[] = [];
      const lists = new Map<string, BlockNumber[]>();
      const addTo = (list: string): void => {
        if (!lists.has(list)) lists.set(list, []);
        lists.get(list)!.push(height);
      };
      for (const block of blocks) {
        if (numberOf(block) < height) continue;
        if (numberOf(block) > height) throw new Error(`block ${height} has no record`);
        if (typeof block === 'number') {
          changes.push(put(blockKey(height), { number: height, timeMs, lists: [unlisted] }));
          addTo(unlisted);
          isHashKnown = false;
        } else {
          const description = describeBlock(this.#crypto, block, timeMs);
          if (isHashKnown) requireLink(block, description.record, hash);
          isHashKnown = true;
          changes.push(...putBlock(block, description, description.lists));
          description.lists.forEach(addTo);
          ({ hash, timeMs } = description.record);
          if (isSegment(block.place.file)) newestEntry = { number: height, ...block.place };
        }
        height += 1;
      }
      for (const [list, numbers] of lists)
        changes.push(put(numberedKey(list, numbers.at(-1)!), { blocks: numbers }));
      if (changes.length > 0)
        await this.#write(changes, { height, hash, timeMs, newestEntry }, isSynced);
    });
  }

  /** Records copies as the places of their blocks. `copiesBytes`: the size of their file. */
  replace(copies: readonly FoundBlock[], copiesBytes: number): Promise<void> {
    return this.#change(async () => {
      const olds = await this.#getMany<BlockValue>(copies.map(numberOf).map(blockKey));
      const changes = copies.flatMap((copy, i) => {
        const { timeMs = 0, lists = [] } = olds[i] ?? {};
        if (typeof copy === 'number') return put(blockKey(copy), { number: copy, timeMs, lists });
        return putBlock(copy, describeBlock(this.#crypto, copy, timeMs), lists);
      });
      await this.#write(changes, { copiesBytes }, true);
    });
  }

  /** Deletes the keys of the blocks outside `range`. A chain that ends before it continues there. */
  async prune({ oldest, previousHash, kept }: StoredRange): Promise<void> {
    const deleteSome = async (): Promise<void> => {
      const { oldest: from, height } = this.#head;
      const to = Math.min(oldest, height, from + recordsPerDeletion);
      const changes = (await this.blocks(from, to)).flatMap((value) => {
        if (value === undefined) return [];
        const keys = value.lists.map((list) => numberedKey(list, value.number));
        if (!kept.has(value.number)) keys.push(blockKey(value.number), configKey(value.number));
        if (!kept.has(value.number) && value.place) keys.push(hashKey(value.hash));
        return keys.map((key) => ({ key }));
      });
      const hash = encodeText(previousHash, 'hex');
      const isBeyondEnd = to === height && height < oldest;
      await this.#write(changes, isBeyondEnd ? { oldest, height: oldest, hash } : { oldest: to });
    };
    // In steps, so that new blocks need not wait.
    while (this.#head.oldest < oldest) await this.#change(deleteSome);
  }

  /**
   * Frees the space of pruned records. LevelDB would keep them until their deletions, which are far
   * smaller, have filled its upper levels. Those of the other keys are about as large as what they delete.
   */
  reclaim(): Promise<void> {
    return this.#database.reclaim(blockKey(0), blockKey(this.#head.oldest));
  }

  /** States the hash of a newest block that is lost, so that the chain can go on. */
  setNewestHash(hash: string): Promise<void> {
    return this.#change(() => this.#write([], { hash }));
  }

  async #write(changes: Change[], changed: Partial<Head>, isSynced = false): Promise<void> {
    const write = this.#head.writes + 1;
    const head = Object.assign({}, this.#head, changed, { writes: write });
    changes.push(put(writeKey(write), { write }), put(headKey, head));
    await this.#database.write(changes, isSynced);
    this.#head = head;
  }

  async close(): Promise<void> {
    await this.#change(() => {});
    await this.#database.close();
  }
}

const numberOf = (block: FoundBlock): BlockNumber =>
  typeof block === 'number' ? block : block.number;

/** The files are trusted when the database is built, and may have come from another channel. */
function requireLink({ place }: PlacedEntry, { number, header }: BlockRecord, hash: Digest): void {
  if (encodeText(header.previousHash, 'hex') === hash) return;
  throw new Error(
    `block ${number} in the ledger's file ${place.file} does not follow block ${number - 1}, so the ledger has a file of another chain: move the folder "ledger" away, and the orderer fetches its blocks from the others`,
  );
}

function putBlock(
  { number, bytes, place }: PlacedEntry,
  { record, isConfig }: BlockDescription,
  lists: readonly string[],
): Change[] {
  const changes = [putBlockValue(record, place, lists), put(hashKey(record.hash), { number })];
  if (isConfig) changes.push(put(configKey(number), { block: encodeText(bytes, 'base64') }));
  return changes;
}
