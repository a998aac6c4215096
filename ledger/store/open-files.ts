/** Keeps the files open that were read last, and closes the others when they are not in use. */
import type { DiskFile, Folder } from '../../base/io/disk.ts';

type OpenFile = { readonly opening: Promise<DiskFile>; users: number; isObsolete: boolean };

const unusedFilesMax = 8;

export class OpenFiles {
  readonly #folder: Folder;
  /** The file that was used last is at the end. */
  readonly #files = new Map<string, OpenFile>();

  constructor(folder: Folder) {
    this.#folder = folder;
  }

  /** Opens the file if necessary, and keeps it open until `action` is done. */
  async use<T>(name: string, action: (file: DiskFile) => Promise<T>): Promise<T> {
    const open = this.#files.get(name) ?? {
      opening: this.#folder.open(name, 'r'),
      users: 0,
      isObsolete: false,
    };
    open.users += 1;
    this.#files.delete(name);
    this.#files.set(name, open);
    try {
      return await action(await open.opening);
    } catch (error) {
      open.isObsolete = true;
      throw error;
    } finally {
      open.users -= 1;
      await this.#closeUnused();
    }
  }

  /** Closes all files; those in use are closed afterwards. A deleted file takes space until then. */
  close(): Promise<void> {
    for (const open of this.#files.values()) open.isObsolete = true;
    return this.#closeUnused();
  }

  async #closeUnused(): Promise<void> {
    for (const [name, { opening, users, isObsolete }] of this.#files) {
      if (users > 0 || (!isObsolete && this.#files.size <= unusedFilesMax)) continue;
      this.#files.delete(name);
      await (await opening.catch(() => undefined))?.close();
    }
  }
}
