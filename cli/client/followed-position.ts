/** The file in which `verbatim submit --position` keeps how far it has come in a log file. */
import { existsSync, readFileSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { writeDurably } from '../machine/durable-files.ts';
import type { Extent } from './log-file.ts';
import { timeAfterRotations } from './rotated-files.ts';

export type FollowedPosition = {
  /** The number of rotations so far. With the key and the number of a line, it gives the ID of the transaction. */
  readonly fileIndex: number;
  /** The lines before this offset are certified, and `line` is their number. */
  readonly offset: number;
  readonly line: number;
  /** The whole lines that may have been submitted. It is stored before they are. Undefined before the first line. */
  readonly extent: Extent | undefined;
  /** The hash of the beginning of its first line. */
  readonly firstLine: string;
  readonly inode: string;
  /** Files that were last changed before this time have nothing new. */
  readonly modifiedMs: number;
  /** True once the file was truncated after a copy. Its writer then goes on where the copy ends. */
  readonly isCopied: boolean;
  /** In base64, the beginning of the first line, which is the end of the previous file. */
  readonly carried: string;
  /** The previous file, as it was when the command left it. A writer may still have it open. */
  readonly left?: { readonly inode: string; readonly content: Extent } | undefined;
  /** The number and the hash of the block with the last certified line. */
  readonly block?: string | undefined;
};

/** The position before the next file that was changed at this time or later. */
export function positionBefore(fileIndex: number, modifiedMs: number): FollowedPosition {
  const noFile = { extent: undefined, firstLine: '', inode: '', isCopied: false, carried: '' };
  return { fileIndex, modifiedMs, offset: 0, line: 0, ...noFile };
}

/** The position before the first line of the log that is at this path now. Files that were rotated earlier stay unread. */
export const firstPosition = (path: string): FollowedPosition =>
  positionBefore(0, Math.max(Date.now(), timeAfterRotations(path)));

/** A position holds only for one name of the input, because each name gives other IDs. */
type Stored = FollowedPosition & { readonly version: 1; readonly key: string };

const noExtent: Extent = { start: 0, end: 0, head: '', tail: '' };

/** Undefined if the file does not exist yet. */
export function readPosition(path: string, key: string): FollowedPosition | undefined {
  if (!existsSync(path)) return undefined;
  const text = readFileSync(path, 'utf8');
  const stored: Stored = Object(attempt(() => JSON.parse(text)));
  const { extent = noExtent, left = { inode: '', content: noExtent }, block = '' } = stored;
  const isValid =
    stored.version === 1 &&
    [extent, left?.content].every(isExtent) &&
    [stored.fileIndex, stored.offset, stored.line].every(isCount) &&
    [stored.key, stored.inode, stored.firstLine, stored.carried, left.inode, block].every(isText) &&
    Number.isFinite(stored.modifiedMs) &&
    extent.start <= stored.offset &&
    stored.offset <= extent.end;
  if (!isValid)
    throw new Failure('configuration', `${path} does not hold a position of \`verbatim submit\`.`);
  if (stored.key === key) return stored;
  throw new Failure(
    'configuration',
    `${path} holds the position of the key ${JSON.stringify(stored.key)}. Give each key a file of its own.`,
  );
}

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
const isText = (value: string): boolean => typeof value === 'string';

function isExtent(value: Extent): boolean {
  const { start, end, head, tail }: Extent = Object(value);
  return [start, end].every(isCount) && [head, tail].every(isText);
}

export const writePosition = (path: string, key: string, position: FollowedPosition) =>
  writeDurably(path, `${JSON.stringify({ version: 1, key, ...position })}\n`);
