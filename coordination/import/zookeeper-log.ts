/**
 * Finds the records in a transaction log of ZooKeeper. The file is extended with zeros in advance.
 *
 *     "ZKLG" · version int · dbid long · records · zeros
 *     record: Adler-32 of the content long · length int · content · "B"
 */
import { adler32 } from './checksums.ts';

/** A log may be larger than a Buffer. `read` returns fewer bytes only at its end. */
export type LogFile = {
  readonly length: number;
  read(at: number, count: number): Buffer;
};

/** `at`: the offset in the file. */
type LogItem = { readonly at: number } & (
  | { readonly kind: 'record'; readonly content: Buffer }
  /** The server stopped while it wrote its last record, which it has therefore not acknowledged. */
  | { readonly kind: 'torn' }
  /** Bytes that are no record, and are not explained by a crash. */
  | { readonly kind: 'damage' }
);

const logMagic = 0x5a4b4c47;
const logHeaderBytes = 16;
/** The checksum and the length. */
const recordHeaderBytes = 12;
const recordEnd = 0x42;
/** Session, the client's number of the request, zxid, time and type. */
const contentBytesMin = 32;
/** Far above the largest request that the service takes. */
const contentBytesMax = 2 ** 28;
const windowBytes = 2 ** 20;
const zeros = Buffer.alloc(4_096);
/** What the search after damage is charged for one read outside of the window. */
const probeBytes = 64;

/** The search goes on after damage, which would otherwise hide all later writes. */
export function* readLog(file: LogFile): Generator<LogItem> {
  const scanner = new Scanner(file);
  const header = file.read(0, logHeaderBytes);
  if (header.length === logHeaderBytes && ![logMagic, 0].includes(header.readUInt32BE(0)))
    yield { kind: 'damage', at: 0 };
  for (let at = logHeaderBytes; ;) {
    const content = scanner.recordAt(at);
    if (typeof content === 'object') {
      yield { kind: 'record', at, content };
      at += recordHeaderBytes + content.length + 1;
      continue;
    }
    if (scanner.skipZeros(at) >= file.length) return;
    const next = scanner.findRecord(at + 1);
    const isTorn = next === 'none' && content === 'incomplete';
    yield { kind: isTorn ? 'torn' : 'damage', at };
    if (typeof next !== 'number') return;
    at = next;
  }
}

class Scanner {
  readonly #file: LogFile;
  #window: Buffer = Buffer.alloc(0);
  #windowAt = 0;
  /**
   * Bytes that may still be read for candidates that turn out to be no records. Each can be as long as
   * the file, so that the work would be quadratic without this bound.
   */
  #budget: number;

  constructor(file: LogFile) {
    this.#file = file;
    this.#budget = 2 * file.length;
  }

  /** Fewer bytes at the end of the file. The window only moves forward. */
  #read(at: number, count: number, movesWindow: boolean): Buffer {
    const start = at - this.#windowAt;
    const windowEnd = this.#windowAt + this.#window.length;
    if (start >= 0 && (at + count <= windowEnd || windowEnd >= this.#file.length))
      return this.#window.subarray(start, start + count);
    if (!movesWindow) return this.#file.read(at, count);
    this.#window = this.#file.read(at, windowBytes);
    this.#windowAt = at;
    return this.#window.subarray(0, count);
  }

  /** The content of the record at this offset, or why there is none. */
  recordAt(at: number): Buffer | 'incomplete' | 'corrupt' {
    const header = this.#read(at, recordHeaderBytes, true);
    if (header.length < recordHeaderBytes) return 'incomplete';
    const [start, length] = [at + recordHeaderBytes, header.readUInt32BE(8)];
    if (header.readUInt32BE(0) !== 0 || length > contentBytesMax) return 'corrupt';
    if (length < contentBytesMin || start + length >= this.#file.length) return 'incomplete';
    const [end] = this.#read(start + length, 1, false);
    if (end !== recordEnd) {
      this.#budget -= probeBytes;
      return end === 0 ? 'incomplete' : 'corrupt';
    }
    const content = this.#read(start, length, false);
    if (adler32(content) === header.readUInt32BE(4)) return content;
    this.#budget -= length;
    return 'corrupt';
  }

  /** The offset of the next byte that is not zero, or the length of the file. */
  skipZeros(from: number): number {
    for (let at = from; ;) {
      const bytes = this.#read(at, zeros.length, true);
      if (bytes.length === 0) return this.#file.length;
      if (!bytes.equals(zeros)) {
        const index = bytes.findIndex((byte) => byte !== 0);
        if (index >= 0) return at + index;
      }
      at += bytes.length;
    }
  }

  /** The offset of the next intact record. `unknown` if the search has used up its budget. */
  findRecord(from: number): number | 'none' | 'unknown' {
    for (let at = from; at < this.#file.length; at++) {
      if (this.#budget < 0) return 'unknown';
      // A header has a byte that is not zero.
      at = Math.max(at, this.skipZeros(at) - recordHeaderBytes + 1);
      if (typeof this.recordAt(at) === 'object') return at;
    }
    return 'none';
  }
}
