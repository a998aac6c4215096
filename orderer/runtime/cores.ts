/**
 * With the setting `bindToCore`, keeps the main thread on one core if the orderers of a machine outnumber its
 * cores. They wake each other several times for a decision, and Linux runs each on whichever core is free at
 * that moment. So every core's cache has to hold all orderers, instead of its share of them.
 *
 * With four orderers on two cores, one client waits a third less, but lists get half the rate. The setting
 * is off by default, because a bound orderer is four times slower if another program occupies its core.
 *
 * The journal's thread gets the same core, because the main thread waits for it. A new thread would inherit
 * that core, so lasting ones are started through `withAllCores`.
 */
import { sharedUrgentWrites } from '../../base/io/urgent-writes.ts';
import { nativeSystem } from '../../native/system.ts';

/** Among the cores that the process may use. Undefined in a thread that is not bound. */
let boundIndex: number | undefined;

/** The index of the core for the orderer `id`. Undefined if each orderer can have a core of its own. */
export function chooseCore(
  id: number,
  localIds: readonly number[],
  cores: number,
): number | undefined {
  if (cores < 2 || localIds.length <= cores) return undefined;
  return localIds.filter((other) => other < id).length % cores;
}

/**
 * Call in the main thread when the orderer has started, and with it the threads of libuv's pool. Returns
 * the index of the core if the thread is bound.
 */
export function bindToCore(id: number, localIds: readonly number[]): number | undefined {
  const cores = nativeSystem?.cores;
  if (cores === undefined) return undefined;
  // Not `machine.cores`, which a quota of CPU time lowers while it leaves all cores to choose from.
  const index = chooseCore(id, localIds, cores.count());
  if (index === undefined || !cores.bind(index)) return undefined;
  boundIndex = index;
  sharedUrgentWrites()?.followEventLoop();
  return index;
}

/** The threads that `startThreads` starts may use all cores of the process. */
export function withAllCores<Result>(startThreads: () => Result): Result {
  if (boundIndex === undefined) return startThreads();
  const { cores } = nativeSystem!;
  cores.unbind();
  try {
    return startThreads();
  } finally {
    cores.bind(boundIndex);
  }
}
