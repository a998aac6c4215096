/**
 * Reads the whole lines of a log file that grows and is rotated. The position is stored before lines are handed out, and
 * identifies their bytes. So after a crash the same lines get the same numbers again, wherever a rotation has moved them.
 */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { EarlierFiles, identityOf } from './followed-earlier-files.ts';
import { passLines, type Submit } from './followed-lines.ts';
import { type BlockState, findKeptPlace, newestOf } from './followed-marks.ts';
import { type FollowedPosition, positionBefore, type ReadFile } from './followed-position.ts';
import { type Extent, hashedBytes, LogFile } from './log-file.ts';
import {
  findRotated,
  isSameFile,
  listRotated,
  locateLog,
  openRotated,
  type RotatedFile,
  stateOf,
  timeAfterRotations,
} from './rotated-files.ts';
import {
  findFileBeforeFirst,
  findPassedFile,
  type NextFile,
  PathWatch,
  reopenMs,
} from './unread-files.ts';

/** The time between two looks at a file that has not grown. A rotation counts as complete after one without changes. */
export const pollMs = 200;

type FollowerPort = {
  store(position: FollowedPosition): Promise<void>;
  /** Lines are not submitted, or may not be. It is called before the position passes them, so a kill cannot hide that. */
  onLoss(message: string): void;
};

export class FollowedFile {
  readonly #path: string;
  readonly #port: FollowerPort;
  readonly #watch: PathWatch;
  readonly #earlier: EarlierFiles;
  #position: FollowedPosition;
  /** The file of the position, which may have been rotated. Undefined while it has to be searched for. */
  #file: LogFile | undefined;
  /** The bytes after the last whole line of that file. */
  #rest: Buffer = Buffer.alloc(0);
  /** True if the file at the path was seen without the lines of the position, so that equal ones in it are new. */
  #isTruncated = false;
  /** The last change of the folder when the copy of the position was found. No copy is newer, unless the command was held up since. */
  #copiedByMs = Infinity;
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
    this.#earlier = new EarlierFiles(path, {
      position: () => this.#position,
      update: (changes) => this.#update(changes),
      onLoss: (message) => port.onLoss(message),
    });
  }

  /** True if the file ends within a line. */
  get isUnfinished(): boolean {
    return this.#rest.length > 0;
  }

  /** A chain that has this block has all lines that are known to be certified. */
  get newestBlock(): string | undefined {
    const { earlier, forgottenBlock } = this.#position;
    const marks = [this.#position, ...earlier].flatMap((file) => file.marks);
    return newestOf([forgottenBlock, ...marks.map(({ block }) => block)]);
  }

  /** Goes back in each file to before the lines that a restore has abandoned. */
  async rewind(stateOfBlock: (block: string) => Promise<BlockState>): Promise<void> {
    const rewound = async <File extends ReadFile>(file: File): Promise<File> => {
      const kept = await findKeptPlace(file.marks, stateOfBlock);
      if (kept?.passed !== undefined)
        this.#port.onLoss(
          `A restore may have abandoned ${kept.passed} of ${this.#path}, with --index ${file.fileIndex}. They are not submitted again, because a pruned block may have them.`,
        );
      return kept === undefined ? file : { ...file, ...kept.place, marks: kept.marks };
    };
    const earlier = await Array.fromAsync(this.#position.earlier, rewound);
    const position = { ...(await rewound(this.#position)), earlier };
    const { forgottenBlock: block } = position;
    if (block === undefined || (await stateOfBlock(block)) !== 'abandoned')
      return this.#update(position);
    this.#port.onLoss(
      `A restore has abandoned block ${block}, so the chain may lack lines of earlier files of ${this.#path}, which are not submitted again. \`verbatim get tx --idempotency-key\` shows which lines it has.`,
    );
    await this.#update({ ...position, forgottenBlock: undefined });
  }

  /** Takes one step. It may pass lines to `submit`, and goes past them if that resolves. False if nothing is left to do. */
  async advance(submit: Submit): Promise<boolean> {
    await this.#earlier.catchUp(submit);
    const { extent, offset, line, modifiedMs } = this.#position;
    const file = this.#file;
    if (extent === undefined) return this.#enterNextFile();
    if (file === undefined) return this.#findFile(extent);
    if (file.isAt(this.#path)) this.#watch.restart(true);
    // The first line comes alone, so that nothing else is ordered if the key has another first line.
    const read = await file.readLines(offset, line === 0 ? 'first' : 'many');
    const grown = await file.readExtent(extent.start, Math.max(extent.end, read.end));
    const changedMs = await file.modifiedMs();
    // This check comes after all reads, so that none of them can be of bytes that were written after a truncation.
    if (!(await file.has(extent)) || (await this.#isRefilled(file, extent))) {
      this.#isTruncated = true;
      return this.#use(undefined);
    }
    this.#rest = read.rest;
    if (read.end === offset) return !file.isAt(this.#path) && this.#enterNextFile();
    await this.#update({ extent: grown, modifiedMs: Math.max(modifiedMs, changedMs) });
    const startMs = Date.now();
    await this.#update(
      await passLines(this.#position, read, submit, () => this.#reportUnfinished()),
    );
    if (Date.now() > startMs + reopenMs) this.#copiedByMs = Infinity;
    return true;
  }

  async close(): Promise<void> {
    this.#watch.close();
    await this.#earlier.close();
    await this.#use(undefined);
  }

  /** A file can have the same bytes again after a truncation, such as a heading. A copy shows that if it goes on otherwise. */
  async #isRefilled(file: LogFile, extent: Extent): Promise<boolean> {
    const copies = this.#list('').filter(({ isNumbered }) => isNumbered);
    const state = stateOf(copies);
    if (state === this.#comparedState || !file.isAt(this.#path)) return false;
    for (const entry of copies) {
      const copy = await openRotated(entry);
      const isCopy = copy !== undefined && (await copy.has(extent));
      const content = isCopy ? await copy.readExtent(extent.start, await copy.size()) : undefined;
      await copy?.close();
      if (content !== undefined && !(await file.has(content))) return true;
      // A heading alone would be in each file.
      if (copy === undefined && entry.isCompressed && this.#hasOneLine(extent))
        this.#reportDoubt(`${entry.path} has another compression than gzip`);
    }
    this.#comparedState = state;
    return false;
  }

  #hasOneLine({ tail }: Extent): boolean {
    return tail === this.#position.firstLine;
  }

  /** Searches for the file that has the lines of the position, after a start or a truncation. */
  async #findFile(extent: Extent): Promise<boolean> {
    const { isCopied } = this.#position;
    const current = await LogFile.open(this.#path);
    const isSameInode =
      current !== undefined && isSameFile(this.#position, current.inode, await current.bornMs());
    const continues = !this.#isTruncated && !isCopied && (await current?.has(extent)) === true;
    if (continues && isSameInode) return this.#use(current);
    const head = (await current?.readExtent(extent.start, extent.end))?.head;
    await current?.close();
    const rotated = await this.#listSettled();
    if (rotated === undefined) return true;
    const own = await findRotated(rotated, { ...this.#position, extent });
    // Without a rotated one, an editor or a copying tool has replaced the file.
    const file = own?.file ?? (continues ? await LogFile.open(this.#path) : undefined);
    if (file !== undefined) {
      if (own === undefined && this.#hasOneLine(extent))
        this.#reportDoubt(
          'it was replaced by a file with the same first line, and the old one is gone',
        );
      const modifiedMs = Math.max(this.#position.modifiedMs, own ? 0 : await file.bornMs());
      // The position may be stored in the same folder.
      this.#copiedByMs = statSync(locateLog(this.#path).dir || '.').mtimeMs;
      await this.#update({ inode: file.inode, isCopied: isCopied || isSameInode, modifiedMs });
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
    const { line, fileIndex, firstLine, marks, forgottenBlock } = this.#position;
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
    const blocks = [forgottenBlock, ...marks.map(({ block }) => block)];
    await this.#update({
      ...positionBefore(fileIndex + 1, modifiedMs + 1),
      forgottenBlock: newestOf(blocks),
    });
    return true;
  }

  /**
   * Goes on with the file that was written after that of the position, once it has a whole line. Until then, the writer
   * may not have noticed the rotation, and may append to the old file.
   */
  async #enterNextFile(): Promise<boolean> {
    const { extent, offset } = this.#position;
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
    const own = extent && (await findRotated(rotated, { ...this.#position, extent }));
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
    const unreadable: string[] = [];
    const steps: NextFile[] = [];
    for (const entry of [...between, undefined]) {
      const file = await (entry ? openRotated(entry) : LogFile.open(this.#path));
      const first = await file?.readFirstLine();
      if (entry) steps.push(entry.isCompressed ? { ...entry, bornMs: 0 } : entry);
      else if (file) steps.push(await this.#describeCurrent(file));
      const doubt = first && this.#findDoubt([own?.entry, ...between], steps);
      const hasChanged = this.#hasChanged(rotated);
      if (file && first && !hasChanged) {
        for (const each of doubt ? [...unreadable, doubt] : unreadable) this.#reportDoubt(each);
        return this.#enter(file, first, own?.entry, entry === undefined);
      }
      const unread = await file?.readBeginning();
      await file?.close();
      if (hasChanged) return true;
      if (entry && unread?.length !== 0)
        unreadable.push(`${entry.path} has no whole line, or another compression than gzip`);
      if (!entry && unread) this.#checkLineEnds(unread);
    }
    // The log has no whole line yet. The files that were passed over are reported again when it has one.
    if (unreadable.length > 0)
      this.#port.onLoss(`Lines of ${this.#path} are not submitted: ${unreadable[0]}.`);
    this.#stateWithoutNext = state;
    return false;
  }

  async #describeCurrent(file: LogFile): Promise<NextFile> {
    const { base, linked } = locateLog(this.#path);
    const modifiedMs = await file.modifiedMs();
    const bornMs = (await file.bornMs()) || modifiedMs;
    const truncatedByMs = this.#position.isCopied
      ? Math.min(modifiedMs, this.#copiedByMs)
      : undefined;
    return { path: this.#path, name: linked ?? base, inode: file.inode, bornMs, truncatedByMs };
  }

  /** Why a file may lie before one of the steps. Each begins at the file with its index. */
  #findDoubt(starts: readonly (RotatedFile | undefined)[], steps: readonly NextFile[]) {
    const { extent, inode, modifiedMs, fileIndex } = this.#position;
    if (this.#watch.hasSeenOneRotation) return undefined;
    // A late line does not make a file a later one.
    const rotated = listRotated(this.#path, inode).map((each) =>
      this.#earlier.has(each) ? { ...each, modifiedMs: 0 } : each,
    );
    const doubts = steps.map((to, at) => {
      if (at > 0 || extent) return findPassedFile({ rotated, from: starts[at], to, modifiedMs });
      // Otherwise a file was given up, which is reported.
      return fileIndex === 0 ? findFileBeforeFirst({ rotated, to, modifiedMs }, inode) : undefined;
    });
    return doubts.find((doubt) => doubt !== undefined);
  }

  /** `left`: the file of the position, unless it has left the folder. */
  async #enter(file: LogFile, extent: Extent, left: RotatedFile | undefined, isCurrent: boolean) {
    const {
      fileIndex,
      isCopied,
      modifiedMs,
      offset,
      line,
      marks,
      extent: previous,
    } = this.#position;
    if (this.isUnfinished && !isCopied) this.#reportUnfinished();
    const mayGrow = !isCopied && this.#file?.inode !== '';
    const end = { offset, line, carried: '', marks, fileIndex, mayGrow, ...identityOf(left) };
    const earlier = previous && (await this.#earlier.add({ ...end, extent: previous }, this.#file));
    this.#file = undefined;
    const carried = isCopied ? this.#rest.toString('base64') : '';
    const start = { offset: extent.start, line: 0, carried };
    this.#watch.restart(file.isAt(this.#path));
    await this.#update({
      fileIndex: previous === undefined ? fileIndex : fileIndex + 1,
      ...earlier,
      ...start,
      marks: [start],
      extent,
      firstLine: extent.head,
      inode: file.inode,
      modifiedMs: isCurrent ? timeAfterRotations(this.#path) : modifiedMs,
      isCopied: isCopied && !isCurrent,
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

  #reportDoubt(why: string): void {
    this.#port.onLoss(`Lines of ${this.#path} may not be submitted: ${why}.`);
  }

  #reportUnfinished(): void {
    this.#port.onLoss(
      `${this.#path} was rotated within a line. That line is not submitted unless its end follows in the rotated file.`,
    );
  }

  /** The rotated files that may have the lines of the position, or later ones. */
  #list(inode = this.#position.inode): RotatedFile[] {
    const { modifiedMs } = this.#position;
    return listRotated(this.#path, inode).filter(
      (each) => (each.inode === inode || each.modifiedMs >= modifiedMs) && !this.#earlier.has(each),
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
