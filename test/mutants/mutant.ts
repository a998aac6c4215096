/**
 * A mutant is a deliberate bug: it replaces one piece of compiled code, or of the addon's source.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FaultModelName } from '../../ledger/fault-model.ts';

type Edit = {
  /** Compiled file without `.js`, or a source file of the addon with its extension. */
  readonly file: string;
  /** The original code. It must occur exactly once. */
  readonly was: string;
  readonly becomes: string;
};

export type Mutant = Edit & {
  /** Permanent ID. Numbers are never reused, and those up to 1120 are taken. */
  readonly id: `M${number}`;
  /** What the changed code does, such as "counts q−1 PREPAREs as a quorum". */
  readonly bug: string;
  /** Further edits, if the code prevents the bug in several places. */
  readonly also?: readonly Edit[];
  /** The test files that must detect it, such as `api/access`. By default, `checks.ts` selects them. */
  readonly tests?: readonly string[];
  /**
   * For a fault that the random search must find without a script: the name of the fault, where `npm run mutants:search`
   * looks for it, and seeds that have found it. A change of the product can spoil some of the seeds.
   */
  readonly search?: {
    readonly fault: `${'P' | 'B'}${number}`;
    readonly faultModel: FaultModelName;
    readonly seeds: readonly number[];
  };
};

export const isNative = ({ file }: Edit): boolean => /\.(cc|h)$/.test(file);

function pathOf(home: string, edit: Edit): string {
  return join(home, isNative(edit) ? edit.file : `out/${edit.file}.js`);
}

/** The changed files by their paths, or the edit whose original code does not occur exactly once. */
function applyMutant(home: string, mutant: Mutant): Map<string, string> | Edit {
  const changed = new Map<string, string>();
  for (const edit of [mutant, ...(mutant.also ?? [])]) {
    const path = pathOf(home, edit);
    if (!existsSync(path)) return edit;
    const pieces = (changed.get(path) ?? readFileSync(path, 'utf8')).split(edit.was);
    if (pieces.length !== 2) return edit;
    changed.set(path, pieces.join(edit.becomes));
  }
  return changed;
}

/** Says why the mutant does not fit the code, if it does not. */
export function findMisfit(home: string, mutant: Mutant): string | undefined {
  const result = applyMutant(home, mutant);
  return result instanceof Map ? undefined : describeMisfit(mutant, result);
}

const describeMisfit = ({ id }: Mutant, { file, was }: Edit): string =>
  `${id} does not fit: this code must occur once in ${file}: ${was}`;

/** Writes the mutant into the code. Returns a function that restores it. */
export function injectMutant(home: string, mutant: Mutant): () => void {
  const changed = applyMutant(home, mutant);
  if (!(changed instanceof Map)) throw new Error(describeMisfit(mutant, changed));
  const originals = new Map([...changed.keys()].map((path) => [path, readFileSync(path, 'utf8')]));
  for (const [path, text] of changed) writeFileSync(path, text);
  return () => {
    for (const [path, text] of originals) writeFileSync(path, text);
  };
}
