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
import { findPassedFile, PathWatch } from './unread-files.ts';

/** The time between two looks at a file that has not grown. A rotation counts as complete after one without changes. */
export const pollMs = 200;

/** `bytes`: without the line feed. `number`: from 1 in each file. */
export type Line = { readonly bytes: Buffer; readonly number: number; readonly fileIndex: number };

type FollowerPort = {
  store(position: FollowedPosition): Promise<void>;
  /** Lines are not submitted, or may not be. It is called before the position passes them, so a kill cannot hide that. */
  onLoss(message: string): void;
};

/** Resolves when the lines are certified, to the new `block` of the position. */
type Submit = (lines: readonly Line[]) => Promise<string | undefined>;

export class FollowedFile {
  readonly #path: string;
  readonly #port: FollowerPort;
  readonly #watch: PathWatch;
  #position: FollowedPosition;
  /** The file of the position, which may have been rotated. Undefined while it has to be searched for. */
  #file: LogFile | undefined;
  /** The file `left` of the position. It stays open, because it may be moved or deleted while a writer still has it. */
  #leftFile: LogFile | undefined;
  /** The bytes after the last whole line of that file. */
  #rest: Buffer = Buffer.alloc(0);
  /** True if the file at the path was seen without the lines of the position, so that equal ones in it are new. */
  #isTruncated = false;
  /** The state of the files in which the last search found no next one. A search may have to inflate large files. */
  #stateWithoutNext = '';
  /** Likewise, the state of the copies that were last compared with the file. */
  #comparedState = '';
  #hasReportedReturns = false;

  constructor(path: string, position: FollowedPosition, port: FollowerPort) {
    this.#path = path;
    this.#position = position;
    this.#port = port;
    this.#watch = new PathWatch(path);
  }

  /** True if the file ends within a line. */
  get isUnfinished(): boolean {
    return this.#rest.length > 0;
  }

  /** Takes one step. It may pass lines to `submit`, and goes past them if that resolves. False if nothing is left to do. */
  async advance(submit: Submit): Promise<boolean> {
    await this.#checkLeftFile();
    const { extent, offset, line, modifiedMs } = this.#position;
    const file = this.#file;
    if (extent === undefined) return this.#enterNextFile();
    if (file === undefined) return this.#findFile(extent);
    if (file.isAt(this.#path)) this.#watch.restart(true);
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
    const block = await submit(lines);
    await this.#update({ offset: end, line: line + lines.length, carried: '', block });
    return true;
  }

  async close(): Promise<void> {
    this.#watch.close();
    await this.#leftFile?.close();
    await this.#use(undefined);
  }

  /** One worker of a program may write to the new file while another has not noticed the rotation yet. */
  async #checkLeftFile(): Promise<void> {
    if (this.#position.left === undefined) return;
    const { inode, content } = this.#position.left;
    const list = () => listRotated(this.#path, inode).filter((each) => each.inode === inode);
    this.#leftFile ??= (await findRotated(list(), inode, content))?.file;
    if (this.#leftFile !== undefined) {
      if ((await this.#leftFile.size()) <= content.end) return;
      this.#port.onLoss(
        `A program has written to a rotated file of ${this.#path} after another had begun the new one. What that file has from byte ${content.end} on is not submitted.`,
      );
    }
    await this.#update({ left: undefined });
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
    this.#port.onLoss(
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
    const { extent, inode, offset, modifiedMs } = this.#position;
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
    const doubts: (string | undefined)[] = [];
    for (const entry of [...between, undefined]) {
      const file = await (entry ? openRotated(entry) : LogFile.open(this.#path));
      const first = await file?.readFirstLine();
      const step = {
        rotated: listRotated(this.#path, inode),
        from: own?.entry,
        to: entry,
        modifiedMs,
      };
      const hasChanged = this.#hasChanged(rotated);
      if (file && first && !hasChanged) {
        if (extent && !this.#watch.hasSeenOneRotation) doubts.push(findPassedFile(step));
        for (const doubt of doubts.filter(Boolean))
          this.#port.onLoss(`Lines of ${this.#path} may not be submitted: ${doubt}.`);
        return this.#enter(file, first, entry === undefined);
      }
      const unread = await file?.readBeginning();
      await file?.close();
      if (hasChanged) return true;
      if (entry && unread?.length !== 0)
        doubts.push(`${entry.path} has no whole line, or another compression than gzip`);
      if (!entry && unread) this.#checkLineEnds(unread);
    }
    // The log has no whole line yet. The files that were passed over are reported again when it has one.
    if (doubts.length > 0)
      this.#port.onLoss(`Lines of ${this.#path} are not submitted: ${doubts[0]}.`);
    this.#stateWithoutNext = state;
    return false;
  }

  async #enter(file: LogFile, extent: Extent, isCurrent: boolean): Promise<boolean> {
    const { fileIndex, isCopied, modifiedMs, offset, inode, extent: previous } = this.#position;
    if (this.isUnfinished && !isCopied) this.#reportUnfinished();
    await this.#checkLeftFile();
    await this.#leftFile?.close();
    [this.#leftFile, this.#file] = [this.#file, undefined];
    const content = await this.#leftFile?.readExtent(previous!.start, offset + this.#rest.length);
    this.#watch.restart(file.isAt(this.#path));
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
      left: content && { inode, content },
    });
    return this.#use(file);
  }

  /** A log whose lines end with carriage returns alone would never have a whole line. */
  #checkLineEnds(text: Buffer): void {
    if (this.#hasReportedReturns || !text.subarray(0, -1).includes('\r')) return;
    this.#hasReportedReturns = true;
    this.#port.onLoss(
      `${this.#path} has carriage returns and no line feed. Only lines that end with a line feed are submitted.`,
    );
  }

  #reportUnfinished(): void {
    this.#port.onLoss(`${this.#path} was rotated within a line. That line is not submitted.`);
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
    await this.#port.store(this.#position);
  }
}
