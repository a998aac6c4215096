/** The file in which `verbatim submit --position` keeps how far it has come in a log file. */
import { existsSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { writeDurably } from '../machine/durable-files.ts';
import type { Mark, Place } from './followed-marks.ts';
import { type Extent, inodeAt } from './log-file.ts';
import { readPositionText } from './position-file.ts';
import { timeAfterRotations } from './rotated-files.ts';

/** What is known of each file of the log that the command has read from. */
export type ReadFile = Place & {
  /** The number of rotations before it. With the key and the number of a line, it gives the ID of the transaction. */
  readonly fileIndex: number;
  readonly inode: string;
  readonly marks: readonly Mark[];
};

/** A file that the command has left. `inode` is empty once it has left the folder. */
export type EarlierFile = ReadFile & {
  /** The lines that were submitted. After a restore, `offset` lies before their end. */
  readonly extent: Extent;
  /** False for a copy and for a compressed file. */
  readonly mayGrow: boolean;
  /** With the inode, it identifies the file, because a new file may get the inode of a deleted one. */
  readonly bornMs?: number | undefined;
  /** Those of the file in the folder when it was last read to its end. */
  readonly size: number;
  readonly modifiedMs: number;
};

export type FollowedPosition = ReadFile & {
  /** The whole lines that may have been submitted. It is stored before they are. Undefined before the first line. */
  readonly extent: Extent | undefined;
  /** The hash of the beginning of its first line. */
  readonly firstLine: string;
  /** Files that were last changed before this time have nothing new. */
  readonly modifiedMs: number;
  /** True once the file was truncated after a copy. Its writer then goes on where the copy ends. */
  readonly isCopied: boolean;
  /** The oldest comes first. */
  readonly earlier: readonly EarlierFile[];
  /** The newest block with lines of files that are not in `earlier`. */
  readonly forgottenBlock?: string | undefined;
};

/** The number of lines of a file that was left in format 22, until they are counted. */
export const uncounted = -1;

/** The position before the next file that was changed at this time or later. */
export function positionBefore(fileIndex: number, modifiedMs: number) {
  const noFile = { extent: undefined, firstLine: '', inode: '', isCopied: false, carried: '' };
  return { fileIndex, modifiedMs, offset: 0, line: 0, marks: [], ...noFile };
}

/** The position before the first line of the log that is at this path now. Files that were rotated earlier stay unread. */
export const firstPosition = (path: string): FollowedPosition => ({
  ...positionBefore(0, Math.max(Date.now(), timeAfterRotations(path))),
  inode: inodeAt(path) ?? '',
  earlier: [],
});

/** A position holds only for one name of the input, because each name gives other IDs. */
type Stored = FollowedPosition & { readonly version: 1; readonly key: string };

/** In place of `marks` and `earlier`, format 22 has the last block and the previous file. */
type Format22 = {
  readonly block?: string;
  readonly left?: { readonly inode: string; readonly content: Extent };
};

/** Undefined if the file does not exist yet. */
export function readPosition(path: string, key: string): FollowedPosition | undefined {
  if (!existsSync(path)) return undefined;
  const text = readPositionText(path);
  const stored = attempt(() => {
    const parsed = withMarks(JSON.parse(text));
    return isValid(parsed) ? parsed : undefined;
  });
  if (stored === undefined)
    throw new Failure('configuration', `${path} does not hold a position of \`verbatim submit\`.`);
  if (stored.key === key) return stored;
  throw new Failure(
    'configuration',
    `${path} holds the position of the key ${JSON.stringify(stored.key)}. Give each key a file of its own.`,
  );
}

function withMarks({ block, left, ...stored }: Stored & Format22): Stored {
  if (stored.marks !== undefined && block === undefined && left === undefined) return stored;
  const { fileIndex, extent, offset, line, carried } = stored;
  const marksOf = ({ start }: Extent, place: Place): Mark[] => [
    { offset: start, line: 0, carried: place.carried },
    { ...place, block },
  ];
  const end = { offset: left?.content.end ?? 0, line: uncounted, carried: '' };
  const previous = left && {
    ...end,
    // A file without an extent was given up, and has taken a number.
    fileIndex: fileIndex - (extent === undefined ? 2 : 1),
    inode: left.inode,
    extent: left.content,
    marks: marksOf(left.content, end),
    mayGrow: true,
    size: 0,
    modifiedMs: 0,
  };
  return {
    ...stored,
    marks: extent === undefined ? [] : marksOf(extent, { offset, line, carried }),
    earlier: previous === undefined ? [] : [previous],
    forgottenBlock: fileIndex > (previous === undefined ? 0 : 1) ? block : undefined,
  };
}

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
const isText = (value: string): boolean => typeof value === 'string';

const isMark = ({ offset, line, carried, block = '' }: Mark): boolean =>
  isCount(offset) && (line === uncounted || isCount(line)) && [carried, block].every(isText);

function isFile(file: FollowedPosition | EarlierFile): boolean {
  const { start, end, head, tail } = file.extent ?? { start: 0, end: 0, head: '', tail: '' };
  return (
    [file, ...file.marks].every(isMark) &&
    [start, end, file.fileIndex].every(isCount) &&
    [head, tail, file.inode].every(isText) &&
    Number.isFinite(file.modifiedMs) &&
    start <= file.offset &&
    file.offset <= end
  );
}

/** It may throw instead of returning false. */
const isValid = (stored: Stored): boolean =>
  stored.version === 1 &&
  isCount(stored.line) &&
  [stored.key, stored.firstLine, stored.forgottenBlock ?? ''].every(isText) &&
  [stored, ...stored.earlier].every(isFile) &&
  stored.earlier.every(({ extent }) => extent !== undefined);

export const writePosition = (path: string, key: string, position: FollowedPosition) =>
  writeDurably(path, `${JSON.stringify({ version: 1, key, ...position })}\n`);
