/** The file in which `verbatim tail --position` keeps the last block that it has printed. */
import { existsSync } from 'node:fs';
import { formatPosition, type KnownBlock, parsePosition } from '../../api/formats/positions.ts';
import { Failure } from '../../base/failure.ts';
import { FileError, readStoredFile } from '../../orderer/files/stored-file.ts';
import { writeDurably } from '../machine/durable-files.ts';

/** Of either command. A file that is empty or too large gives no text, and so no position. */
export function readPositionText(path: string): string {
  try {
    return readStoredFile(path).toString();
  } catch (error) {
    if (error instanceof FileError && error.code === undefined) return '';
    throw error;
  }
}

export class PositionFile {
  readonly #path: string;
  /** The newest position, until its write begins. */
  #unwritten: string | undefined;
  /** Settles when the last write that was queued has ended. */
  #written = Promise.resolve();
  #failure: unknown;

  constructor(path: string) {
    this.#path = path;
  }

  /** Undefined if the file does not exist yet. */
  read(): KnownBlock | undefined {
    if (!existsSync(this.#path)) return undefined;
    const cursor = parsePosition(readPositionText(this.#path).trim());
    if (cursor?.known !== undefined && cursor.index === 0) return cursor.known;
    throw new Failure(
      'configuration',
      `${this.#path} does not hold a position, which is the number of a block, @, and its hash.`,
    );
  }

  /**
   * Writes in the background, because blocks can come faster than a disk syncs. Of the positions that come
   * during a write, only the newest is written. Throws if an earlier write has failed.
   */
  store({ number, hash }: KnownBlock): void {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#unwritten === undefined) this.#written = this.#written.then(() => this.#write());
    this.#unwritten = formatPosition(number, hash);
  }

  /** Resolves when the newest position is on disk. */
  async flush(): Promise<void> {
    await this.#written;
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #write(): Promise<void> {
    const text = `${this.#unwritten}\n`;
    this.#unwritten = undefined;
    await writeDurably(this.#path, text).catch((error) => {
      this.#failure = error;
    });
  }
}
