/**
 * `npm run twins`: runs all schedules of 3 rounds, and 10,000 random ones of 8 rounds, with the
 * first primary, the second one and another replica doubled. They are split between runs with and
 * without the fast path, unless `--fast-path on` or `off` is given.
 * `-- --all R` and `-- --random N --rounds R --seed S` run more; `-- --twin T --schedule "…"` repeats
 * the schedule of a failure. `--protocol` selects one of `protocols.ts`.
 */

import { parseArgs } from 'node:util';
import { Explorer, parseSchedule } from './explorer.ts';
import { protocols } from './protocols.ts';

const { values } = parseArgs({
  options: {
    all: { type: 'string', default: '3' },
    random: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '8' },
    seed: { type: 'string', default: '1' },
    protocol: { type: 'string', default: 'pbft' },
    'fast-path': { type: 'string', default: 'split' },
    twin: { type: 'string' },
    schedule: { type: 'string' },
  },
});
const protocol = protocols[values.protocol];
if (protocol === undefined) throw new Error(`there is no protocol "${values.protocol}"`);
const n = 4;
const [all, random, rounds, seed] = [values.all, values.random, values.rounds, values.seed].map(
  Number,
) as [number, number, number, number];
const twins = values.twin === undefined ? [0, 1, 2] : [Number(values.twin)];

const mode = values['fast-path'];
if (!['on', 'off', 'split'].includes(mode)) throw new Error('--fast-path must be on, off or split');
const settings = mode === 'split' ? [false, true] : [mode === 'on'];
const setups = twins.flatMap((twin) => settings.map((fastPath) => ({ twin, fastPath })));

for (const { twin, fastPath } of setups) {
  const explorer = new Explorer({ protocol, n, twins: [twin], fastPath });
  process.stdout.write(`--twin ${twin} --fast-path ${fastPath ? 'on' : 'off'}: `);
  if (values.schedule !== undefined) {
    explorer.replay(parseSchedule(values.schedule));
    console.log('no fork, and everything was decided');
    continue;
  }
  const startedAt = performance.now();
  // In a split, each twin has the long exhaustive run with one setting only.
  const allRounds = mode === 'split' && fastPath === (twin === 1) ? all - 1 : all;
  const schedules = explorer.runAll(allRounds);
  const count = Math.ceil(random / setups.length);
  for (let i = 0; i < count; i++) explorer.runRandom(seed + i, rounds);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  console.log(
    `all ${schedules} schedules of ${allRounds} rounds, and ${count} random ones of ${rounds} rounds: no fork, and everything was decided (${explorer.playedRounds} rounds run in ${seconds} s)`,
  );
}
