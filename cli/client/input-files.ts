/** Reads the files or the standard input that a command is given. */
import { createReadStream, fstatSync, statSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';

/** An error names the file. */
export async function* openInput(file: string | undefined): AsyncGenerator<Buffer> {
  try {
    yield* file === undefined ? process.stdin : createReadStream(file);
  } catch (error) {
    throw Object.assign(error as Error, { path: file ?? 'standard input' });
  }
}

/** 0 for a pipe or a device, and if reading will fail. */
export const sizeOfInput = (file: string | undefined): number =>
  attempt(() => (file === undefined ? fstatSync(0) : statSync(file)).size) ?? 0;

/**
 * Undefined as soon as the input shows that it is larger than the bound, which may depend on its first bytes.
 * Unlike `readBoundedFile`, it lets the process go on while a program in a pipe takes its time.
 */
export async function readWholeInput(
  file: string | undefined,
  bytesMaxOf: (beginning: Buffer) => number,
): Promise<Buffer | undefined> {
  const [chunks, size] = [[] as Buffer[], sizeOfInput(file)];
  let length = 0;
  for await (const chunk of openInput(file)) {
    chunks.push(chunk);
    length += chunk.length;
    if (Math.max(length, size) > bytesMaxOf(chunks[0]!)) return undefined;
  }
  return Buffer.concat(chunks);
}
