/**
 * A mutant is a deliberate bug: it replaces one piece of compiled code, or of the addon's source.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

type Edit = {
  /** Compiled file without `.js`, or a source file of the addon with its extension. */
  readonly file: string;
  /** The original code. It must occur exactly once. */
  readonly was: string;
  readonly becomes: string;
};

export type Mutant = Edit & {
  /** Permanent ID. Numbers are never reused. */
  readonly id: `M${number}`;
  /** What the changed code does, such as "counts q−1 PREPAREs as a quorum". */
  readonly bug: string;
  /** Further edits, if the code prevents the bug in several places. */
  readonly also?: readonly Edit[];
  /** The test files that must detect it, such as `api/access`. By default, `checks.ts` selects them. */
  readonly tests?: readonly string[];
};

/** A known bug without a mutant, and why there is none. */
export type OmittedMutant = {
  readonly id: `M${number}`;
  readonly bug: string;
  readonly why: string;
};

export const isNative = ({ file }: Edit): boolean => /\.(cc|h)$/.test(file);

function pathOf(home: string, edit: Edit): string {
  return join(home, isNative(edit) ? edit.file : `out/${edit.file}.js`);
}

/** The changed files by their paths; undefined if the mutant is stale. */
export function applyMutant(home: string, mutant: Mutant): Map<string, string> | undefined {
  const changed = new Map<string, string>();
  for (const edit of [mutant, ...(mutant.also ?? [])]) {
    const path = pathOf(home, edit);
    const pieces = (changed.get(path) ?? readFileSync(path, 'utf8')).split(edit.was);
    if (pieces.length !== 2) return undefined;
    changed.set(path, pieces.join(edit.becomes));
  }
  return changed;
}

/** Writes the mutant into the code. Returns a function that restores it. */
export function injectMutant(home: string, mutant: Mutant): () => void {
  const changed = applyMutant(home, mutant);
  if (changed === undefined)
    throw new Error(`${mutant.id} is stale: its code must occur once in ${mutant.file}`);
  const originals = new Map([...changed.keys()].map((path) => [path, readFileSync(path, 'utf8')]));
  for (const [path, text] of changed) writeFileSync(path, text);
  return () => {
    for (const [path, text] of originals) writeFileSync(path, text);
  };
}
