/**
 * Reads the whole lines of a log file that grows and is rotated. The position is stored before lines are handed out, and
 * identifies their bytes. So after a crash the same lines get the same numbers again, wherever a rotation has moved them.
 */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { type FollowedPosition, positionBefore } from './followed-position.ts';
import { isJson, splitLines } from './lines.ts';
import { type Extent, hashedBytes, LogFile } from './log-file.ts';
import {
  findRotated,
  listRotated,
  openRotated,
  type RotatedFile,
  stateOf,
  timeAfterRotations,
} from './rotated-files.ts';

/** The time between two looks at a file that has not grown. A rotation counts as complete after one without changes. */
export const pollMs = 200;

/** `bytes`: without the line feed. `number`: from 1 in each file. */
export type Line = { readonly bytes: Buffer; readonly number: number; readonly fileIndex: number };

type Store = (position: FollowedPosition) => Promise<void>;

export class FollowedFile {
  readonly #path: string;
  readonly #store: Store;
  #position: FollowedPosition;
  /** The file of the position, which may have been rotated. Undefined while it has to be searched for. */
  #file: LogFile | undefined;
  /** The bytes after the last whole line of that file. */
  #rest: Buffer = Buffer.alloc(0);
  /** True if the file at the path was seen without the lines of the position, so that equal ones in it are new. */
  #isTruncated = false;
  /** The state of the files in which the last search found no next one. A search may have to inflate large files. */
  #stateWithoutNext = '';
  /** Likewise, the state of the copies that were last compared with the file. */
  #comparedState = '';

  constructor(path: string, position: FollowedPosition, store: Store) {
    this.#path = path;
    this.#position = position;
    this.#store = store;
  }

  /** True if the file ends within a line. */
  get isUnfinished(): boolean {
    return this.#rest.length > 0;
  }

  /** Takes one step. It may pass lines to `submit`, and goes past them if that resolves. False if nothing is left to do. */
  async advance(submit: (lines: readonly Line[]) => Promise<void>): Promise<boolean> {
    const { extent, offset, line, modifiedMs } = this.#position;
    const file = this.#file;
    if (extent === undefined) return this.#enterNextFile();
    if (file === undefined) return this.#findFile(extent);
    // The first line comes alone, so that nothing else is ordered if the key has another first line.
    const { whole, rest } = await file.readLines(offset, line === 0 ? 'first' : 'many');
    const end = offset + whole.length;
    const grown = await file.readExtent(extent.start, Math.max(extent.end, end));
    const changedMs = await file.modifiedMs();
    // This check comes after all reads, so that none of them can be of bytes that were written after a truncation.
    if (!(await file.has(extent)) || (await this.#isRefilled(file, extent))) {
      this.#isTruncated = true;
      return this.#use(undefined);
    }
    this.#rest = rest;
    if (whole.length === 0) return !file.isAt(this.#path) && this.#enterNextFile();
    await this.#update({ extent: grown, modifiedMs: Math.max(modifiedMs, changedMs) });
    const lines = this.#linesOf(whole);
    await submit(lines);
    await this.#update({ offset: end, line: line + lines.length, carried: '' });
    return true;
  }

  async close(): Promise<void> {
    await this.#use(undefined);
  }

  /** A file can have the same bytes again after a truncation, such as a heading. Its copy shows that if it goes on otherwise. */
  async #isRefilled(file: LogFile, extent: Extent): Promise<boolean> {
    const copies = this.#list('').filter(({ isNumbered }) => isNumbered);
    const state = stateOf(copies);
    if (state === this.#comparedState || !file.isAt(this.#path)) return false;
    const copy = (await findRotated(copies, '', extent))?.file;
    const content = await copy?.readExtent(extent.start, await copy.size());
    await copy?.close();
    if (content !== undefined && !(await file.has(content))) return true;
    this.#comparedState = state;
    return false;
  }

  #linesOf(whole: Buffer): Line[] {
    const { line, fileIndex, carried } = this.#position;
    const lines = splitLines(whole);
    const [first = whole] = lines;
    // A whole JSON object shows that the writer has begun a new line, and has left the old one unfinished.
    if (carried !== '' && first[0] === 0x7b && isJson(first)) this.#reportUnfinished();
    else lines[0] = Buffer.concat([Buffer.from(carried, 'base64'), first]);
    return lines.map((bytes, at) => ({ bytes, number: line + at + 1, fileIndex }));
  }

  /** Searches for the file that has the lines of the position, after a start or a truncation. */
  async #findFile(extent: Extent): Promise<boolean> {
    const { inode, isCopied } = this.#position;
    const current = await LogFile.open(this.#path);
    const isSameInode = current?.inode === inode;
    const continues = !this.#isTruncated && !isCopied && (await current?.has(extent)) === true;
    if (continues && isSameInode) return this.#use(current);
    const head = (await current?.readExtent(extent.start, extent.end))?.head;
    await current?.close();
    const rotated = await this.#listSettled();
    if (rotated === undefined) return true;
    const own = await findRotated(rotated, inode, extent);
    // Without a rotated one, an editor or a copying tool has replaced the file.
    const file = own?.file ?? (continues ? await LogFile.open(this.#path) : undefined);
    if (file !== undefined) {
      await this.#update({ inode: file.inode, isCopied: isCopied || isSameInode });
      return this.#use(file);
    }
    if (this.#hasChanged(rotated)) return true;
    // Its volume may not be mounted yet.
    if (current === undefined) return false;
    if (head === extent.head && extent.end - extent.start > hashedBytes && !isCopied)
      throw new Failure(
        'failed',
        `${this.#path} begins as before, but lines that were submitted are changed or gone. Undo that, or submit the whole file again with a new --idempotency-key and a new --position.`,
      );
    return this.#giveUpFile(rotated);
  }

  /** Rotated files with another first line are later ones. One with the same may be an earlier copy of the lost file. */
  async #giveUpFile(rotated: readonly RotatedFile[]): Promise<boolean> {
    const { line, fileIndex, firstLine } = this.#position;
    let { modifiedMs } = this.#position;
    let skipped = '';
    for (const entry of rotated.filter(({ isNumbered, size }) => isNumbered && size > 0)) {
      const file = await openRotated(entry);
      const first = await file?.readFirstLine().finally(() => file.close());
      if (first !== undefined && first.head !== firstLine) continue;
      modifiedMs = Math.max(modifiedMs, entry.modifiedMs);
      skipped = `, nor are the rotated files up to ${entry.path}`;
    }
    console.error(
      `${this.#path} was replaced, and no file beside it has all of its old content. If that had lines after line ${line}, they are not submitted${skipped}.`,
    );
    await this.#update(positionBefore(fileIndex + 1, modifiedMs + 1));
    return true;
  }

  /**
   * Goes on with the file that was written after that of the position, once it has a whole line. Until then, the writer
   * may not have noticed the rotation, and may append to the old file.
   */
  async #enterNextFile(): Promise<boolean> {
    const { extent, inode, offset } = this.#position;
    const current = statSync(this.#path, { throwIfNoEntry: false });
    const state = JSON.stringify([
      current?.ino,
      current?.size,
      current?.mtimeMs,
      stateOf(this.#list()),
    ]);
    if (state === this.#stateWithoutNext) return false;
    const rotated =
      extent === undefined && this.#list().length === 0 ? [] : await this.#listSettled();
    if (rotated === undefined) return true;
    const own = extent && (await findRotated(rotated, inode, extent));
    await own?.file.close();
    if (this.#file !== undefined) {
      const { whole, rest } = await this.#file.readLines(offset, 'first');
      if (whole.length > 0) return true;
      this.#rest = rest;
      if (own === undefined && (await this.#file.isDeleted())) return this.#use(undefined);
    }
    // Files may have been written and rotated while this command did not run.
    const between = own
      ? rotated
          .slice(rotated.indexOf(own.entry) + 1)
          .filter(({ scheme }) => scheme === own.entry.scheme)
      : rotated.filter(({ isNumbered }) => isNumbered && extent === undefined);
    for (const entry of [...between, undefined]) {
      const file = await (entry ? openRotated(entry) : LogFile.open(this.#path));
      const first = await file?.readFirstLine();
      const hasChanged = this.#hasChanged(rotated);
      if (file && first && !hasChanged) return this.#enter(file, first, entry === undefined);
      await file?.close();
      if (hasChanged) return true;
    }
    this.#stateWithoutNext = state;
    return false;
  }

  async #enter(file: LogFile, extent: Extent, isCurrent: boolean): Promise<boolean> {
    const { fileIndex, isCopied, modifiedMs, extent: previous } = this.#position;
    if (this.isUnfinished && !isCopied) this.#reportUnfinished();
    await this.#update({
      fileIndex: previous === undefined ? fileIndex : fileIndex + 1,
      offset: extent.start,
      line: 0,
      extent,
      firstLine: extent.head,
      inode: file.inode,
      modifiedMs: isCurrent ? timeAfterRotations(this.#path) : modifiedMs,
      isCopied: isCopied && !isCurrent,
      carried: isCopied ? this.#rest.toString('base64') : '',
    });
    return this.#use(file);
  }

  #reportUnfinished(): void {
    console.error(`${this.#path} was rotated within a line. That line is not submitted.`);
  }

  /** The rotated files that may have the lines of the position, or later ones. */
  #list(inode = this.#position.inode): RotatedFile[] {
    const { modifiedMs } = this.#position;
    return listRotated(this.#path, inode).filter(
      (each) => each.inode === inode || each.modifiedMs >= modifiedMs,
    );
  }

  /** Undefined while a rotation renames, copies or compresses files. */
  async #listSettled(): Promise<RotatedFile[] | undefined> {
    const rotated = this.#list();
    await sleep(pollMs);
    return this.#hasChanged(rotated) ? undefined : rotated;
  }

  #hasChanged(rotated: readonly RotatedFile[]): boolean {
    return stateOf(rotated) !== stateOf(this.#list());
  }

  async #use(file: LogFile | undefined): Promise<true> {
    await this.#file?.close();
    this.#file = file;
    this.#rest = Buffer.alloc(0);
    if (file !== undefined) this.#isTruncated = false;
    return true;
  }

  async #update(changes: Partial<FollowedPosition>): Promise<void> {
    this.#position = { ...this.#position, ...changes };
    await this.#store(this.#position);
  }
}
