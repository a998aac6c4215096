/** Loads the addon. `crypto.ts`, `system.ts` and `ledger/bulk/native.ts` have the types of its parts. */
import { createRequire } from 'node:module';

/**
 * Returns the addon that was compiled on this machine, or else the one that the package has for its
 * processor. Throws if there is neither.
 */
export function loadAddon(): unknown {
  const load = createRequire(import.meta.url);
  try {
    return load('#native');
  } catch (error) {
    try {
      return load(`#native/linux-${process.arch}`);
    } catch {
      throw error;
    }
  }
}

/** Undefined if the addon cannot be loaded. */
export function tryLoadAddon(): unknown {
  try {
    return loadAddon();
  } catch {
    return undefined;
  }
}
