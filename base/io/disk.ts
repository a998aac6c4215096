/**
 * File access for the ledger and the journal: reads and writes at an offset, and atomic renames. A
 * `Folder` gives access to nothing outside itself. `diskFolder` opens one on this machine; the
 * simulation passes folders that lose, tear and corrupt writes.
 */
import fs, { constants, promises } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { allocateAligned, pageBytes, readUncached } from './direct-io.ts';
import { requireWritten, sharedUrgentWrites } from './urgent-writes.ts';

/**
 * `r` reads an existing file, `r+` also writes it, `w+` creates or truncates a file, `wx+` creates
 * one and fails if it exists.
 */
export type OpenFlags = 'r' | 'r+' | 'w+' | 'wx+';

/** Names may contain slashes, to reach files in subfolders. */
export interface Folder {
  readonly path: string;
  /** True if all changes are refused. Damage is then neither probed by a write nor repaired. */
  readonly isReadOnly?: boolean;
  /** A subfolder, which need not exist. */
  folder(name: string): Folder;
  /** Creates the folder and its missing parents. */
  make(): Promise<void>;
  /** The names in the folder; empty if the folder does not exist. */
  list(): Promise<string[]>;
  /** Rejects if the file cannot be opened with these flags. */
  open(name: string, flags: OpenFlags): Promise<DiskFile>;
  /**
   * Opens an existing file for durable writes: each write is on disk when its promise resolves.
   * Offsets and lengths must be multiples of 4 KiB, and the bytes must come from `allocateAligned`.
   */
  openDurable(name: string): Promise<DiskFile>;
  /** Memory that begins at a page boundary, for `openDurable`. */
  allocateAligned(bytes: number): Uint8Array;
  /** Replaces an existing file of the new name. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a folder with its contents; ignores a missing one. */
  remove(name: string): Promise<void>;
  /** Makes created, renamed and removed names durable. */
  sync(): Promise<void>;
}

/** An open file. A read or write either completes in full or fails. */
export interface DiskFile {
  size(): Promise<number>;
  /**
   * Time at which the file was created, ns since 1970; 0 if the file system does not record it. A
   * copy of the file has another one, whatever tool made it.
   */
  birthTime(): Promise<bigint>;
  /**
   * Reads from offset `at` until `into` is full or the file ends. Returns the filled part of
   * `into`.
   */
  read(at: number, into: Uint8Array): Promise<Uint8Array>;
  /**
   * Fills `into` past the page cache, for large ranges that are read once. Undefined if that is not
   * possible, for any reason: then use `read`.
   */
  readUncached?(at: number, into: Uint8Array): Promise<Uint8Array | undefined>;
  /** Writes the pieces consecutively, starting at offset `at`. */
  write(at: number, ...pieces: readonly Uint8Array[]): Promise<void>;
  /**
   * Like `write`, for a caller that can do little until the write is done (`urgent-writes.ts`). As a
   * rule it is done when the call returns; then the result is undefined, or the call throws.
   */
  writeUrgently?(at: number, bytes: Uint8Array): Promise<void> | undefined;
  /** Overwrites a few bytes in the page cache before it returns, so that they outlive the process. */
  writeToCache?(at: number, bytes: Uint8Array): void;
  sync(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Error numbers of reads that fail because stored bytes are damaged: a bad sector, or a checksum
 * mismatch in the file system (EIO, ENODATA, EBADMSG, EILSEQ, EUCLEAN, EREMOTEIO).
 */
const damageErrnos = [5, 61, 74, 84, 117, 121];

/**
 * True if a read failed because the stored bytes are damaged. Treat them like bytes with a wrong
 * checksum. Other errors concern the process or the system.
 */
export function isDamageError(error: unknown): boolean {
  return damageErrnos.includes(-((error as NodeJS.ErrnoException).errno ?? 0));
}

/** Turns errors of damaged sectors into undefined; rethrows all others. */
function ignoreDamage(error: unknown): undefined {
  if (!isDamageError(error)) throw error;
}

/** Turns errors of missing files and damaged sectors into undefined; rethrows all others. */
export function ignoreUnreadable(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') ignoreDamage(error);
}

/** Runs `action`, and then closes the file. */
export function withFile<T>(file: DiskFile, action: (file: DiskFile) => Promise<T>): Promise<T> {
  return action(file).finally(() => file.close());
}

/** Undefined if the file is missing, or the disk cannot open it. */
export async function readFileSize(folder: Folder, name: string): Promise<number | undefined> {
  const file = await folder.open(name, 'r').catch(ignoreUnreadable);
  return file && withFile(file, () => file.size());
}

/**
 * Reads a file again after a damage error, once the disk has proved that it can write: a connection
 * to a disk may fail for a moment, and then nothing is damaged. Returns undefined if the file is
 * damaged. Rejects if the whole disk fails, which a read-only folder cannot tell from damage.
 */
export async function readUnlessDamaged<T>(
  folder: Folder,
  read: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    ignoreDamage(error);
  }
  if (!folder.isReadOnly) await checkDisk(folder);
  return read().catch(ignoreDamage);
}

/** Rejects unless the disk can write. If it can, a failed read concerns only the bytes read. */
export async function checkDisk(folder: Folder): Promise<void> {
  await withFile(await folder.open('probe', 'w+'), async (probe) => {
    await probe.write(0, new Uint8Array(pageBytes));
    await probe.sync();
  });
  await folder.remove('probe');
}

/** Reads like `DiskFile.read`. Pages that the disk cannot read are zeros. */
export async function readIntactPages(
  file: DiskFile,
  at: number,
  into: Uint8Array,
): Promise<Uint8Array> {
  const whole = await file.read(at, into).catch(ignoreDamage);
  if (whole !== undefined) return whole;
  let end = 0;
  while (end < into.length) {
    const page = into.subarray(end, end + pageBytes - ((at + end) % pageBytes));
    const found = (await file.read(at + end, page).catch(ignoreDamage)) ?? page.fill(0);
    end += found.length;
    if (found.length < page.length) break;
  }
  return into.subarray(0, end);
}

/** Longer than the resolution of a file system's time stamps. */
const timeStampMs = 20;

export function diskFolder(path: string): Folder {
  return new NodeFolder(path);
}

class NodeFolder implements Folder {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  #pathOf(name: string): string {
    return `${this.path}/${name}`;
  }

  folder(name: string): Folder {
    return new NodeFolder(this.#pathOf(name));
  }

  async make(): Promise<void> {
    await promises.mkdir(this.path, { recursive: true });
  }

  list(): Promise<string[]> {
    return promises.readdir(this.path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return [];
    });
  }

  async open(name: string, flags: OpenFlags): Promise<DiskFile> {
    return new NodeFile(await openFile(this.#pathOf(name), flags), false);
  }

  /** Bypasses the page cache. If the file system refuses that, each write is followed by a sync. */
  async openDurable(name: string): Promise<DiskFile> {
    const path = this.#pathOf(name);
    const flags = constants.O_WRONLY | constants.O_DIRECT | constants.O_DSYNC;
    const openSynced = async () => new NodeFile(await openFile(path, 'r+'), true);
    const direct = await openFile(path, flags).catch(requireRefusal);
    if (direct === undefined) return openSynced();
    return withFallback(new NodeFile(direct, false), openSynced);
  }

  allocateAligned(bytes: number): Uint8Array {
    return allocateAligned(bytes);
  }

  async rename(from: string, to: string): Promise<void> {
    await promises.rename(this.#pathOf(from), this.#pathOf(to));
  }

  async remove(name: string): Promise<void> {
    await promises.rm(this.#pathOf(name), { recursive: true, force: true });
  }

  async sync(): Promise<void> {
    const folder = await promises.open(this.path, 'r');
    await folder.sync().finally(() => folder.close());
  }
}

/** Turns the error with which a file system refuses O_DIRECT into undefined; rethrows all others. */
function requireRefusal(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
}

/**
 * Repeats a direct write that was refused in the file of `openSynced`, which also takes all later ones.
 * OpenZFS opens every file with O_DIRECT, and then refuses writes of 4 KiB if the pages of the machine
 * are larger. A refused write has changed nothing.
 */
function withFallback(direct: NodeFile, openSynced: () => Promise<DiskFile>): DiskFile {
  let synced: Promise<DiskFile> | undefined;
  async function writeSynced(at: number, pieces: readonly Uint8Array[]): Promise<void> {
    synced ??= openSynced();
    await (await synced).write(at, ...pieces);
  }
  function repeat(error: unknown, at: number, pieces: readonly Uint8Array[]): Promise<void> {
    requireRefusal(error);
    return writeSynced(at, pieces);
  }
  return {
    size: () => direct.size(),
    birthTime: () => direct.birthTime(),
    read: (at, into) => direct.read(at, into),
    sync: () => direct.sync(),
    write(at, ...pieces) {
      if (synced !== undefined) return writeSynced(at, pieces);
      return direct.write(at, ...pieces).catch((error) => repeat(error, at, pieces));
    },
    writeUrgently(at, bytes) {
      if (synced !== undefined) return writeSynced(at, [bytes]);
      try {
        return direct.writeUrgently(at, bytes)?.catch((error) => repeat(error, at, [bytes]));
      } catch (error) {
        return repeat(error, at, [bytes]);
      }
    },
    async close() {
      // If it could not be opened, its write has the error.
      const opened = await synced?.catch(() => undefined);
      await Promise.all([direct.close(), opened?.close()]);
    },
  };
}

const openFile = promisify(fs.open);
const fstat = promisify(fs.fstat);
const fchmod = promisify(fs.fchmod);
const read = promisify(fs.read);
const writev = promisify(fs.writev);
const fdatasync = promisify(fs.fdatasync);
const close = promisify(fs.close);

function withoutFirstBytes(pieces: readonly Uint8Array[], count: number): Uint8Array[] {
  let start = 0;
  return pieces.flatMap((piece) => {
    const rest = piece.subarray(Math.max(0, count - start));
    start += piece.length;
    return rest.length > 0 ? [rest] : [];
  });
}

class NodeFile implements DiskFile {
  readonly #fd: number;
  readonly #syncsAfterWrite: boolean;

  constructor(fd: number, syncsAfterWrite: boolean) {
    this.#fd = fd;
    this.#syncsAfterWrite = syncsAfterWrite;
  }

  async size(): Promise<number> {
    return (await fstat(this.#fd)).size;
  }

  /**
   * Where birth times are not available, Node returns the time of the last change. If the two are
   * equal, a change of the file shows which one it is.
   */
  async birthTime(): Promise<bigint> {
    const readStats = () => fstat(this.#fd, { bigint: true });
    const { birthtimeNs, ctimeNs, mode } = await readStats();
    if (birthtimeNs !== ctimeNs) return birthtimeNs;
    await sleep(timeStampMs);
    const error = await fchmod(this.#fd, Number(mode) & 0o7777).catch((error: Error) => error);
    const isStable = error === undefined && (await readStats()).birthtimeNs === birthtimeNs;
    return isStable ? birthtimeNs : 0n;
  }

  async read(at: number, into: Uint8Array): Promise<Uint8Array> {
    let filled = 0;
    while (filled < into.length) {
      const { bytesRead } = await read(this.#fd, into, filled, into.length - filled, at + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return into.subarray(0, filled);
  }

  readUncached(at: number, into: Uint8Array): Promise<Uint8Array | undefined> {
    return readUncached(this.#fd, at, into);
  }

  async write(at: number, ...pieces: readonly Uint8Array[]): Promise<void> {
    const bytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
    const { bytesWritten } = await writev(this.#fd, pieces, at);
    // A write that ends early has no error. That of the rest names the cause, such as a full disk.
    if (bytesWritten > 0 && bytesWritten < bytes)
      await writev(this.#fd, withoutFirstBytes(pieces, bytesWritten), at + bytesWritten);
    requireWritten(bytesWritten, bytes);
    if (this.#syncsAfterWrite) await this.sync();
  }

  writeUrgently(at: number, bytes: Uint8Array): Promise<void> | undefined {
    const urgentWrites = this.#syncsAfterWrite ? undefined : sharedUrgentWrites();
    if (urgentWrites === undefined) return this.write(at, bytes);
    return urgentWrites.write(this.#fd, at, bytes, () => this.write(at, bytes));
  }

  writeToCache(at: number, bytes: Uint8Array): void {
    requireWritten(fs.writeSync(this.#fd, bytes, 0, bytes.length, at), bytes.length);
  }

  sync(): Promise<void> {
    return fdatasync(this.#fd);
  }

  close(): Promise<void> {
    return close(this.#fd);
  }
}
