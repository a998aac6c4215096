/**
 * Counts what a decision costs at an orderer, and compares that with `test/budget/budget.json`. A *round* is one
 * submission of each client, and all work that follows from it, such as writing the ledger. The counts are the
 * means of the four orderers. They repeat, because the orderers run in lockstep on a virtual clock.
 *
 * `REWRITE=1 npm test -- cluster/budget` writes the counts to that file. Commit a rise only with its reason.
 * `node out/test/cluster/budget.test.js` also prints the functions and system calls behind the counts.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageFolder } from '../../base/version.ts';
import { withHome } from '../../bench/harness/temporary-home.ts';
import { Lockstep } from '../budget/lockstep.ts';
import { type Network, startFabricNetwork, startRestNetwork } from '../budget/networks.ts';
import { traceSystemCalls } from '../budget/system-calls.ts';

const budgetFile = join(packageFolder, 'test/budget/budget.json');
const budgets: Record<string, Record<string, number>> = JSON.parse(
  readFileSync(budgetFile, 'utf8'),
);
const isRewriting = process.env['REWRITE'] === '1';
const riseMax = 1.03;
/** A budget far above its count would let a later rise pass. A count of 0 has lost the function that it counts. */
const fallMax = 0.9;
/** The sizes of objects differ between the versions of V8. */
const hasNodeOfBudget = process.versions.node.startsWith('20.');

/** The rounds are whole checkpoint intervals, and lists are fewer only because they take longer. */
const loads = [
  { name: 'a lone transaction', clients: 1, listLength: 1, rounds: 64 },
  { name: '16 clients', clients: 16, listLength: 1, rounds: 32 },
  { name: 'a list of 100', clients: 1, listLength: 100, rounds: 32 },
] as const;
type Load = (typeof loads)[number];

/** Longer than the delay of the ledger's write. */
const settleMs = 150;

/** Each event is counted as the calls of the function that it passes once. */
const countedFunctions = {
  turns: /^orderer\/channel\/channel\.js:turn$/,
  signatures: /^ledger\/crypto\/(sodium|node)\.js:sign$/,
  verifications: /^ledger\/crypto\/key-tables\.js:slotOf$/,
};

async function runRounds(
  lockstep: Lockstep,
  network: Network,
  load: Load,
  rounds: number = load.rounds,
) {
  for (let round = 0; round < rounds; round++)
    await lockstep.runUntil(network.submit(load.clients, load.listLength));
  await lockstep.idle(settleMs);
}

/** The entries with the highest counts, for a comment. */
function formatLargest(counts: Record<string, number>, divisor: number, length: number): string {
  const entries = Object.entries(counts).sort(([, a], [, b]) => b - a);
  return entries
    .slice(0, length)
    .map(([name, count]) => `${(count / divisor).toFixed(2)} ${name}`)
    .join('\n');
}

t.setTimeout(15 * 60_000);

for (const [use, startNetwork] of [
  ['REST', startRestNetwork],
  ['Fabric', startFabricNetwork],
] as const) {
  t.test(`budget: ${use}`, (t) =>
    withHome(async ({ path }) => {
      const lockstep = new Lockstep(path);
      t.teardown(() => lockstep.close());
      const network = await startNetwork(lockstep);
      t.teardown(network.close);
      await lockstep.takeOver(network.pids);
      // Keys get their tables, and functions their code.
      for (const load of loads) await runRounds(lockstep, network, load, 16);

      for (const load of loads) {
        const name = `${use}, ${load.name}`;
        const divisor = load.rounds * network.pids.length;
        const endTrace = await traceSystemCalls(network.pids, join(path, 'trace'));
        const threads = await lockstep.count(() => runRounds(lockstep, network, load));
        const calls: Record<string, number> = {};
        for (const [name, count] of threads.flatMap((thread) => Object.entries(thread.calls)))
          calls[name] = (calls[name] ?? 0) + count;
        const sumCalls = (pattern: RegExp): number =>
          Object.entries(calls).reduce((sum, [name, n]) => sum + (pattern.test(name) ? n : 0), 0);
        const totals: Record<string, number> = { calls: sumCalls(/./) };
        if (hasNodeOfBudget)
          totals['allocatedBytes'] = threads.reduce((sum, each) => sum + each.allocatedBytes, 0);
        else t.pass(`${name}: allocatedBytes`, { skip: 'the budget is that of Node 20' });
        for (const [event, pattern] of Object.entries(countedFunctions))
          totals[event] = sumCalls(pattern);
        t.comment(formatLargest(calls, divisor, Number(process.env['TOP'] ?? 20)));
        if (typeof endTrace === 'string') t.pass(`${name}: system calls`, { skip: endTrace });
        else {
          const { byName, durableWrites } = await endTrace();
          totals['durableWrites'] = durableWrites;
          totals['systemCalls'] = Object.values(byName).reduce((sum, count) => sum + count, 0);
          t.comment(formatLargest(byName, divisor, 20));
        }

        for (const [kind, total] of Object.entries(totals)) {
          const count = Number((total / divisor).toPrecision(4));
          if (isRewriting) budgets[name] = { ...budgets[name], [kind]: count };
          const budget = budgets[name]?.[kind] ?? 0;
          const isWithin = count > fallMax * budget && count <= riseMax * budget;
          t.ok(isWithin, `${name}: ${kind} ${count}, with a budget of ${budget}`);
        }
      }
      if (isRewriting) writeFileSync(budgetFile, `${JSON.stringify(budgets, undefined, 2)}\n`);
    }),
  );
}
