/** The folders that are compiled, and the compiled files that earlier versions had elsewhere. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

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

/** The manual of version 0.2 told users of a checkout to import `out/api/package/node.js`. */
export function writeReleasedModules(out) {
  mkdirSync(join(out, 'api/package'), { recursive: true });
  writeFileSync(join(out, 'api/package/node.js'), "export * from '../../package/node.js';\n");
}
