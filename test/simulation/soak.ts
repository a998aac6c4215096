/**
 * `npm run soak -- --minutes M` executes runs of all profiles with new random seeds until the time is
 * over: in all fault models, or in that of `--fault-model`.
 */

import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { runAll } from './batch-run.ts';
import { type FaultModelChoice, parseFaultModelChoice } from './fault-models.ts';
import { endlessRuns, faultModelsFor, type Run } from './runs.ts';

function* randomRuns(minutes: number, choice: FaultModelChoice): Generator<Run> {
  const endMs = performance.now() + minutes * 60_000;
  const seed = randomBytes(8).readBigUInt64LE();
  console.log(`Runs from seed ${seed} for ${minutes} minutes.`);
  for (const run of endlessRuns(faultModelsFor('swarm', choice), seed, { attacksPerRound: 2 })) {
    if (performance.now() >= endMs) return;
    yield run;
  }
}

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    'fault-model': { type: 'string', default: 'mixed' },
  },
});
const minutes = Number(values.minutes);
if (!(minutes > 0)) throw new RangeError('--minutes must be more than 0');
const runs = randomRuns(minutes, parseFaultModelChoice(values['fault-model']));
process.exitCode = (await runAll(runs, { jobs: availableParallelism() })) ? 0 : 1;
