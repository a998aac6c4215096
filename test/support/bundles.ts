/** Undoes `deploy/bundles.mjs` in a copy of the compiled code. */
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

/** The executables in `out` then load the single modules, so that a change of one takes effect. */
export function removeBundles(out: string): void {
  for (const file of readdirSync(out, { recursive: true, encoding: 'utf8' })) {
    if (file.endsWith('.unbundled.js'))
      renameSync(join(out, file), join(out, file.replace('.unbundled.js', '.js')));
  }
}
