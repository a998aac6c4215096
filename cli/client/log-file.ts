/**
 * Reads a log file at any offset. Such a file is recognised by its content, because a rotation may rename, copy or
 * compress it, and a new file may get the inode of an old one.
 */
import { createReadStream, statSync } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { checkEncoding, dataBytesMax, lineFeed } from './lines.ts';

/** Identifies the bytes of a file from `start` up to `end`, by the hashes of their beginning and of their end. */
export type Extent = {
  readonly start: number;
  readonly end: number;
  readonly head: string;
  readonly tail: string;
};

export type ReadLines = {
  /** The whole lines from an offset on. Of a line that is too large to submit, it has only enough to show that. */
  readonly whole: Buffer;
  /** The offset after them. */
  readonly end: number;
  /** The bytes that were read after them. */
  readonly rest: Buffer;
};

/** The number of bytes that `head` and `tail` each cover. */
export const hashedBytes = 4096;
/** The size of one read, unless a line is longer. */
const readBytes = 1 << 18;

export const inodeAt = (path: string): string | undefined =>
  statSync(path, { bigint: true, throwIfNoEntry: false })?.ino.toString();

export class LogFile {
  /** Empty for a compressed file. */
  readonly inode: string;
  readonly #path: string;
  readonly #handle: FileHandle;

  constructor(path: string, handle: FileHandle, inode: string) {
    this.#path = path;
    this.#handle = handle;
    this.inode = inode;
  }

  /** Undefined if there is no such file. */
  static async open(path: string, { isCompressed = false } = {}): Promise<LogFile | undefined> {
    try {
      // Opening a pipe would wait for its writer.
      if (!statSync(path).isFile()) throw new Failure('usage', `${path} is not a regular file.`);
      if (isCompressed) return new LogFile(path, await inflate(path), '');
      const handle = await open(path);
      return new LogFile(path, handle, String((await handle.stat({ bigint: true })).ino));
    } catch (error) {
      if (errorCode(error) === 'ENOENT' && (error as { path?: string }).path === path)
        return undefined;
      if (!errorCode(error)?.startsWith('Z_')) throw error;
      throw new Failure('failed', `${path} cannot be inflated: ${(error as Error).message}.`);
    }
  }

  async readLines(offset: number, count: 'first' | 'many'): Promise<ReadLines> {
    for (let length = readBytes; ; length *= 2) {
      const bytes = await this.#read(offset, length);
      const end = 1 + (count === 'first' ? bytes.indexOf(lineFeed) : bytes.lastIndexOf(lineFeed));
      if (end > 0 || bytes.length < length)
        return { whole: bytes.subarray(0, end), end: offset + end, rest: bytes.subarray(end) };
      if (length > dataBytesMax + 1) return this.#passLongLine(offset, bytes);
    }
  }

  async #passLongLine(offset: number, beginning: Buffer): Promise<ReadLines> {
    const none = Buffer.alloc(0);
    for (let from = offset + beginning.length; ; from += readBytes) {
      const bytes = await this.#read(from, readBytes);
      const at = bytes.indexOf(lineFeed);
      if (at >= 0)
        return {
          whole: beginning.fill(lineFeed, beginning.length - 1),
          end: from + at + 1,
          rest: none,
        };
      if (bytes.length < readBytes) return { whole: none, end: offset, rest: beginning };
    }
  }

  /** Undefined until the file has a whole line. Throws a Failure if it is not text. */
  async readFirstLine(): Promise<Extent | undefined> {
    const start = await this.#findStart();
    checkEncoding(await this.#read(start, hashedBytes), this.#path);
    const { end } = await this.readLines(start, 'first');
    return end === start ? undefined : this.readExtent(start, end);
  }

  /** The number of the whole lines between two offsets, and where they end. */
  async countLines(start: number, end: number): Promise<{ offset: number; line: number }> {
    let [offset, line] = [start, 0];
    for (let from = start; from < end; from += readBytes) {
      const bytes = await this.#read(from, Math.min(readBytes, end - from));
      for (let at = bytes.indexOf(lineFeed); at >= 0; at = bytes.indexOf(lineFeed, at + 1))
        [offset, line] = [from + at + 1, line + 1];
    }
    return { offset, line };
  }

  async readBeginning(): Promise<Buffer> {
    return this.#read(await this.#findStart(), hashedBytes);
  }

  async readExtent(start: number, end: number): Promise<Extent> {
    const length = Math.min(hashedBytes, end - start);
    const hashAt = async (at: number) => toHex(nodeCrypto.sha256(await this.#read(at, length)));
    return { start, end, head: await hashAt(start), tail: await hashAt(end - length) };
  }

  /** True if the file has these bytes, and perhaps more. */
  async has({ start, end, head, tail }: Extent): Promise<boolean> {
    const own = await this.readExtent(start, end);
    return own.head === head && own.tail === tail;
  }

  isAt(path: string): boolean {
    return inodeAt(path) === this.inode;
  }

  async size(): Promise<number> {
    return (await this.#handle.stat()).size;
  }

  async isDeleted(): Promise<boolean> {
    return (await this.#handle.stat()).nlink === 0;
  }

  /** 0 for a compressed file, whose time may be that of its compression. */
  async modifiedMs(): Promise<number> {
    return this.inode === '' ? 0 : Number((await this.#handle.stat({ bigint: true })).mtimeMs);
  }

  /** When it was created. 0 for a compressed file, and on a file system that does not say. */
  async bornMs(): Promise<number> {
    return this.inode === '' ? 0 : Number((await this.#handle.stat({ bigint: true })).birthtimeMs);
  }

  close(): Promise<void> {
    return this.#handle.close();
  }

  /**
   * The offset after the zeros with which the file begins. A program that has not opened its log for appending goes on
   * at its old offset after a truncation, and so leaves zeros before its next line.
   */
  async #findStart(): Promise<number> {
    const zeros = Buffer.alloc(readBytes);
    for (let at = 0; ; at += readBytes) {
      const bytes = await this.#read(at, readBytes);
      if (bytes.equals(zeros)) continue;
      const found = bytes.findIndex((byte) => byte !== 0);
      return at + (found < 0 ? bytes.length : found);
    }
  }

  /** Returns fewer bytes at the end of the file. */
  async #read(from: number, length: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, (await this.#handle.read(buffer, 0, length, from)).bytesRead);
  }
}

/** The inflated file is deleted before it is written, so that it takes no room after the process has ended. */
async function inflate(path: string): Promise<FileHandle> {
  const folder = await mkdtemp(join(tmpdir(), 'verbatim-'));
  const handle = await open(join(folder, 'inflated'), 'w+').finally(() =>
    rm(folder, { recursive: true }),
  );
  try {
    await pipeline(createReadStream(path), createGunzip(), async (chunks) => {
      for await (const chunk of chunks) await handle.appendFile(chunk);
    });
    return handle;
  } catch (error) {
    await handle.close();
    throw error;
  }
}
