/**
 * Reads files that an orderer or a command cannot do without. An error names the file, the cause and
 * the remedy: Node's own errors of failed reads do not say which file it was.
 */
import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { isDamageError } from '../../base/io/disk.ts';

export class FileError extends Error {
  override readonly name = 'FileError';
  /** The code of the system error, such as `ENOENT`. Undefined for an empty file. */
  readonly code: string | undefined;

  constructor(message: string, code?: string) {
    super(message);
    this.code = code;
  }
}

/** Throws a FileError if the file cannot be read, or is empty. `remedy`: what replaces the file. */
export function readStoredFile(file: string, remedy = ''): Buffer {
  return readOrExplain(file, remedy, () => readFileSync(file));
}

/** As `readStoredFile`, for a file from another party. It may be a pipe without an end. */
export function readBoundedFile(file: string, bytesMax: number, remedy = ''): Buffer {
  const content = readOrExplain(file, remedy, () => readStart(file, bytesMax + 1));
  if (content.length <= bytesMax) return content;
  throw new FileError(`${file} is too large: it may have ${bytesMax} bytes`);
}

function readStart(file: string, bytesMax: number): Buffer {
  const descriptor = openSync(file, 'r');
  try {
    const [chunk, chunks] = [Buffer.allocUnsafe(1 << 16), [] as Buffer[]];
    for (let total = 0, length = 1; length > 0 && total < bytesMax; total += length) {
      length = readSync(descriptor, chunk);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
    }
    return Buffer.concat(chunks);
  } finally {
    closeSync(descriptor);
  }
}

function readOrExplain(file: string, remedy: string, read: () => Buffer): Buffer {
  let content: Buffer;
  try {
    content = read();
  } catch (error) {
    throw fileError(file, remedy, error as NodeJS.ErrnoException);
  }
  // A power failure can leave an empty file.
  if (content.length === 0) throw new FileError(withRemedy(`${file} is empty`, remedy));
  return content;
}

function fileError(file: string, remedy: string, error: NodeJS.ErrnoException): FileError {
  const { code = '' } = error;
  if (code === 'EACCES' || code === 'EPERM') {
    const owner = 'change its owner or its permissions, or those of its folder';
    return new FileError(`this user may not read ${file}: ${owner}`, code);
  }
  const problem = isDamageError(error)
    ? `cannot be read, because the disk fails (${code})`
    : (problems[code] ?? `cannot be read (${error.message})`);
  return new FileError(withRemedy(`${file} ${problem}`, remedy), code);
}

const problems: Readonly<Record<string, string>> = {
  ENOENT: 'is missing',
  ENOTDIR: 'is missing',
  EISDIR: 'is a folder, not a file',
};

const withRemedy = (problem: string, remedy: string): string =>
  remedy === '' ? problem : `${problem}: ${remedy}`;
