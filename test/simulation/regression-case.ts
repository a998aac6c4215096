/**
 * One simulation run as data. A case can be sent to a worker process, shrunk, and saved as a
 * regression test.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { root } from '../support/sources.ts';
import { faultProfileOf, type RunKind } from './fault-profiles.ts';
import { type InjectedBugName, injectedBugs } from './injected-bugs.ts';
import type { ProfileOverrides } from './run-profile.ts';
import { type RunResult, simulate } from './simulate.ts';
import { otherChainPrefix } from './simulated-cluster.ts';

export type SimulationCase = {
  readonly seed: bigint;
  /** Replaces parts of the profile that the seed determines. */
  readonly profile?: ProfileOverrides;
  /** See `SimulationOptions`. */
  readonly ignored?: string;
  /** A bug that the checker is expected to find. */
  readonly injectedBug?: InjectedBugName;
};

/** Shrunk cases of earlier failures. `npm test` runs all of them. */
export const regressionCasesFolder = join(root, 'test/simulation/cases');

export function createCase(
  seed: bigint,
  kind: RunKind,
  faultModel: FaultModelName = 'byzantine',
): SimulationCase {
  const overrides = faultProfileOf(kind).drawOverrides(new SeededRandom(seed, 'mix'), faultModel);
  return { seed, profile: { faultModel, ...overrides } };
}

export function runCase(
  { seed, profile = {}, injectedBug, ignored }: SimulationCase,
  printLine?: (line: string) => void,
): Promise<RunResult> {
  return simulate(seed, {
    profile,
    ...(ignored && { ignored }),
    ...(injectedBug && { injectedBug: injectedBugs[injectedBug] }),
    ...(printLine && { printLine }),
  });
}

/**
 * The first line of a failure without numbers and hashes. Runs that fail for one reason have the
 * same kind.
 */
export function failureKindOf(failure: string): string {
  const [line = ''] = failure.split('\n');
  return line.replace(otherChainPrefix, '').replace(/\b[0-9a-f]{16,}\b|\d+/g, '…');
}

export type RegressionCase = SimulationCase & {
  /** The failure kind that the run must show. If absent, the run must pass. */
  readonly expected?: string;
};

export function regressionCaseFiles(): string[] {
  return readdirSync(regressionCasesFolder).filter((file) => file.endsWith('.json'));
}

export function readCase(path: string): RegressionCase {
  const { seed, profile, ...rest } = JSON.parse(readFileSync(path, 'utf8'));
  const byzantine = Object.entries<string>(profile.byzantine).map(
    ([id, name]) => [+id, name] as const,
  );
  return { seed: BigInt(seed), profile: { ...profile, byzantine: new Map(byzantine) }, ...rest };
}

export function writeCase(path: string, { seed, profile, ...rest }: RegressionCase): void {
  const byzantine = Object.fromEntries(profile?.byzantine ?? []);
  const json = { ...rest, seed: String(seed), profile: { ...profile, byzantine } };
  writeFileSync(path, `${JSON.stringify(json, undefined, 2).replace(shortParts, onOneLine)}\n`);
}

/** Incidents, and lists of numbers or names. */
const shortParts = /\{\s+"atMs"[^}]*\}|\[\s+[-\d"][^\]]*\]/g;

const onOneLine = (text: string): string =>
  text.replace(/\s+/g, ' ').replace('[ ', '[').replace(' ]', ']');
