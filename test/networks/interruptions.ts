/** Kills a command at each of its steps in turn, and repeats it, until one run ends by itself. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { CommandResult } from '../support/programs.ts';

const killer = join(import.meta.dirname, 'kill-at-new-step.js');
const runsMax = 80;
/** With a built checkout of an earlier version, that one makes every other run. So this version continues what it has left. */
const earlierBuild = process.env['VERBATIM_EARLIER_BUILD'];

type Run = (environment: Readonly<Record<string, string>>) => Promise<CommandResult>;

/** `run` runs the command once, with the further variables that it gets. `variables` choose the steps. */
export async function repeatUntilUnkilled(
  stepsFile: string,
  run: Run,
  variables: Readonly<Record<string, string>> = {},
): Promise<CommandResult & { readonly kills: number; readonly steps: string }> {
  writeFileSync(stepsFile, '');
  const environment = { NODE_OPTIONS: `--import=${killer}`, VERBATIM_TEST_STEPS: stepsFile };
  const countKills = (steps: string): number => steps.match(/^killed /gm)?.length ?? 0;
  for (let kills = 0; kills < runsMax; kills++) {
    const earlier = earlierBuild &&
      kills % 2 === 0 && { VERBATIM_TEST_PROGRAM: resolve(earlierBuild, 'out/deploy/cli.js') };
    const result = await run({ ...environment, ...variables, ...earlier });
    const steps = readFileSync(stepsFile, 'utf8');
    if (countKills(steps) === kills) return { ...result, kills, steps };
  }
  throw new Error(`${runsMax} runs were killed:\n${readFileSync(stepsFile, 'utf8')}`);
}

/** Returns the output of the last run. Throws unless that run succeeds, and at least one before it was killed. */
export async function runWithInterruptions(stepsFile: string, run: Run): Promise<string> {
  const { code, stdout, stderr, kills, steps } = await repeatUntilUnkilled(stepsFile, run);
  if (code === 0 && kills > 0) return stdout;
  throw new Error(`run ${kills + 1} ended with ${code}: ${stdout}${stderr}\n${steps}`);
}
