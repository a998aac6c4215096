/**
 * The file `format` in the folder of an orderer or channel, with the number of the stored format
 * (`docs/compatibility.md`). Folders that were created before format 6 have none.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { FileError } from './stored-file.ts';
import { readTextFile } from './text-file.ts';

export const formatFileName = 'format';

/** The latest format that this version can read. */
export const newestFormat = 14;

/**
 * Undefined if the folder has no such file. Throws a FileError if a later version has written the
 * folder: this one could misread its votes, or damage what it does not know.
 */
export function readStoredFormat(folder: string): number | undefined {
  const file = join(folder, formatFileName);
  if (!existsSync(file)) return undefined;
  const remedy = 'copy it from another orderer';
  const text = readTextFile(file, remedy).trim();
  if (!/^\d{1,9}$/.test(text))
    throw new FileError(`${file} does not contain the number of a stored format: ${remedy}`);
  if (Number(text) <= newestFormat) return Number(text);
  throw new FileError(
    `${folder} has the stored format ${text}, and this version reads formats up to ${newestFormat}: start the later version that has written it`,
  );
}
