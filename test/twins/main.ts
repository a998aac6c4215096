/**
 * `npm run twins`: runs all schedules of a few rounds, and 10,000 random ones of 8 rounds, which are
 * divided between the setups below. `--fault-model`, `--twin` and `--fast-path` select some of them.
 * `-- --all R` and `-- --random N --rounds R --seed S` run more. A failure is repeated with the options
 * that are printed before it, and `--schedule "…"`.
 */

import { parseArgs } from 'node:util';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { Explorer, parseSchedule } from './explorer.ts';
import { protocols } from './protocols.ts';

type Choice = {
  readonly model: FaultModelName;
  /** The replica that is doubled. */
  readonly twin: number | undefined;
  readonly fastPath: boolean;
  /** All schedules of this many rounds are run. */
  readonly allRounds: number;
};

/** The first primary, the second one and another replica are doubled in turn. */
const choices: readonly Choice[] = [
  { model: 'byzantine', twin: 0, fastPath: false, allRounds: 2 },
  { model: 'byzantine', twin: 0, fastPath: true, allRounds: 3 },
  { model: 'byzantine', twin: 1, fastPath: false, allRounds: 3 },
  { model: 'byzantine', twin: 1, fastPath: true, allRounds: 2 },
  { model: 'byzantine', twin: 2, fastPath: false, allRounds: 2 },
  { model: 'byzantine', twin: 2, fastPath: true, allRounds: 2 },
  { model: 'hybrid', twin: 0, fastPath: false, allRounds: 3 },
  { model: 'hybrid', twin: 1, fastPath: false, allRounds: 3 },
  { model: 'hybrid', twin: 2, fastPath: false, allRounds: 3 },
  { model: 'crash', twin: undefined, fastPath: false, allRounds: 4 },
];

const { values } = parseArgs({
  options: {
    all: { type: 'string' },
    random: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '8' },
    seed: { type: 'string', default: '1' },
    'fault-model': { type: 'string' },
    'fast-path': { type: 'string' },
    twin: { type: 'string' },
    schedule: { type: 'string' },
  },
});
const [random, rounds, seed] = [values.random, values.rounds, values.seed].map(Number) as [
  number,
  number,
  number,
];

const optionsOf = ({ model, twin, fastPath }: Choice): [keyof typeof values, string][] => [
  ['fault-model', model],
  ['twin', `${twin ?? 'none'}`],
  ['fast-path', fastPath ? 'on' : 'off'],
];
const nameOf = (choice: Choice): string =>
  optionsOf(choice)
    .map(([name, value]) => `--${name} ${value}`)
    .join(' ');
const selected = choices.filter((choice) =>
  optionsOf(choice).every(([name, value]) => (values[name] ?? value) === value),
);
if (selected.length === 0)
  throw new Error(`no setup has these options. There are:\n${choices.map(nameOf).join('\n')}`);

for (const choice of selected) {
  const { model, twin, fastPath } = choice;
  const explorer = new Explorer({
    protocol: protocols[model],
    n: model === 'byzantine' ? 4 : 3,
    twins: twin === undefined ? [] : [twin],
    fastPath,
  });
  process.stdout.write(`${nameOf(choice)}: `);
  if (values.schedule !== undefined) {
    explorer.replay(parseSchedule(values.schedule));
    console.log('no fork, and everything was decided');
    continue;
  }
  const startedAt = performance.now();
  const allRounds = Number(values.all ?? choice.allRounds);
  const schedules = explorer.runAll(allRounds);
  const count = Math.ceil(random / selected.length);
  for (let i = 0; i < count; i++) explorer.runRandom(seed + i, rounds);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  console.log(
    `all ${schedules} schedules of ${allRounds} rounds, and ${count} random ones of ${rounds} rounds: no fork, and everything was decided (${explorer.playedRounds} rounds run in ${seconds} s)`,
  );
}
