/** Copies a folder that a program is still writing to, as an operator or a crash would leave it. */
import { cpSync, rmSync } from 'node:fs';

const attemptsMax = 20;

/**
 * An orderer renames its height mark, and LevelDB deletes the files that it has compacted. If a file
 * goes away after it was listed, the copy begins again.
 */
export function copyLiveFolder(source: string, copy: string): void {
  for (let attempt = 1; ; attempt++) {
    try {
      cpSync(source, copy, { recursive: true, preserveTimestamps: true });
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || attempt === attemptsMax)
        throw error;
      rmSync(copy, { recursive: true, force: true });
    }
  }
}
