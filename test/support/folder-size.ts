/** Measures a folder whose files may come and go meanwhile. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Of all files in the folder. */
export function sizeOf(folder: string): number {
  return readdirSync(folder, { withFileTypes: true }).reduce((sum, entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return sum + sizeOf(path);
    return sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0);
  }, 0);
}
