/** Gives the lines of a followed file their numbers, and moves its place past them when they are certified. */
import { addMark } from './followed-marks.ts';
import type { ReadFile } from './followed-position.ts';
import { isJson, splitLines } from './lines.ts';
import type { ReadLines } from './log-file.ts';

/** `bytes`: without the line feed. `number`: from 1 in each file. */
export type Line = { readonly bytes: Buffer; readonly number: number; readonly fileIndex: number };

/** Resolves when the lines are certified, to the newest block with any of them if that is known. */
export type Submit = (lines: readonly Line[]) => Promise<string | undefined>;

/**
 * Submits the whole lines that follow the place of a file, and returns what that changes.
 * `onUnfinished` is called if the carried bytes turn out to be no part of the first line.
 */
export async function passLines(
  { line, carried, marks, fileIndex }: ReadFile,
  { whole, end }: ReadLines,
  submit: Submit,
  onUnfinished: () => void = () => {},
): Promise<Omit<ReadFile, 'fileIndex' | 'inode'>> {
  const lines = splitLines(whole);
  const [first = whole] = lines;
  // A whole JSON object shows that the writer has begun a new line, and has left the old one unfinished.
  if (carried !== '' && first[0] === 0x7b && isJson(first)) onUnfinished();
  else lines[0] = Buffer.concat([Buffer.from(carried, 'base64'), first]);
  const block = await submit(
    lines.map((bytes, at) => ({ bytes, number: line + at + 1, fileIndex })),
  );
  const place = { offset: end, line: line + lines.length, carried: '' };
  return { ...place, marks: addMark(marks, place, block) };
}
