/** Kills a command at each of its steps in turn, and repeats it, until one run ends by itself. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CommandResult } from './command-line.ts';

const killer = join(import.meta.dirname, 'kill-at-new-step.js');
const runsMax = 80;

/**
 * `run` runs the command once, with these further variables. Returns the output of the last run. Throws unless that
 * run succeeds, and at least one before it was killed.
 */
export async function runWithInterruptions(
  stepsFile: string,
  run: (environment: Readonly<Record<string, string>>) => Promise<CommandResult>,
): Promise<string> {
  writeFileSync(stepsFile, '');
  const environment = { NODE_OPTIONS: `--import=${killer}`, VERBATIM_TEST_STEPS: stepsFile };
  for (let runs = 1, stepsBefore = ''; runs <= runsMax; runs++) {
    const { code, stdout, stderr } = await run(environment);
    const steps = readFileSync(stepsFile, 'utf8');
    if (steps === stepsBefore) {
      if (code === 0 && runs > 1) return stdout;
      throw new Error(`run ${runs} ended with ${code}: ${stdout}${stderr}Killed at:\n${steps}`);
    }
    stepsBefore = steps;
  }
  throw new Error(`${runsMax} runs were killed at:\n${readFileSync(stepsFile, 'utf8')}`);
}
