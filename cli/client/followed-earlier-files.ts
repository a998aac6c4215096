/**
 * Reads on in the files of a log that the command has left. One worker of a program may still write to such a file
 * while another has begun the next, and a restore may abandon its lines.
 */
import { Failure } from '../../base/failure.ts';
import { passLines, type Submit } from './followed-lines.ts';
import { newestOf, thinMarks } from './followed-marks.ts';
import { type EarlierFile, type FollowedPosition, uncounted } from './followed-position.ts';
import { inodeAt, LogFile } from './log-file.ts';
import { listRotated, openRotated, type RotatedFile, stateOf } from './rotated-files.ts';

/** More than a week of hourly files. Each takes about 700 bytes of the position. */
export const earlierFilesMax = 200;
/** Those of each file but the newest. */
const olderMarksMax = 4;

type EarlierFilesPort = {
  position(): FollowedPosition;
  update(changes: Partial<FollowedPosition>): Promise<void>;
  onLoss(message: string): void;
};

const isEntryOf = ({ inode, bornMs }: EarlierFile, entry: RotatedFile): boolean =>
  entry.inode === inode && entry.bornMs === (bornMs ?? entry.bornMs);

const isUnchanged = ({ size, modifiedMs }: EarlierFile, entry: RotatedFile): boolean =>
  entry.size === size && entry.modifiedMs === modifiedMs;

const isBehind = ({ offset, extent }: EarlierFile): boolean => offset < extent.end;

/** What is stored of a file in the folder. */
export function identityOf(entry: RotatedFile | undefined) {
  const { inode = '', bornMs, size = 0, modifiedMs = 0 } = entry ?? {};
  return { inode, bornMs, size, modifiedMs };
}

export class EarlierFiles {
  readonly #path: string;
  readonly #port: EarlierFilesPort;
  /** The newest file stays open, because it may be moved or deleted while a writer still has it. */
  #held: { readonly fileIndex: number; readonly file: LogFile; readSize: number } | undefined;

  constructor(path: string, port: EarlierFilesPort) {
    this.#path = path;
    this.#port = port;
  }

  /** True if this file was left. A copy may be overwritten by the next one. */
  has(entry: RotatedFile): boolean {
    return this.#port
      .position()
      .earlier.some((each) => isEntryOf(each, entry) && (each.mayGrow || isUnchanged(each, entry)));
  }

  /** Takes over a file that the command leaves, and returns what that changes in the position. */
  async add(left: EarlierFile, file: LogFile | undefined): Promise<Partial<FollowedPosition>> {
    await this.close();
    if (file !== undefined && left.mayGrow)
      this.#held = { fileIndex: left.fileIndex, file, readSize: 0 };
    else await file?.close();
    const { earlier, forgottenBlock } = this.#port.position();
    const kept = earlier.filter(({ inode }) => inode !== '').slice(1 - earlierFilesMax);
    const forgotten = earlier.filter((each) => !kept.includes(each));
    const older = kept.map((each) => ({ ...each, marks: thinMarks(each.marks, olderMarksMax) }));
    const blocks = forgotten.flatMap(({ marks }) => marks.map(({ block }) => block));
    return { earlier: [...older, left], forgottenBlock: newestOf([forgottenBlock, ...blocks]) };
  }

  /** Submits the lines that these files have after their places, from the oldest file on. */
  async catchUp(submit: Submit): Promise<void> {
    const { earlier } = this.#port.position();
    if (earlier.length === 0) return;
    const newest = earlier.at(-1)!;
    const list = (inode = '') => listRotated(this.#path, inode);
    const named = list();
    // A search for a file of any name looks at the whole folder.
    const inode = named.some((entry) => isEntryOf(newest, entry)) ? '' : newest.inode;
    const rotated = inode === '' ? named : list(inode);
    await this.#hold(newest, rotated);
    for (const { fileIndex } of earlier) {
      const held = this.#held?.fileIndex === fileIndex ? this.#held : undefined;
      const size = await held?.file.size();
      if (held && size !== undefined && (size !== held.readSize || isBehind(this.#at(fileIndex)))) {
        const isIntact = await held.file.has(this.#at(fileIndex).extent);
        if (isIntact) await this.#read(fileIndex, held.file, submit);
        held.readSize = size;
      }
      const left = this.#at(fileIndex);
      const known = rotated.find((entry) => isEntryOf(left, entry));
      if (!isBehind(left) && (known ? isUnchanged(left, known) : left.inode === '')) continue;
      const found =
        (known && (await openIfSame(left, known))) ?? (await this.#search(left, rotated));
      // A rotation may have renamed the file during the search.
      if (found === undefined && stateOf(rotated) !== stateOf(list(inode))) return;
      if (found === undefined) await this.#giveUp(left);
      else await this.#readFound(left, found, submit);
    }
  }

  async close(): Promise<void> {
    await this.#held?.file.close();
    this.#held = undefined;
  }

  async #hold(newest: EarlierFile, rotated: readonly RotatedFile[]): Promise<void> {
    const entry = rotated.find((each) => isEntryOf(newest, each));
    if (this.#held !== undefined || !newest.mayGrow || entry?.isCompressed !== false) return;
    const file = (await openIfSame(newest, entry))?.file;
    this.#held = file && { fileIndex: newest.fileIndex, file, readSize: 0 };
  }

  async #readFound(left: EarlierFile, { entry, file }: Found, submit: Submit): Promise<void> {
    try {
      await this.#read(left.fileIndex, file, submit, entry?.modifiedMs);
    } finally {
      await file.close();
    }
    const mayGrow = left.mayGrow && !entry?.isCompressed;
    await this.#update(left.fileIndex, { ...identityOf(entry), mayGrow });
  }

  /** It stops at the size that the file has now, so that a busy writer does not hold up the current file. */
  async #read(fileIndex: number, file: LogFile, submit: Submit, listedMs = 0): Promise<void> {
    const size = await file.size();
    if (this.#at(fileIndex).line === uncounted) await this.#count(this.#at(fileIndex), file);
    for (let left = this.#at(fileIndex); left.offset < size; left = this.#at(fileIndex)) {
      const read = await file.readLines(left.offset, 'many');
      if (read.end === left.offset) return;
      const end = Math.max(left.extent.end, read.end);
      const extent = await file.readExtent(left.extent.start, end);
      const modifiedMs = Math.max(left.modifiedMs, listedMs, await file.modifiedMs());
      await this.#update(fileIndex, { extent, modifiedMs });
      await this.#update(fileIndex, await passLines(left, read, submit));
    }
  }

  async #count({ fileIndex, extent, marks }: EarlierFile, file: LogFile): Promise<void> {
    const end = await file.countLines(extent.start, extent.end);
    await this.#update(fileIndex, {
      ...end,
      extent: await file.readExtent(extent.start, end.offset),
      marks: marks.map((mark) => (mark.line === uncounted ? { ...mark, ...end } : mark)),
    });
  }

  /**
   * Finds a file by its lines after it was compressed or copied. Later files may begin with the same lines, such as
   * a heading, and to read on in one of these would double it.
   */
  async #search(left: EarlierFile, rotated: readonly RotatedFile[]): Promise<Found | undefined> {
    const { inode } = this.#port.position();
    const longer: RotatedFile[] = [];
    // Some programs keep only the seconds of the time when they compress.
    const sinceMs = left.modifiedMs - (left.modifiedMs % 1000);
    for (const entry of rotated) {
      const isOther = this.has(entry) || (entry.inode === inode && !entry.isCompressed);
      const file = isOther || entry.modifiedMs < sinceMs ? undefined : await openWith(left, entry);
      if (file === undefined) continue;
      if (!(await hasLineAfter(left, file)))
        return { file, entry: entry.modifiedMs <= left.modifiedMs ? entry : undefined };
      await file.close();
      longer.push(entry);
    }
    const [entry] = longer;
    if (entry === undefined || !left.mayGrow) return undefined;
    const current = await LogFile.open(this.#path);
    const isCommon = await current?.has(left.extent).finally(() => current.close());
    if (!isCommon && longer.length === 1) return openIfSame(left, entry);
    this.#port.onLoss(
      `Lines of ${this.#path} may not be submitted: ${entry.path} may be an earlier file with late lines, or a later one that begins like it.`,
    );
    return undefined;
  }

  async #giveUp(left: EarlierFile): Promise<void> {
    if (isBehind(left))
      this.#port.onLoss(
        `A restore has abandoned lines of a file of ${this.#path} that is gone. They are not submitted again: from line ${left.line + 1} on, with --index ${left.fileIndex}.`,
      );
    await this.#update(left.fileIndex, { inode: '', offset: left.extent.end });
  }

  #at(fileIndex: number): EarlierFile {
    return this.#port.position().earlier.find((each) => each.fileIndex === fileIndex)!;
  }

  #update(fileIndex: number, changes: Partial<EarlierFile>): Promise<void> {
    const earlier = this.#port
      .position()
      .earlier.map((each) => (each.fileIndex === fileIndex ? { ...each, ...changes } : each));
    return this.#port.update({ earlier });
  }
}

/** `entry` is undefined if the file has the same lines, but may be another one. */
type Found = { readonly entry: RotatedFile | undefined; readonly file: LogFile };

const hasLineAfter = async ({ extent }: EarlierFile, file: LogFile): Promise<boolean> =>
  (await file.readLines(extent.end, 'first')).whole.length > 0;

/** Undefined unless the file has the lines that were read. A damaged archive must not stop the current file. */
async function openWith({ extent }: EarlierFile, entry: RotatedFile): Promise<LogFile | undefined> {
  const file = await openRotated(entry).catch((error) => {
    if (!(error instanceof Failure)) throw error;
  });
  if (file && (await file.has(extent))) return file;
  await file?.close();
  return undefined;
}

async function openIfSame(left: EarlierFile, entry: RotatedFile): Promise<Found | undefined> {
  const file = await openWith(left, entry);
  // The name may belong to the next file by now.
  const isSame = file && entry.inode === (file.inode || inodeAt(entry.path));
  if (isSame && (left.mayGrow || !(await hasLineAfter(left, file)))) return { entry, file };
  await file?.close();
  return undefined;
}
