/** Selects the tests that may detect a mutant, the fastest first. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../support/sources.ts';
import { isNative, type Mutant } from './mutant.ts';

export type Check = {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
  /** A check that uses more CPU time is killed, and counts as failed. */
  readonly cpuSecondsMax: number;
};

function test(name: string, cpuSecondsMax = 120): Check {
  return { name, program: `test/${name}.test.js`, args: [], cpuSecondsMax };
}

/** Runs random simulations for some CPU-seconds. */
function randomSimulations(target: 'core' | 'orderers', seconds: number, file: string): Check {
  const isOfTwoPhase = /^(counter|orderer\/consensus\/two-phase)\//.test(file);
  const args = [target, String(seconds), ...(isOfTwoPhase ? ['hybrid', 'crash'] : ['byzantine'])];
  const program = 'test/mutants/random-simulations.js';
  return { name: `simulations of ${target}`, program, args, cpuSecondsMax: seconds + 60 };
}

function testsIn(folder: string): Check[] {
  return readdirSync(join(root, 'test', folder))
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => test(`${folder}/${name.replace('.test.ts', '')}`));
}

/**
 * The most effective tests come first, the slowest last. Simulations run longer than in their test.
 */
function coreChecks(file: string): Check[] {
  const [first, last] = [test('consensus/transcripts'), test('consensus/lockstep')];
  const random = [randomSimulations('core', 30, file), test('twins/twins')];
  if (file.includes('/two-phase/')) return [first, ...testsIn('consensus/two-phase'), ...random];
  const ordered = [first.name, last.name, 'consensus/core-simulation'];
  const others = testsIn('consensus').filter(({ name }) => !ordered.includes(name));
  return [first, ...others, last, ...random];
}

/** Tests in the folder that corresponds to the file's. A test with the same name comes first. */
function relatedTests(file: string): Check[] {
  const [topFolder = '', stage = '', ...nested] = file.split('/');
  if (nested.length === 0) {
    const all = testsIn(topFolder);
    const sameName = all.filter(({ name }) => name === file);
    return [...sameName, ...all.filter(({ name }) => name !== file)];
  }
  if (topFolder === 'ledger') return testsIn(`ledger/${stage}`);
  // Some simulations of whole orderers are named after a stage.
  const simulationTests = testsIn('simulation').filter(
    ({ name }) => name === `simulation/${stage}`,
  );
  return [...testsIn(stage), ...simulationTests];
}

function addonTests(file: string): string[] {
  if (file.endsWith('region-table.h')) return ['rdma-binding/tcp', 'rdma-binding/provider-tcp'];
  const [, provider] = /providers\/(\w+)\//.exec(file) ?? [];
  if (provider !== undefined)
    return [`rdma-binding/${provider}`, `rdma-binding/provider-${provider}`];
  const boardTests = file.endsWith('board.cc') ? ['rdma-binding/double-fetch'] : [];
  return [...boardTests, 'rdma-binding/provider-shm', 'transport/transport-shm'];
}

export function checksFor(mutant: Mutant): readonly Check[] {
  const { file, tests } = mutant;
  if (tests !== undefined) return tests.map((name) => test(name));
  // These tests take seconds. They hang if a check that stops a peer is missing.
  if (isNative(mutant)) return addonTests(file).map((name) => test(name, 20));
  const checks = file.startsWith('orderer/consensus/') ? coreChecks(file) : relatedTests(file);
  return [...checks, randomSimulations('orderers', 60, file)];
}
