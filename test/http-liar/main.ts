/**
 * `npm run http-liar` runs commands, the client library and gateways against real orderers, of which one tells a
 * single lie. Each use runs once with the truth, which shows its routes, and then with each lie about them.
 *
 *   [situation …]      of `situations.ts`; default: all
 *   --minutes 2        a sample, with each kind of lie and each use in turn; default: all lies
 *   --situations 2     only so many situations, which the seed chooses
 *   --seed 1           the order of the lies. One seed in four makes the liar the last orderer that clients know
 *   --use, --lie       only those whose names match this regular expression
 *   --verbose          print each run
 *   --bail             end at the first broken promise, with a line of JSON for `npm run mutants:search`
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { SeededRandom } from '../support/seeded-random.ts';
import type { Lie } from './liar.ts';
import { enumerateLies } from './lies.ts';
import { LiarNetwork, victimId, witnessIds } from './network.ts';
import { situations } from './situations.ts';
import type { Use } from './uses.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    minutes: { type: 'string', default: 'Infinity' },
    situations: { type: 'string', default: 'Infinity' },
    seed: { type: 'string', default: '1' },
    use: { type: 'string', default: '' },
    lie: { type: 'string', default: '' },
    bail: { type: 'boolean' },
    verbose: { type: 'boolean' },
  },
});
/** Longer than a command waits for an orderer. A restart may do so at each of its steps. */
const runMsMax = ({ name }: Run): number => (name.includes('restart') ? 900_000 : 150_000);
/** Each run adds blocks, so a situation is built again after this many. */
const runsPerNetwork = 300;
const seed = BigInt(values.seed);
const random = new SeededRandom(seed, 'lies');
const counts = { passed: 0, failed: 0 };
let finding: { readonly failure: string; readonly replay: readonly string[] } | undefined;
let current: LiarNetwork | undefined;

type Run = { readonly name: string; readonly use: Use; readonly lie?: Lie };

const shuffle = <T>(list: readonly T[]): T[] =>
  list
    .map((item) => ({ item, key: random.next() }))
    .sort((a, b) => a.key - b.key)
    .map(({ item }) => item);

/** Takes a lie of each kind for each use, and then the next ones. Otherwise a sample would have only false fields. */
function inTurns(runs: readonly Run[]): Run[] {
  const turns = new Map<string, number>();
  const numbered = shuffle(runs).map((run) => {
    const group = `${run.name} ${run.lie?.kind}`;
    turns.set(group, (turns.get(group) ?? 0) + 1);
    return { run, turn: turns.get(group)! };
  });
  return shuffle(numbered)
    .sort((a, b) => a.turn - b.turn)
    .map(({ run }) => run);
}

const exactly = (text: string): string => `^${text.replaceAll(/[.*{}]/g, '\\$&')}$`;
const describe = ({ name, lie }: Run): string => `${name} | ${lie?.name ?? 'no lie'}`;

/** Resolves to the routes that were used. */
async function carryOut(situation: string, network: LiarNetwork, run: Run) {
  const { liar, commands } = network;
  const startMs = performance.now();
  let routes: Parameters<typeof enumerateLies>[1] = new Map();
  async function underLie<T>(work: () => Promise<T>): Promise<T> {
    const ended = new AbortController();
    const timeout = sleep(runMsMax(run), undefined, ended).then(() => {
      commands.close();
      throw new Error('it does not end');
    });
    liar.tell(run.lie);
    try {
      return await Promise.race([work(), timeout]);
    } finally {
      ended.abort();
      routes = new Map(liar.usedRoutes);
      liar.tell();
    }
  }
  const failure = await run.use(network, underLie).then(
    () => undefined,
    (error: Error) => error,
  );
  const line = `${situation} | ${describe(run)} | ${Math.round(performance.now() - startMs)} ms`;
  counts[failure ? 'failed' : 'passed']++;
  const why = failure?.message.replaceAll(/[\s\p{Cc}]+/gu, ' ').slice(0, 500);
  if (failure) console.log(`BROKEN ${line} | ${why}`);
  else if (values.verbose) console.log(`ok ${line}`);
  if (failure && values.bail) {
    const filters = ['--use', exactly(run.name), '--lie', exactly(run.lie?.name ?? '')];
    const replay = [situation, '--bail', '--seed', values.seed, ...filters];
    finding = { failure: `${run.name}, ${run.lie?.name ?? 'no lie'}: ${why}`, replay };
    await finish();
  }
  return routes;
}

/** Runs lies that are not in `done` on a new network. Resolves to the number of those that are left. */
async function searchNetwork(situation: string, done: Set<string>, endMs: number): Promise<number> {
  const network = await LiarNetwork.create();
  current = network;
  await network.start();
  await network.supervisor.waitUntilReady();
  await network.liar.learnRoutes();
  const uses = await situations[situation]!(network);
  const victims = { other: victimId, relayUrl: network.urlOf(witnessIds[0]) };
  const runs: Run[] = [];
  for (const [name, use] of Object.entries(uses).filter(([name]) => name.match(values.use))) {
    const routes = await carryOut(situation, network, { name, use });
    for (const lie of enumerateLies(network.liar, routes, victims))
      if (lie.name.match(values.lie)) runs.push({ name, use, lie });
  }
  if (seed % 4n === 0n) network.liarIndex = network.ids.length - 1;
  const isLeft = (run: Run): boolean => !done.has(describe(run));
  for (const run of inTurns(runs.filter(isLeft)).slice(0, runsPerNetwork)) {
    await carryOut(situation, network, run);
    done.add(describe(run));
    if (performance.now() >= endMs) break;
  }
  current = undefined;
  await network.close();
  return runs.filter(isLeft).length;
}

async function finish(code = counts.failed > 0 || counts.passed === 0 ? 1 : 0): Promise<never> {
  console.log(`${counts.passed} passed, ${counts.failed} failed`);
  const network = current;
  current = undefined;
  await network?.close();
  if (values.bail) console.log(JSON.stringify({ runs: counts.passed + counts.failed, ...finding }));
  process.exit(code);
}

const known = Object.keys(situations);
if (!positionals.every((name) => known.includes(name)) || !(Number(values.minutes) > 0)) {
  console.error(`The situations are ${known.join(', ')}. --minutes takes a positive number.`);
  process.exit(2);
}
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void finish(130));
process.on('uncaughtException', (error) => {
  console.error(error);
  void finish(1);
});
const chosen = (positionals.length > 0 ? positionals : shuffle(known)).slice(
  0,
  Number(values.situations),
);
for (const [index, situation] of chosen.entries()) {
  const endMs = (60_000 * Number(values.minutes) * (index + 1)) / chosen.length;
  const done = new Set<string>();
  let left = 0;
  do left = await searchNetwork(situation, done, endMs);
  while (left > 0 && performance.now() < endMs);
  console.log(`${situation}: ${done.size} of ${done.size + left} lies`);
}
await finish();
