/** One run: a network, its clients, and faults in the order that the seed chooses, until the time is over. */
import { Client } from './client.ts';
import { type FaultName, faults, type Stage, scrubUntilIntact } from './faults.ts';
import { Healing } from './healing.ts';
import type { History } from './history.ts';
import { channels, duplicateWindow, Network, type NetworkOptions } from './network.ts';
import { Random } from './random.ts';
import { Workload } from './workload.ts';

export type RunOptions = NetworkOptions & {
  readonly seed: string;
  /** No fault begins after this time, which counts from the first one. */
  readonly durationMs: number;
  readonly faultNames: readonly FaultName[];
};

export type RunResult = {
  readonly history: History;
  /** How often each step of a fault was taken. */
  readonly steps: ReadonlyMap<string, number>;
  /** Why the run has ended early: the network was stuck, an orderer has exited, or a command has failed. */
  readonly failure: Error | undefined;
};

export async function run(options: RunOptions): Promise<RunResult> {
  const keptOf = (name: string) =>
    options.isPruning && name === 'second' ? duplicateWindow : undefined;
  const history: History = {
    channels: channels.map((name) => ({
      name,
      keptTransactions: keptOf(name),
      blocks: [],
      gaps: [],
      unsearchableAt: {},
    })),
    operations: [],
    healings: [],
    warnings: [],
  };
  const steps = new Map<string, number>();
  const network = new Network(options);
  const kill = (): void => network.kill();
  process.on('exit', kill);
  let workload: Workload | undefined;
  let failure: unknown;
  try {
    await network.create();
    const client = new Client(network, history);
    workload = new Workload(network, client, options.seed);
    const healing = new Healing(network, client, workload);
    const note: Stage['note'] = (step, orderers) => {
      steps.set(step, (steps.get(step) ?? 0) + 1);
      const time = `${new Date().toISOString().slice(11, 23)} ${performance.now().toFixed(0)}`;
      console.log(`  ${time}  ${step} ${orderers.join(' ')}`);
    };
    await injectFaults(options, { network, workload, note }, healing);
    await workload.stop();
    await healing.awaitAdmitted();
  } catch (error) {
    failure = error;
  }
  await workload?.stop();
  await network.close();
  process.off('exit', kill);
  history.warnings.push(...network.warnings);
  return { history, steps, failure: (failure ?? workload?.failure) as Error | undefined };
}

/** Each fault has its turn before one comes again. */
async function injectFaults(
  { seed, durationMs, faultNames, faultModel }: RunOptions,
  parts: Pick<Stage, 'network' | 'workload' | 'note'>,
  healing: Healing,
): Promise<void> {
  const { network } = parts;
  const names = faultNames.filter((name) => name !== 'counter' || faultModel === 'hybrid');
  const order = new Random(`${seed} ${faultModel}`);
  await healing.heal();
  const deadline = performance.now() + durationMs;
  for (let count = 0, due: FaultName[] = []; performance.now() < deadline; count++) {
    if (due.length === 0) due = order.shuffle(names);
    const random = new Random(`${seed} ${faultModel} ${count}`);
    const stage: Stage = { ...parts, random, damaged: new Set() };
    await faults[due.pop() as FaultName](stage);
    await healing.heal();
    for (const id of stage.damaged) await scrubUntilIntact(network, id);
  }
}
