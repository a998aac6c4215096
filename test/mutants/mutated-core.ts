/**
 * Loads PBFT with a mutant into this process, beside the original, for simulations that must find it. Those are the only
 * tests that fail if a mutant no longer fits the code.
 */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { root } from '../support/sources.ts';
import { allMutants } from './all-mutants.ts';
import { injectMutant, type Mutant } from './mutant.ts';

const coreFolder = 'out/orderer/consensus';

export const fastPathMutants = {
  noRuleB: 'M157',
  preparedAlwaysWins: 'M159',
  allButOneSuffice: 'M173',
} as const;

export async function loadMutatedPbft(id: Mutant['id']): Promise<typeof pbft> {
  const mutant = allMutants.find((candidate) => candidate.id === id);
  if (mutant === undefined) throw new Error(`there is no mutant ${id}`);
  const home = mkdtempSync(join(tmpdir(), 'verbatim-core-'));
  try {
    // Only the core is a copy. What it imports from other folders is the original, through links.
    let folder = '';
    for (const next of coreFolder.split('/')) {
      for (const name of readdirSync(join(root, folder)))
        if (name !== next) symlinkSync(join(root, folder, name), join(home, folder, name));
      folder = join(folder, next);
      mkdirSync(join(home, folder));
    }
    cpSync(join(root, coreFolder), join(home, coreFolder), { recursive: true });
    injectMutant(home, mutant);
    return (await import(pathToFileURL(join(home, coreFolder, 'pbft/pbft.js')).href)).pbft;
  } finally {
    rmSync(home, { recursive: true });
  }
}
