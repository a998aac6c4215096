/**
 * The bound on the state of a correct orderer, and the floods with which the adversary tries to exceed it.
 * The bound follows from the settings alone, so it does not grow with the length of a run.
 */
import { copyIntervalMs } from './adversary/adversary.ts';
import type { Flood } from './adversary/mutation.ts';
import type { RunProfile } from './run-profile.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';
import type { StateSize } from './state-size.ts';

const firstCopies = 24;
/** Items for each copy. Less growth than this is not told from noise. */
const noticedPace = 0.5;

function stateBoundOf(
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
function checkStateSize(cluster: SimulatedCluster, orderer: SimulatedOrderer): number {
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
 * Sends all floods of the profile to one correct orderer. A flood that makes its state grow goes on while the
 * growth keeps its pace: so the state either levels off, or exceeds its bound.
 */
export async function flood(cluster: SimulatedCluster, victim: SimulatedOrderer): Promise<void> {
  const { floods = [] } = cluster.profile;
  let items = checkStateSize(cluster, victim);
  /** Returns the items by which the state has grown for each copy. */
  const send = async (some: readonly Flood[], from: number, to: number): Promise<number> => {
    for (const each of some) {
      cluster.orderers[each.ordererId]?.adversary?.flood?.(each, victim.id, from, to);
      await cluster.run((to - from) * copyIntervalMs + 2);
    }
    const before = items;
    items = checkStateSize(cluster, victim);
    return (items - before) / (to - from);
  };
  // At first all together, because most floods have no effect, and a measurement is slow.
  if (floods.length === 0 || (await send(floods, 0, firstCopies)) < noticedPace) return;
  for (const each of floods) {
    let paceMin = noticedPace;
    for (let from = firstCopies; cluster.failures.length === 0; from *= 3) {
      const pace = await send([each], from, 3 * from);
      if (pace < paceMin) break;
      paceMin = Math.max(noticedPace, 0.7 * pace);
    }
  }
}
