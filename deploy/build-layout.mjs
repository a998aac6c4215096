/** The folders that are compiled, and the compiled files that earlier versions had elsewhere. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

export const productFolders = [
  'api',
  'bench',
  'cli',
  'coordination',
  'deploy',
  'fabric',
  'ledger',
  'orderer',
  'package',
  'rdma-binding',
];

/** The manual of version 0.2 told users of a checkout to import these files of `out/`. */
const releasedModules = { 'api/package/node.js': 'package/node.js' };

/** Writes a module at each released path that exports what its successor exports. */
export function writeReleasedModules(out) {
  for (const [released, present] of Object.entries(releasedModules)) {
    const file = join(out, released);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `export * from '${relative(dirname(file), join(out, present))}';\n`);
  }
}
