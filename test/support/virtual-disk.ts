/**
 * An unreliable disk. Written data stays in the system's cache until a sync: killing the process
 * loses nothing, a power loss may lose any of its 512-byte sectors. Changes of names are ordered,
 * and a power loss may undo the latest of them.
 */
import type { Folder, OpenFlags } from '../../base/io/disk.ts';
import { FileContent, pageBytes, sectorBytes } from './file-content.ts';
import type { SeededRandom } from './seeded-random.ts';
import { VirtualFolder } from './virtual-folder.ts';

/** What the disk does wrong from now on. The first two faults happen once. */
export type DiskFault =
  /**
   * The next write or sync fails. Part of the data may be on the disk, and a second sync would
   * report success.
   */
  | 'failing'
  /** The next durable write goes to another offset of its file and reports success. */
  | 'misdirecting'
  /** Syncs report success and write nothing. */
  | 'lying'
  /** Files cannot grow. */
  | 'full'
  /** The connection to the disk is interrupted: reads and syncs fail, and nothing is damaged. */
  | 'offline';

export type DiskOptions = {
  readonly random: Pick<SeededRandom, 'chance' | 'below'>;
  /** Completes the write or sync that begins now; never, if the process ends before. */
  readonly scheduleCompletion: (end: () => void) => void;
  /** Called when a fault takes effect. */
  readonly onFault?: (fault: DiskFault) => void;
};

/** A durable write that has not returned. */
type PendingWrite = {
  readonly content: FileContent;
  readonly offset: number;
  readonly buffers: readonly Uint8Array[];
};

export class VirtualDisk {
  readonly faults = new Set<DiskFault>();
  /** Called when a write or sync begins, and when it is complete but has not returned. */
  onStep: () => void = () => {};
  readonly #options: DiskOptions;
  readonly #files = new Map<string, FileContent>();
  /** Undo the changes of names since the last sync, oldest first. */
  #renameUndos: (() => void)[] = [];
  readonly #pendingWrites = new Set<PendingWrite>();
  /** Number of files created so far, which serves as a clock for their birth times. */
  #births = 0n;
  /** Identifies the process that uses the disk. Requests of earlier ones are never answered. */
  #mountId = 0;

  constructor(options: DiskOptions) {
    this.#options = options;
  }

  /** Opens the disk for a new process. Requests of earlier processes never complete. */
  mount(): Folder {
    this.detach();
    return new VirtualFolder(this, this.#mountId, '');
  }

  /** The process ends. Any part of its pending writes may reach the disk. */
  detach(): void {
    this.#mountId++;
    const isPersisted = this.#randomSubset();
    for (const { content, offset, buffers } of this.#pendingWrites)
      for (const [to, page] of pages(offset, buffers)) if (isPersisted(to)) content.write(to, page);
    this.#pendingWrites.clear();
  }

  /** Like `detach`, and the machine loses power. */
  cutPower(): void {
    this.detach();
    const reverted = this.#renameUndos.splice(
      this.#options.random.below(this.#renameUndos.length + 1),
    );
    const contents = new Set(this.#files.values());
    for (const undo of reverted.reverse()) undo();
    for (const content of this.#files.values()) contents.add(content);
    this.#renameUndos = [];
    for (const content of contents) {
      content.flush(this.#randomSubset());
      content.cached = Buffer.from(content.durable);
    }
  }

  /** Decides for each sector or page whether it survives: all, none, or about half of them. */
  #randomSubset(): (place: number) => boolean {
    const { random } = this.#options;
    const fraction = random.below(3) / 2;
    return () => fraction === 1 || (fraction > 0 && random.chance(fraction));
  }

  /**
   * Damages one written sector of the files whose path starts with `prefix`: flips a bit, or makes
   * it unreadable. Returns false if they are empty.
   */
  corrupt(prefix: string, kind: 'flipped' | 'unreadable' = 'flipped'): boolean {
    const { random } = this.#options;
    const flips: (() => void)[] = [];
    for (const [path, content] of this.#files) {
      if (!path.startsWith(`/${prefix}`) || path.startsWith('/journal/aside')) continue;
      for (let offset = 0; offset < content.durable.length; offset += sectorBytes) {
        const sector = content.durable.subarray(offset, offset + sectorBytes);
        // Unused sectors are zeros, or the journal's filler.
        if (sector.every((byte) => byte === sector[0])) continue;
        const position =
          offset + random.below(Math.min(sectorBytes, content.durable.length - offset));
        const bit = 1 << random.below(8);
        flips.push(() => {
          if (kind === 'unreadable') {
            content.unreadablePages.add(Math.floor(offset / pageBytes));
            return;
          }
          content.durable[position]! ^= bit;
          content.cached[position]! ^= bit;
        });
      }
    }
    flips[random.below(flips.length)]?.();
    return flips.length > 0;
  }

  /** Removes the files whose path starts with `prefix`. */
  wipe(prefix = ''): void {
    this.detach();
    for (const path of this.#files.keys())
      if (path.startsWith(`/${prefix}`)) this.#files.delete(path);
    this.#renameUndos = [];
  }

  /**
   * Saves the state of the disk. The returned function restores it: `image` like a snapshot of the
   * volume, which cannot be detected, `files` by copying the files.
   */
  snapshot(): (method: 'image' | 'files') => void {
    const files = [...this.#files].map(
      ([name, { durable, birthTime }]) => [name, Buffer.from(durable), birthTime] as const,
    );
    return (method) => {
      this.detach();
      this.#renameUndos = [];
      this.#files.clear();
      for (const [name, durable, birthTime] of files) {
        const content = new FileContent(method === 'image' ? birthTime : ++this.#births);
        content.durable = Buffer.from(durable);
        content.cached = Buffer.from(durable);
        this.#files.set(name, content);
      }
    };
  }

  /**
   * True if a power loss now would keep everything written to files whose path starts with
   * `prefix`.
   */
  isDurable(prefix: string): boolean {
    const unfinished = new Set([...this.#pendingWrites].map(({ content }) => content));
    for (const [path, content] of this.#files) {
      if (!path.startsWith(`/${prefix}`)) continue;
      if (unfinished.has(content) || !content.isDurable) return false;
    }
    return true;
  }

  // Requests of processes.

  /** The promise never settles if the process that asks has ended. */
  #ifMounted<T>(mountId: number, operation: () => T): Promise<T> {
    if (mountId !== this.#mountId) return new Promise(() => {});
    return new Promise((resolve) => resolve(operation()));
  }

  /** Like `#ifMounted`, after the delay of a write or sync. */
  #afterDelay<T>(mountId: number, operation: () => T): Promise<T> {
    this.onStep();
    return new Promise((resolve, reject) => {
      this.#options.scheduleCompletion(() => {
        const result = this.#ifMounted(mountId, operation);
        this.onStep();
        result.then(resolve, reject);
      });
    });
  }

  #takeFault(fault: DiskFault): boolean {
    if (!this.faults.has(fault)) return false;
    if (fault === 'failing' || fault === 'misdirecting') this.faults.delete(fault);
    this.#options.onFault?.(fault);
    return true;
  }

  #changeNames(names: readonly string[], change: () => void): void {
    const previous = names.map((name) => [name, this.#files.get(name)] as const);
    this.#renameUndos.push(() => {
      for (const [name, content] of previous) {
        if (content === undefined) this.#files.delete(name);
        else this.#files.set(name, content);
      }
    });
    change();
  }

  list(mountId: number, path: string): Promise<string[]> {
    return this.#ifMounted(mountId, () => {
      const names = [...this.#files.keys()].filter((name) => name.startsWith(`${path}/`));
      return [...new Set(names.map((name) => name.slice(path.length + 1).split('/')[0]!))];
    });
  }

  open(mountId: number, path: string, flags: OpenFlags): Promise<FileContent> {
    return this.#ifMounted(mountId, () => {
      const existing = this.#files.get(path);
      if (existing === undefined && !flags.startsWith('w')) throw createError('ENOENT', path);
      if (existing !== undefined && flags === 'wx+') throw createError('EEXIST', path);
      if (existing !== undefined && flags !== 'w+') return existing;
      const content = new FileContent(++this.#births);
      this.#changeNames([path], () => this.#files.set(path, content));
      return content;
    });
  }

  rename(mountId: number, from: string, to: string): Promise<void> {
    return this.#ifMounted(mountId, () => {
      const content = this.#files.get(from);
      if (content === undefined) throw createError('ENOENT', from);
      this.#changeNames([from, to], () => {
        this.#files.delete(from);
        this.#files.set(to, content);
      });
    });
  }

  remove(mountId: number, path: string): Promise<void> {
    return this.#ifMounted(mountId, () => {
      const removed = [...this.#files.keys()].filter((name) => `${name}/`.startsWith(`${path}/`));
      this.#changeNames(removed, () => {
        for (const name of removed) this.#files.delete(name);
      });
    });
  }

  syncNames(mountId: number): Promise<void> {
    return this.#afterDelay(mountId, () => {
      if (this.#takeFault('offline')) throw createError('EIO', 'a sync');
      if (!this.#takeFault('lying')) this.#renameUndos = [];
    });
  }

  read(content: FileContent, offset: number, length: number): Uint8Array {
    if (this.#takeFault('offline')) throw createError('EIO', 'a read');
    return content.read(offset, length);
  }

  write(mountId: number, content: FileContent, offset: number, bytes: Uint8Array): void {
    if (mountId !== this.#mountId) return;
    if (offset + bytes.length > content.cached.length && this.#takeFault('full'))
      throw createError('ENOSPC', 'a write');
    content.write(offset, bytes);
  }

  sync(mountId: number, content: FileContent): Promise<void> {
    return this.#afterDelay(mountId, () => this.#flushContent(content));
  }

  /**
   * Writes cached sectors to the disk. A failing flush writes some of them and marks all as clean.
   */
  #flushContent(content: FileContent, from?: number, to?: number): void {
    if (this.#takeFault('offline')) throw createError('EIO', 'a sync');
    if (this.#takeFault('lying')) return;
    const isFailing = this.#takeFault('failing');
    content.flush(isFailing ? this.#randomSubset() : () => true, from, to);
    if (isFailing) throw createError('EIO', 'a sync');
  }

  async writeDurably(mountId: number, write: PendingWrite): Promise<void> {
    // Callbacks of a process may still run after its simulated end, but they write nothing.
    if (mountId === this.#mountId) this.#pendingWrites.add(write);
    await this.#afterDelay(mountId, () => {
      this.#pendingWrites.delete(write);
      const { content, buffers } = write;
      const bytes = buffers.reduce((sum, { length }) => sum + length, 0);
      if (write.offset + bytes > content.cached.length && this.#takeFault('full'))
        throw createError('ENOSPC', 'a write');
      const otherPages = Math.max(0, content.cached.length / pageBytes - buffers.length);
      const isMisdirected = this.#takeFault('misdirecting');
      const offset = isMisdirected
        ? pageBytes * this.#options.random.below(otherPages)
        : write.offset;
      let end = offset;
      for (const [to, page] of pages(offset, buffers)) {
        content.write(to, page);
        end = to + page.length;
      }
      this.#flushContent(content, offset, end);
    });
  }
}

function* pages(offset: number, buffers: readonly Uint8Array[]): Generator<[number, Uint8Array]> {
  let to = offset;
  for (const buffer of buffers) {
    for (let from = 0; from < buffer.length; from += pageBytes, to += pageBytes)
      yield [to, buffer.subarray(from, from + pageBytes)];
  }
}

function createError(code: string, detail: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${detail}`), { code, errno: code === 'EIO' ? -5 : -1 });
}
