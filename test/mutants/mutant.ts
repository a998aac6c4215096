/**
 * A mutant is a deliberate bug: it replaces one piece of compiled code, or of the addon's source.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export type Mutant = {
  /** Permanent ID. Numbers are never reused. */
  readonly id: `M${number}`;
  /** What the changed code does, such as "counts q−1 PREPAREs as a quorum". */
  readonly bug: string;
  /** Compiled file without `.js`, or a source file of the addon with its extension. */
  readonly file: string;
  /** The original code. It must occur exactly once. */
  readonly was: string;
  readonly becomes: string;
  /** The test files that must detect it, such as `api/access`. By default, `checks.ts` selects them. */
  readonly tests?: readonly string[];
};

/** A known bug without a mutant, and why there is none. */
export type OmittedMutant = {
  readonly id: `M${number}`;
  readonly bug: string;
  readonly why: string;
};

export const isNative = ({ file }: Mutant): boolean => /\.(cc|h)$/.test(file);

function pathOf(home: string, mutant: Mutant): string {
  return join(home, isNative(mutant) ? mutant.file : `out/${mutant.file}.js`);
}

/** The changed file; undefined if the mutant is stale. */
export function applyMutant(home: string, mutant: Mutant): string | undefined {
  const pieces = readFileSync(pathOf(home, mutant), 'utf8').split(mutant.was);
  return pieces.length === 2 ? pieces.join(mutant.becomes) : undefined;
}

/** Writes the mutant into the code. Returns a function that restores it. */
export function injectMutant(home: string, mutant: Mutant): () => void {
  const path = pathOf(home, mutant);
  const text = readFileSync(path, 'utf8');
  const changed = applyMutant(home, mutant);
  if (changed === undefined)
    throw new Error(`${mutant.id} is stale: its code must occur once in ${mutant.file}`);
  writeFileSync(path, changed);
  return () => writeFileSync(path, text);
}
