/**
 * The keys and values in LevelDB. Each value is a JSON object. Its last member `crc` is the CRC-32 of the key and of
 * the text before that member, because LevelDB can return a damaged value without an error.
 *
 * Keys are text, in which `<n>` is a block number with 16 decimal digits. In values, hashes are hex, and other bytes
 * base64.
 *
 *     block/<n>                  `number`, `hash`, `previousHash`, `dataHash`, `certificate`, `otherMetadata`,
 *                                `timeMs`, `count` of envelopes, `size`, `place` in `blocks/`, and the `lists` of
 *                                creators that name the block
 *     config/<n>                 `block`: the whole config block
 *     hash/<hash>                `number`
 *     creator/<fingerprint>/<n>  `blocks`: those of one write, up to `<n>`, that hold an envelope of this creator
 *     msp/<MSP id in hex>/<n>    the same for an organisation
 *     unlisted/<n>               the same for blocks with more than 128 creators
 *     head                       `height`, `hash`, and how far the database covers the files
 *     write/<0 to 4095>          the numbers of the latest writes, which reveal a lost one
 */
import { crc32 } from 'node:zlib';
import type { BlockRecord, CreatorName } from '../block-record.ts';
import type { BlockNumber, Digest } from '../types.ts';
import type { EntryPlace } from './scan-entries.ts';

/** Such keys sort like their numbers. */
export const numberedKey = (prefix: string, number: BlockNumber): string =>
  `${prefix}/${String(number).padStart(16, '0')}`;

export const blockKey = (number: BlockNumber): string => numberedKey('block', number);
export const configKey = (number: BlockNumber): string => numberedKey('config', number);
export const hashKey = (hash: Digest): string => `hash/${hash}`;
export const headKey = 'head';

/** The list of the blocks whose creators are not listed one by one. */
export const unlisted = 'unlisted';

/** The prefix of the keys that list the blocks of a creator. */
export const listOf = (name: CreatorName): string =>
  'mspId' in name
    ? `msp/${Buffer.from(name.mspId).toString('hex')}`
    : `creator/${name.fingerprint}`;

/** The value of a block that no file had intact when the database was rebuilt. */
type LostBlockValue = Pick<StoredBlockValue, 'number' | 'timeMs' | 'lists'> & {
  readonly place?: undefined;
};

export type StoredBlockValue = Omit<BlockRecord, 'header' | 'metadata'> & {
  readonly previousHash: string;
  readonly dataHash: string;
  /** The first metadata slot and the others, in base64. */
  readonly certificate: string;
  readonly otherMetadata: readonly string[];
  readonly place: EntryPlace;
  /** The lists of creators in which the block stands. */
  readonly lists: readonly string[];
};

export type BlockValue = LostBlockValue | StoredBlockValue;

/** What the database covers. Every write changes it. */
export type Head = {
  readonly height: BlockNumber;
  /** Header hash and ledger time of the newest block. */
  readonly hash: string;
  readonly timeMs: number;
  /** The records below this block were deleted, except those of kept blocks. */
  readonly oldest: BlockNumber;
  /** The newest entry in a segment that has a record. */
  readonly newestEntry?: (EntryPlace & { readonly number: BlockNumber }) | undefined;
  /** Size of the file of copies. */
  readonly copiesBytes: number;
  /** Number of writes to the database. */
  readonly writes: number;
};

/** The database has lost or changed data, and must be rebuilt. */
export class DamagedDatabaseError extends Error {}

/** A change without a value deletes the key. */
export type Change = { readonly key: string; readonly value?: string };

const crcMember = ',"crc":';

export function put(key: string, value: object): Change {
  const text = JSON.stringify(value).slice(0, -1);
  return { key, value: `${text}${crcMember}${crc32(key + text)}}` };
}

/** Throws a `DamagedDatabaseError` unless `put` wrote this value for this key. */
export function parseValue<T>(key: string, value: string): T {
  const end = value.lastIndexOf(crcMember);
  if (value.slice(end) !== `${crcMember}${crc32(key + value.slice(0, end))}}`)
    throw new DamagedDatabaseError(`the value of ${JSON.stringify(key)} has a wrong checksum`);
  return JSON.parse(value);
}

export const encodeText = (bytes: Uint8Array, encoding: 'hex' | 'base64'): string =>
  bytes.length === 0
    ? ''
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(encoding);

/** A copy, because a small Buffer shares its memory with others. */
export const decodeText = (text: string, encoding: 'hex' | 'base64'): Uint8Array =>
  new Uint8Array(Buffer.from(text, encoding));

export function putBlockValue(
  { number, hash, header, metadata, timeMs, count, size }: BlockRecord,
  { file, offset, length }: EntryPlace,
  lists: readonly string[],
): Change {
  const [certificate = '', ...otherMetadata] = metadata.map((slot) => encodeText(slot, 'base64'));
  const value: StoredBlockValue = {
    number,
    hash,
    previousHash: encodeText(header.previousHash, 'hex'),
    dataHash: encodeText(header.dataHash, 'hex'),
    certificate,
    otherMetadata,
    timeMs,
    count,
    size,
    place: { file, offset, length },
    lists,
  };
  return put(blockKey(number), value);
}

export function toBlockRecord(value: StoredBlockValue): BlockRecord {
  const { number, hash, timeMs, count, size } = value;
  const previousHash = decodeText(value.previousHash, 'hex');
  const header = { number, previousHash, dataHash: decodeText(value.dataHash, 'hex') };
  const slots = [value.certificate, ...value.otherMetadata];
  const metadata = slots.map((slot) => decodeText(slot, 'base64'));
  return { number, hash, header, metadata, timeMs, count, size };
}
