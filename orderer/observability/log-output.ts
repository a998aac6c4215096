/**
 * Writes the log to standard output or standard error. If that is a file, it can be opened again
 * under its name after logrotate has renamed it.
 */
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readlinkSync,
  realpathSync,
  renameSync,
  writeSync,
} from 'node:fs';
import { attempt } from '../../base/attempt.ts';

export class LogOutput {
  readonly #firstFd: number;
  #fd: number;
  readonly #file: string | undefined;
  /** True if errors go to the same file. */
  readonly #hasErrors: boolean;
  #bytesMax: number | undefined;

  constructor(fd: number = process.stdout.fd) {
    // Access to the stream makes a pipe non-blocking.
    this.#fd = this.#firstFd = fd;
    this.#file = findFile(this.#fd);
    this.#hasErrors = this.#file !== undefined && findFile(process.stderr.fd) === this.#file;
  }

  /** Drops the line if the disk is full, or the reader of the pipe is slow or gone. */
  write(line: string): void {
    attempt(() => {
      if (this.#bytesMax !== undefined && fstatSync(this.#fd).size >= this.#bytesMax)
        this.#rotate();
    });
    attempt(() => writeSync(this.#fd, line));
  }

  /** If the log is this file, it is renamed to `<file>.old` whenever it has this size. */
  limitFile(file: string, bytesMax: number): void {
    if (this.#file !== undefined && attempt(() => realpathSync(file)) === this.#file)
      this.#bytesMax = bytesMax;
  }

  #rotate(): void {
    // It has no name if the last attempt could not create the new file.
    attempt(() => renameSync(`${this.#file}`, `${this.#file}.old`));
    this.reopen();
    this.freeDeletedFile();
  }

  writeError(text: string): void {
    if (this.#hasErrors) this.write(text);
    else process.stderr.write(text);
  }

  /** False if the log is not a file. Throws if the file cannot be opened. */
  reopen(): boolean {
    if (this.#file === undefined) return false;
    const previous = this.#fd;
    this.#fd = openSync(this.#file, 'a', 0o600);
    // Standard output stays open: another thread could take over its number.
    if (previous !== this.#firstFd) closeSync(previous);
    return true;
  }

  /**
   * Frees the disk space of the first log file when it was rotated and deleted. Standard output keeps
   * it open. To be called from time to time.
   */
  freeDeletedFile(): void {
    if (this.#fd === this.#firstFd) return;
    const { nlink, size } = fstatSync(this.#firstFd);
    if (nlink === 0 && size > 0) ftruncateSync(this.#firstFd);
  }
}

function findFile(fd: number): string | undefined {
  // It fails if the descriptor is closed, or /proc is not available.
  return attempt(() => (fstatSync(fd).isFile() ? readlinkSync(`/proc/self/fd/${fd}`) : undefined));
}

/** The messages of an error and its causes, without repetitions. */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause === undefined ? '' : describeError(error.cause);
  return error.message.endsWith(cause) ? error.message : `${error.message}: ${cause}`;
}
