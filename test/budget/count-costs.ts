/**
 * Counts what a *round* costs at an orderer: one submission of each client, with its share of the ticks and of the
 * writes to the ledger. The counts are the means of the four orderers.
 */
import { join } from 'node:path';
import { withHome } from '../../bench/harness/temporary-home.ts';
import { Lockstep } from './lockstep.ts';
import type { Network } from './networks.ts';
import { traceSystemCalls } from './system-calls.ts';

export type Counts = Record<string, number>;

export type Costs = {
  readonly counts: Counts;
  /** The functions and system calls behind the counts. */
  readonly details: Counts;
  /** Why counts are missing. */
  readonly omissions: readonly string[];
};

/** A round begins in each period, which is about as long as on a fast machine. */
const loads = [
  { name: 'a lone transaction', clients: 1, listLength: 1, periodMs: 2.5 },
  { name: '16 clients', clients: 16, listLength: 1, periodMs: 5 },
  { name: 'a list of 100', clients: 1, listLength: 100, periodMs: 5 },
] as const;
type Load = (typeof loads)[number];

/** In this time keys get their tables, and functions their code. */
const warmUpMs = 40;
/** With the ticks of `settle`, that is two intervals of the status messages, whose phase differs from run to run. */
const countedMs = 160;

/** Each event is counted as the calls of the function that it passes once. */
const countedFunctions = {
  calls: /./,
  turns: /^orderer\/channel\/channel\.js:turn$/,
  signatures: /^ledger\/crypto\/(sodium|node)\.js:sign$/,
  verifications: /^ledger\/crypto\/key-tables\.js:slotOf$/,
};

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

async function runRounds(lockstep: Lockstep, network: Network, load: Load, ms: number) {
  for (let round = 0; round < ms / load.periodMs; round++)
    await lockstep.runUntil(network.submit(load.clients, load.listLength), load.periodMs);
  await lockstep.settle();
}

async function countLoad(lockstep: Lockstep, network: Network, load: Load, traceFile: string) {
  const endTrace = await traceSystemCalls(network.pids, traceFile);
  const threads = await lockstep.count(() => runRounds(lockstep, network, load, countedMs));
  const totals: Counts = {};
  const details: Counts = {};
  const omissions: string[] = [];
  for (const [name, count] of threads.flatMap(({ calls }) => Object.entries(calls)))
    details[name] = (details[name] ?? 0) + count;
  for (const [event, pattern] of Object.entries(countedFunctions))
    totals[event] = sum(
      Object.keys(details).map((name) => (pattern.test(name) ? details[name]! : 0)),
    );

  if (process.versions.node.startsWith('26.'))
    totals['allocatedBytes'] = sum(threads.map(({ allocatedBytes }) => allocatedBytes));
  else omissions.push('the allocated bytes are those of Node 26, whose objects have other sizes');

  if (typeof endTrace === 'string') omissions.push(endTrace);
  else {
    const { byName, durableWrites } = await endTrace();
    totals['durableWrites'] = durableWrites;
    totals['systemCalls'] = sum(Object.values(byName));
    Object.assign(details, byName);
  }

  const divisor = (countedMs / load.periodMs) * network.pids.length;
  const toMeans = (counts: Counts): Counts =>
    Object.fromEntries(
      Object.entries(counts).map(([name, count]) => [
        name,
        Number((count / divisor).toPrecision(4)),
      ]),
    );
  return { counts: toMeans(totals), details: toMeans(details), omissions };
}

/** Starts a network, and returns the costs of each load by its name. */
export function countCosts(
  startNetwork: (lockstep: Lockstep) => Promise<Network>,
): Promise<Map<string, Costs>> {
  return withHome(async ({ path }) => {
    const lockstep = new Lockstep(path);
    let network: Network | undefined;
    try {
      network = await startNetwork(lockstep);
      await lockstep.takeOver(network.pids);
      for (const load of loads) await runRounds(lockstep, network, load, warmUpMs);
      const costs = new Map<string, Costs>();
      for (const load of loads)
        costs.set(load.name, await countLoad(lockstep, network, load, join(path, 'trace')));
      return costs;
    } finally {
      lockstep.close();
      await network?.close();
    }
  });
}
