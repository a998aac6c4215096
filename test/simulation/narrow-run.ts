/** Measures a cluster on narrow links: clients with large transactions at one orderer, and one with small ones at another. */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import type { LinkRates } from './narrow-links.ts';
import { Scenario } from './scenario.ts';
import type { SimulationOptions } from './simulate.ts';
import { timedProfile } from './timed-run.ts';

export type NarrowLoad = {
  readonly linkRates: LinkRates;
  readonly clients: number;
  readonly bytes: number;
  /** The orderer of those clients. Orderer 0 is the primary. */
  readonly origin: number;
  readonly faultModel?: FaultModelName;
  readonly viewTimeoutTicks?: number;
  readonly attacks?: SimulationOptions['attacks'];
  /** The number of large transactions after which the load ends. */
  readonly count?: number;
  /** Is called before the load begins. */
  readonly prepare?: (scenario: Scenario) => Promise<void>;
};

const median = (values: number[]): number => values.sort((a, b) => a - b)[values.length >> 1]!;

/** The round trip between any two orderers takes 40 ms. */
export async function runOnNarrowLinks(load: NarrowLoad) {
  const { linkRates, clients, bytes, origin, faultModel = 'byzantine', attacks = new Map() } = load;
  const { count = Math.max(16, 2 * clients) } = load;
  const n = faultModel === 'byzantine' ? 4 : 3;
  const profile = {
    ...timedProfile(faultModel, n),
    linkRates,
    distanceMs: 20,
    viewTimeoutTicks: load.viewTimeoutTicks,
    writers: 'listed' as const,
  };
  const scenario = await Scenario.start({ profile: { ...profile, isUndisturbed: false }, attacks });
  const { eventQueue } = scenario.cluster;
  const sleep = (ms: number) => new Promise<void>((resolve) => eventQueue.schedule(ms, resolve));
  const submit = (id: number, dataBytes: number) =>
    scenario.clients.submitAndWait(scenario.orderers[id]!, 1, dataBytes);
  const { network } = scenario.cluster.epochNetworks.networkOf(scenario.cluster.genesisEpoch);
  const countBytes = (): number =>
    scenario.orderers.reduce((sum, { id }) => sum + network.transportOf(id)!.sentBytes, 0);

  let latencies: number[] = [];
  let isOver = false;
  void (async () => {
    for (; !isOver; await sleep(30)) {
      const startMs = scenario.now;
      if (await submit(origin === n - 1 ? 1 : n - 1, 100)) latencies.push(scenario.now - startMs);
    }
  })();
  await scenario.advance(1000);
  const idleMs = median(latencies);
  await load.prepare?.(scenario);
  latencies = [];

  const start = { ms: scenario.now, bytes: countBytes(), view: scenario.view };
  const counts = { begun: 0, certified: 0, rejected: 0 };
  for (let client = 0; client < clients; client++)
    void (async () => {
      while (counts.begun < count) {
        counts.begun++;
        if (await submit(origin, bytes)) {
          counts.certified++;
          continue;
        }
        counts.begun--;
        counts.rejected++;
        await sleep(1000);
      }
    })();
  await scenario.waitUntil('the load is certified', () => counts.certified === count, 10);
  isOver = true;
  const ms = scenario.now - start.ms;
  const neededBytes = (n - 1) * count * bytes;
  const smallMs = { median: median(latencies), longest: Math.max(...latencies) };
  await scenario.advance(3000);
  return {
    scenario,
    /** The bytes that all orderers have sent, divided by one copy for each of the others. */
    copies: (countBytes() - start.bytes) / neededBytes,
    /** The rate, as a share of what the uplink of the origin allows. */
    share: neededBytes / (125 * linkRates.up[origin % linkRates.up.length]! * ms),
    idleMs,
    smallMs,
    viewChanges: scenario.view - start.view,
    rejected: counts.rejected,
  };
}
