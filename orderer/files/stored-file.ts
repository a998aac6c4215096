/**
 * Reads files that an orderer or a command cannot do without. An error names the file, the cause and
 * the remedy: Node's own errors of failed reads do not say which file it was.
 */
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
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

/** Above a config block and an anchor. */
const storedFileBytesMax = 256 << 20;
/** A pipe that no program opens within this time counts as empty. */
const writerWaitMs = 2_000;

/** As `readBoundedFile`, for a file that may be as large as an anchor. */
export const readStoredFile = (file: string, remedy = ''): Buffer =>
  readBoundedFile(file, storedFileBytesMax, remedy);

/**
 * Throws a FileError if the file cannot be read, is empty, or is too large. It may be a pipe or a device without an end.
 * `remedy`: what replaces the file.
 */
export function readBoundedFile(file: string, bytesMax: number, remedy = ''): Buffer {
  let content: Buffer | undefined;
  try {
    content = readUpTo(file, bytesMax);
  } catch (error) {
    throw fileError(file, remedy, error as NodeJS.ErrnoException);
  }
  if (content === undefined)
    throw new FileError(`${file} is too large: it may have ${bytesMax} bytes`);
  // A power failure can leave an empty file.
  if (content.length === 0) throw new FileError(withRemedy(`${file} is empty`, remedy));
  return content;
}

/** Undefined if the file has more. */
function readUpTo(file: string, bytesMax: number): Buffer | undefined {
  // Otherwise opening a pipe would wait for a writer without end.
  const descriptor = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(descriptor);
    if (stats.isFile() && stats.size > bytesMax) return undefined;
    const deadlineMs = stats.isFIFO() ? performance.now() + writerWaitMs : 0;
    const [chunk, chunks] = [Buffer.allocUnsafe(1 << 16), [] as Buffer[]];
    for (let total = 0; total <= bytesMax;) {
      const length = readAvailable(descriptor, chunk);
      if (length === 0 && (total > 0 || performance.now() > deadlineMs))
        return Buffer.concat(chunks);
      if (length) chunks.push(Buffer.from(chunk.subarray(0, length)));
      else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
      total += length ?? 0;
    }
    return undefined;
  } finally {
    closeSync(descriptor);
  }
}

/** Undefined while the writer of a pipe has sent nothing more, as when it asks for a passphrase. */
function readAvailable(descriptor: number, chunk: Buffer): number | undefined {
  try {
    return readSync(descriptor, chunk);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return undefined;
    throw error;
  }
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
