/** Keeps the files open that were read last, and closes the others when they are not in use. */
import type { DiskFile, Folder } from '../../base/io/disk.ts';

type OpenFile = { readonly opening: Promise<DiskFile>; users: number };

const unusedFilesMax = 8;

export class OpenFiles {
  readonly #folder: Folder;
  /** The file that was used last is at the end. */
  readonly #files = new Map<string, OpenFile>();
  /** These are closed when their last user is done. */
  readonly #obsolete = new Set<OpenFile>();

  constructor(folder: Folder) {
    this.#folder = folder;
  }

  /** Opens the file if necessary, and keeps it open until `action` is done. */
  async use<T>(name: string, action: (file: DiskFile) => Promise<T>): Promise<T> {
    const open = this.#files.get(name) ?? {
      opening: this.#folder.open(name, 'r'),
      users: 0,
    };
    open.users += 1;
    this.#files.delete(name);
    this.#files.set(name, open);
    try {
      return await action(await open.opening);
    } catch (error) {
      this.#retire(name, open);
      throw error;
    } finally {
      open.users -= 1;
      await this.#closeUnused();
    }
  }

  /**
   * Closes all files; those in use are closed afterwards. A deleted file takes space until then. Later calls of
   * `use` open their files again.
   */
  close(): Promise<void> {
    for (const open of this.#files.values()) this.#obsolete.add(open);
    this.#files.clear();
    return this.#closeUnused();
  }

  async #closeUnused(): Promise<void> {
    for (const [name, open] of this.#files)
      if (open.users === 0 && this.#files.size > unusedFilesMax) this.#retire(name, open);
    for (const open of this.#obsolete) {
      if (open.users > 0) continue;
      this.#obsolete.delete(open);
      await (await open.opening.catch(() => undefined))?.close();
    }
  }

  #retire(name: string, open: OpenFile): void {
    if (this.#files.get(name) === open) this.#files.delete(name);
    this.#obsolete.add(open);
  }
}
