/**
 * `npm run soak -- --minutes M` executes runs of all protocols and profiles with new random seeds until the time
 * is over.
 */

import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { type Run, runAll } from './batch-run.ts';
import { type FaultProfileName, faultProfiles } from './fault-profiles.ts';
import { protocols } from './protocols.ts';

function* randomRuns(minutes: number): Generator<Run> {
  const endMs = performance.now() + minutes * 60_000;
  const profileNames = Object.keys(faultProfiles) as FaultProfileName[];
  let seed = randomBytes(8).readBigUInt64LE();
  console.log(`Runs from seed ${seed} for ${minutes} minutes.`);
  while (performance.now() < endMs)
    for (const protocol of Object.keys(protocols))
      for (const kind of profileNames) yield { kind, protocol, seed: seed++ % 2n ** 64n };
}

const { values } = parseArgs({ options: { minutes: { type: 'string', default: '10' } } });
const minutes = Number(values.minutes);
if (!(minutes > 0)) throw new RangeError('--minutes must be more than 0');
process.exitCode = (await runAll(randomRuns(minutes), availableParallelism())) ? 0 : 1;
