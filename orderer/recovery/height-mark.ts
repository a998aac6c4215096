/**
 * Recognises a copy that was written over the folder it came from, as by `cp -a` or `rsync`. Such a
 * copy leaves `boot` as it is if the orderer was not restarted in between (`incarnation.ts`). But it
 * cannot undo a rename. So an empty file in the folder `mark` is renamed whenever blocks are durable:
 *
 *     <height of the ledger>-<time at which this file was created, ns>
 *
 * A copy brings back an earlier name as a new file, or leaves a name that is ahead of the ledger. A
 * change of the owner or of the mode does neither. The marks have a folder of their own so that a program
 * that copies a running orderer rarely finds one renamed after it has listed it.
 */
import type { Folder } from '../../base/io/disk.ts';

/** The journal has its mark there, too. Earlier versions, which do not rename that one, delete it. */
export const markFolderName = 'mark';
const newName = 'new';
const namePattern = /^(\d{1,16})-(\d{1,20})$/;

/**
 * True if an earlier state was copied over the folder. `ledgerHeight`: undefined if the ledger
 * was damaged, which explains a lower height.
 */
export async function isOverwrittenFolder(
  home: Folder,
  ledgerHeight: number | undefined,
): Promise<boolean> {
  const folder = home.folder(markFolderName);
  for (const name of await folder.list()) {
    const [, height, createdAt] = namePattern.exec(name) ?? [];
    if (createdAt === undefined) continue;
    if (Number(height) > (ledgerHeight ?? Number.POSITIVE_INFINITY)) return true;
    const [recorded, actual] = [BigInt(createdAt), await birthTimeOf(folder, name, 'r')];
    if (recorded !== 0n && actual !== 0n && recorded !== actual) return true;
  }
  return false;
}

/** The mark of a running orderer. */
export class HeightMark {
  readonly #folder: Folder;
  readonly #createdAt: bigint;
  readonly #onError: (error: Error) => void;
  #name = newName;
  #hasFailed = false;
  #renames = Promise.resolve();

  private constructor(folder: Folder, createdAt: bigint, onError: (error: Error) => void) {
    this.#folder = folder;
    this.#createdAt = createdAt;
    this.#onError = onError;
  }

  /**
   * Replaces all earlier marks. The journal must have recorded a loss that they showed. `onError`: the
   * mark could not be renamed. Undefined if the disk is full.
   */
  static async create(
    home: Folder,
    onError: (error: Error) => void,
  ): Promise<HeightMark | undefined> {
    const folder = home.folder(markFolderName);
    for (const name of await folder.list())
      if (name === newName || namePattern.test(name)) await folder.remove(name);
    try {
      await folder.make();
      const mark = new HeightMark(folder, await birthTimeOf(folder, newName, 'wx+'), onError);
      await folder.sync();
      return mark;
    } catch (error) {
      // On a full disk, an orderer can still start and serve its blocks.
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
      return undefined;
    }
  }

  /** `height` must be durable. The name is not synced: an earlier one is no false alarm. */
  advance(height: number): void {
    const name = `${height}-${this.#createdAt}`;
    this.#renames = this.#renames
      .then(async () => {
        await this.#folder.rename(this.#name, name);
        this.#name = name;
        this.#hasFailed = false;
      })
      .catch((error) => {
        if (!this.#hasFailed) this.#onError(error);
        this.#hasFailed = true;
      });
  }

  /** Resolves when the last rename is done. */
  close(): Promise<void> {
    return this.#renames;
  }
}

async function birthTimeOf(folder: Folder, name: string, flags: 'r' | 'wx+'): Promise<bigint> {
  const file = await folder.open(name, flags);
  return file.birthTime().finally(() => file.close());
}
