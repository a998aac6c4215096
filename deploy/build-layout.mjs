/** The folders that are compiled, and the compiled files that earlier versions had elsewhere. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export const productFolders = [
  'api',
  'base',
  'bench',
  'cli',
  'client',
  'coordination',
  'counter',
  'deploy',
  'fabric',
  'ledger',
  'native',
  'orderer',
  'package',
  'proofs',
  'rdma-binding',
];

/** Where `api/pages/assets.ts` reads the dashboard's scripts and styles. */
export const assetsFolder = (out) => join(out, 'bundles/dashboard');

/** The manuals of versions 0.1 and 0.2 told users of a checkout to import these modules from `out/api/`. */
const releasedModules = ['client/client.js', 'package/node.js'];

export function writeReleasedModules(out) {
  for (const name of releasedModules) {
    const file = join(out, 'api', name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `export * from '../../${name}';\n`);
  }
}
