/**
 * The bound on the state of a correct orderer, and the floods with which the adversary tries to exceed it.
 * The bound follows from the settings alone, so it does not grow with the length of a run.
 */
import { copyIntervalMs } from './adversary/adversary.ts';
import type { RunProfile } from './run-profile.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';
import type { StateSize } from './state-size.ts';

const firstCopies = 24;

export function stateBoundOf(
  { n, poolBytesMax }: Pick<RunProfile, 'n' | 'poolBytesMax'>,
  { window, duplicateWindow }: { readonly window: number; readonly duplicateWindow: number },
): Pick<StateSize, 'items' | 'bytes'> {
  return {
    // For each peer: what it may have in each sequence of the window, and the lists of constant length.
    items: n * (60 * window + 4000) + 4 * duplicateWindow,
    // The batches of each origin, the envelope IDs, and the digests in all those items.
    bytes: n * (4 * poolBytesMax + 4096 * window + 2 ** 19) + 128 * duplicateWindow,
  };
}

/** Adds a failure if the state of this orderer exceeds its bound. Returns the number of its items. */
export function checkStateSize(cluster: SimulatedCluster, orderer: SimulatedOrderer): number {
  const [size, { channel }] = [orderer.measureState(), orderer];
  if (size === undefined || channel === undefined) return 0;
  const { consenters, settings } = channel.config;
  const bound = stateBoundOf({ ...cluster.profile, n: consenters.length }, settings);
  for (const unit of ['items', 'bytes'] as const) {
    if (size[unit] <= bound[unit]) continue;
    const where = unit === 'items' ? `, most of them in ${size.largestPart}` : '';
    cluster.addFailure(
      `orderer ${orderer.id} keeps ${size[unit]} ${unit}${where}: its bound is ${bound[unit]}`,
    );
  }
  return size.items;
}

/**
 * Sends all floods of the profile to one correct orderer. While that makes its state grow, they are sent
 * again with four times as many copies: so the state either stops growing, or exceeds its bound.
 */
export async function flood(cluster: SimulatedCluster, victim: SimulatedOrderer): Promise<void> {
  let floods = cluster.profile.floods ?? [];
  let items = checkStateSize(cluster, victim);
  for (let [from, to] = [0, firstCopies]; floods.length > 0; [from, to] = [to, 4 * to]) {
    const growing = [];
    // The first time all at once, because most floods have no effect, and a measurement is slow.
    for (const group of from === 0 ? [floods] : floods.map((each) => [each])) {
      if (cluster.failures.length > 0) return;
      for (const each of group) {
        cluster.orderers[each.ordererId]?.adversary?.flood(each, victim.id, from, to);
        await cluster.run((to - from) * copyIntervalMs + 2);
      }
      const before = items;
      items = checkStateSize(cluster, victim);
      if (items - before > to - from) growing.push(...group);
    }
    floods = growing;
  }
}
