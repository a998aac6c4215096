/**
 * Measures throughput and latency under more load than the orderers can order, compared with the
 * time before and after.
 */
import { Client } from '../../api/client/client.ts';
import { apiUrl, type Network } from '../../cli/network/home.ts';
import type { LoadOptions, RunConditions } from '../conditions.ts';
import { LoadProcesses } from '../harness/load-processes.ts';
import { type Measurement, measureLoad, watchLoad } from '../harness/measure.ts';
import { createLoadPlans } from '../load-plans.ts';
import { createOverloadReport, type OverloadReport } from '../report.ts';
import type { RunTiming } from '../runs.ts';
import type { BenchNetwork } from './network.ts';

/** Seconds of the measurements before and after the overload. */
const baselineSeconds = 10;
/** Seconds after the overload until the last measurement begins. */
const recoverySeconds = 5;

export async function runOverload(
  benchNetwork: BenchNetwork,
  conditions: RunConditions,
  options: LoadOptions,
  clientFactor: number,
  { warmupSeconds, seconds }: RunTiming,
): Promise<OverloadReport> {
  const { network } = benchNetwork;
  const measureNormalLoad = async (phase: string, warmupSeconds: number): Promise<Measurement> => {
    const load = await LoadProcesses.open(createLoadPlans(network, conditions, options, 0));
    load.start();
    await watchLoad(load, warmupSeconds, phase);
    return measureLoad(benchNetwork, load, baselineSeconds);
  };
  const before = await measureNormalLoad('Warming up', warmupSeconds);
  const viewBefore = await highestView(network);
  const overloadOptions = { ...options, connections: clientFactor * options.connections };
  const load = await LoadProcesses.open(createLoadPlans(network, conditions, overloadOptions, 0));
  load.start();
  const during = await measureLoad(benchNetwork, load, seconds, 'Overload');
  const after = await measureNormalLoad('After the overload', recoverySeconds);
  const viewChanges = (await highestView(network)) - viewBefore;
  return createOverloadReport(
    conditions,
    options,
    clientFactor,
    { before, during, after },
    viewChanges,
  );
}

async function highestView(network: Network): Promise<number> {
  const clients = network.orderers.map((id) => new Client({ orderers: [apiUrl(network, id)] }));
  const clusters = await Promise.all(clients.map((client) => client.cluster()));
  return Math.max(...clusters.map(({ view }) => Number(view)));
}
