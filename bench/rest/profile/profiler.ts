/**
 * Measures on what the orderers of a bench spend their CPU time. With `--cpu-prof`, V8 samples each
 * thread with JavaScript until it ends. The kernel counts the time of each thread.
 */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { Failure } from '../../../base/failure.ts';
import type { LaunchOptions } from '../../../cli/supervisor/supervisor.ts';
import { startThreadClocks, sum } from '../../harness/usage.ts';
import { nowMicros } from '../timeline/events.ts';
import { folderVariable, type ThreadNote } from './agent.ts';
import { countSamples } from './stages.ts';

const nativeStages = {
  helper: 'compilation, and garbage collection in the background',
  pool: "files (Node's thread pool)",
  other: 'LevelDB and other native threads',
};
/** The thread of V8's profiler itself, which an orderer has only here. */
const profilerThread = /^v8:Prof/;
/** Half of V8's default rate, because four orderers are profiled on the same cores. */
const samplingIntervalMicros = 2_000;

const folderIn = (home: string): string => join(home, 'profile');

/** Makes the orderers of the network in `home` write profiles. */
export function prepareProfiles(home: string): LaunchOptions {
  if (!Reflect.get(process.features, 'require_module'))
    throw new Failure('failed', '--profile needs Node 20.19, 22.12 or a later version.');
  mkdirSync(folderIn(home));
  return {
    moreNodeOptions: [
      '--cpu-prof',
      `--cpu-prof-dir=${folderIn(home)}`,
      `--cpu-prof-interval=${samplingIntervalMicros}`,
      `--require=${join(import.meta.dirname, 'agent.js')}`,
    ],
    environment: { [folderVariable]: folderIn(home) },
  };
}

/**
 * Begins the profiled time of these orderers, and returns a function that ends it. That in turn returns a function
 * that reads the profile, for which the orderers must have stopped.
 */
export function startProfile(home: string, pids: readonly number[]) {
  const [readClocks, startMicros] = [startThreadClocks(pids), nowMicros()];
  return () => {
    const threads = readClocks().filter(({ name }) => !profilerThread.test(name));
    const endMicros = nowMicros();
    return () => divideTime(threads, readSamples(folderIn(home), startMicros, endMicros));
  };
}

export type CpuProfile = ReturnType<typeof divideTime>;

/** CPU µs of all orderers together: by stage, and of system calls, which are part of the stages, too. */
function divideTime(
  threads: ReturnType<ReturnType<typeof startThreadClocks>>,
  samples: ReturnType<typeof readSamples>,
) {
  const stages = new Map<string, number>();
  for (const { tid, cpuMicros } of threads) {
    const counts = samples.get(tid) ?? wholly(nativeStages.other);
    const total = sum([...counts.values()]) || 1;
    for (const [stage, count] of counts)
      stages.set(stage, (stages.get(stage) ?? 0) + (cpuMicros * count) / total);
  }
  return { stages, kernelMicros: sum(threads.map(({ systemMicros }) => systemMicros)) };
}

/** In place of the samples of a thread that has one stage. */
const wholly = (stage: string) => new Map([[stage, 1]]);

/** The number of samples by thread ID and stage. */
function readSamples(folder: string, startMicros: number, endMicros: number) {
  const files = readdirSync(folder);
  const readJson = (file: string) => JSON.parse(readFileSync(join(folder, file), 'utf8'));
  const samples = new Map<number, ReadonlyMap<string, number>>();
  for (const note of files.filter((file) => file.endsWith('.json'))) {
    // Node names a profile `CPU.<date>.<time>.<pid>.<ID of the thread>.<number>.cpuprofile`.
    const file = files.find((name) => note === `${name.split('.').slice(3, 5).join('.')}.json`);
    if (file === undefined) throw new Failure('failed', 'An orderer did not write its profile.');
    const { tid, helperTids, poolTids }: ThreadNote = readJson(note);
    samples.set(tid, countSamples(nodesBetween(readJson(file), startMicros, endMicros)));
    for (const helper of helperTids) samples.set(helper, wholly(nativeStages.helper));
    for (const worker of poolTids) samples.set(worker, wholly(nativeStages.pool));
  }
  if (samples.size === 0) throw new Failure('failed', 'The orderers did not load the profiler.');
  return samples;
}

/** The nodes of a profile, with the samples of this time only. */
function nodesBetween(profile: Profiler.Profile, startMicros: number, endMicros: number) {
  const { nodes, samples = [], timeDeltas = [] } = profile;
  const hits = new Map<number, number>();
  let micros = profile.startTime;
  for (const [index, id] of samples.entries()) {
    micros += timeDeltas[index]!;
    if (micros >= startMicros && micros < endMicros) hits.set(id, (hits.get(id) ?? 0) + 1);
  }
  return nodes.map((node) => ({ ...node, hitCount: hits.get(node.id) }));
}
