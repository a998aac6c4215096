/** Reads entries from the places that their records name. Neighbours in a file share one read. */
import { readEnvelopeIds } from '../bulk/block-data-reader.ts';
import type { Crypto } from '../crypto-interface.ts';
import type { BlockFiles } from './block-files.ts';
import { integrityError } from './block-integrity.ts';
import { markerOf } from './file-names.ts';
import { decodeText, encodeText, type StoredBlockValue } from './record-keys.ts';
import {
  type Entry,
  encodeSummary,
  headerHashOf,
  parseEntry,
  shortIdsOf,
} from './segment-entry.ts';

/** Undefined stands for a block without a record. */
type Values = readonly (StoredBlockValue | undefined)[];

/** Blocks of this average size are read one by one, which saves a copy. */
const largeEntryBytes = 32 << 10;
/** Reading a smaller entry with its neighbours takes less time than a read for its summary alone. */
const smallEntryBytes = 8 << 10;

/** The first values whose entries follow each other in one file, and have at most `bytesMax` bytes. */
function firstNeighbours(values: Values, bytesMax: number) {
  const neighbours: StoredBlockValue[] = [];
  const start = values[0]?.place;
  let bytes = 0;
  for (const value of values) {
    if (start === undefined || value?.place.file !== start.file) break;
    if (value.place.offset !== start.offset + bytes || bytes + value.place.length > bytesMax) break;
    neighbours.push(value);
    bytes += value.place.length;
  }
  return { neighbours, bytes };
}

/** Undefined unless `bytes` begins with the entry that this record describes. */
function parse({ number, hash, place }: StoredBlockValue, bytes: Uint8Array | undefined) {
  const entry = bytes && parseEntry(markerOf(place.file), number, bytes);
  return entry && encodeText(headerHashOf(entry), 'hex') === hash ? entry : undefined;
}

/** See `StoredChain.entriesInto`. */
export async function readEntriesInto(
  files: BlockFiles,
  values: Values,
  buffer: Uint8Array,
  isUncached = true,
): Promise<(Entry | undefined)[]> {
  const { neighbours, bytes } = firstNeighbours(values, buffer.length);
  const start = neighbours[0]?.place;
  if (start === undefined || !(await files.read(start, buffer.subarray(0, bytes), isUncached)))
    return [];
  return neighbours.map((value) =>
    parse(value, buffer.subarray(value.place.offset - start.offset)),
  );
}

/** Reads all entries at once if they are neighbours below an average size; undefined otherwise. */
async function readTogether(files: BlockFiles, values: Values, averageBytesMax: number) {
  const { neighbours, bytes } = firstNeighbours(values, values.length * averageBytesMax);
  if (values.length < 2 || neighbours.length < values.length) return undefined;
  const entries = await readEntriesInto(files, values, new Uint8Array(bytes), false);
  return entries.length > 0 ? entries : undefined;
}

export async function readEntries(
  files: BlockFiles,
  values: Values,
): Promise<(Entry | undefined)[]> {
  const together = await readTogether(files, values, largeEntryBytes);
  // Copies, because the caller may keep one of many blocks.
  if (together) return together.map((entry) => entry && { ...entry, bytes: entry.bytes.slice() });
  const readOne = async (value: StoredBlockValue) =>
    parse(value, await files.read(value.place, new Uint8Array(value.place.length)));
  return Promise.all(values.map((value) => value && readOne(value)));
}

/** See `StoredChain.shortIds`. Where a summary is damaged, the IDs are computed from the block. */
export async function readShortIds(
  { files, crypto }: { readonly files: BlockFiles; readonly crypto: Crypto },
  values: Values,
): Promise<(Uint8Array | undefined)[]> {
  const together = await readTogether(files, values, smallEntryBytes);
  const readOne = async (value: StoredBlockValue, found: Entry | undefined) => {
    const { number, size, place } = value;
    const blockStart = place.length - size;
    const entry = found ?? parse(value, await files.read(place, new Uint8Array(blockStart)));
    if (entry !== undefined) return shortIdsOf(entry.summary);
    const blockPlace = { file: place.file, offset: place.offset + blockStart };
    const block = await files.read(blockPlace, new Uint8Array(size));
    const hash = decodeText(value.hash, 'hex');
    if (block === undefined || integrityError(crypto, block, number, hash)) return undefined;
    return shortIdsOf(encodeSummary(number, hash, block, readEnvelopeIds(crypto, block)));
  };
  return Promise.all(values.map((value, i) => value && readOne(value, together?.[i])));
}
