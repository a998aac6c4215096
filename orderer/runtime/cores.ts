/**
 * Keeps the main thread on one core if the orderers of a machine outnumber its cores. They wake each
 * other several times for a decision, and Linux runs each on whichever core is free at that moment. So
 * every core's cache has to hold all orderers, instead of its share of them.
 *
 * A new thread inherits the core. That suits the journal's thread, because the main thread waits for it.
 * Other lasting threads are started through `withAllCores`.
 */
import { access } from 'node:fs';
import { availableParallelism } from 'node:os';
import { attempt } from '../../ledger/attempt.ts';
import { loadAddon } from '../../ledger/bulk/native.ts';

/** The cores of the process. Once a thread is bound, `availableParallelism` tells it of only one. */
export const coreCount = availableParallelism();

/** Among the cores that the process may use. Undefined in a thread that is not bound. */
let boundIndex: number | undefined;

/**
 * The index of the core for the orderer `id`. Undefined if each orderer can have a core of its own, or if
 * the cores would get unequal shares: under full load, the orderers of the fullest would hold up the others.
 */
export function chooseCore(
  id: number,
  localIds: readonly number[],
  cores: number,
): number | undefined {
  if (cores < 2 || localIds.length <= cores || localIds.length % cores !== 0) return undefined;
  return localIds.filter((other) => other < id).length % cores;
}

/** Call in the main thread, before a journal is opened. Returns the index of the core if it is bound. */
export function bindToCore(id: number, localIds: readonly number[]): number | undefined {
  const cores = attempt(() => loadAddon().cores);
  if (cores === undefined) return undefined;
  // Not `coreCount`, which a quota of CPU time lowers while it leaves all cores to choose from.
  const index = chooseCore(id, localIds, cores.count());
  if (index === undefined) return undefined;
  // libuv starts the threads of its pool at the first job, which Node 24 has not given it yet.
  access('/', () => {});
  if (cores.bind(index)) boundIndex = index;
  return boundIndex;
}

/** The threads that `startThreads` starts may use all cores of the process. */
export function withAllCores<Result>(startThreads: () => Result): Result {
  if (boundIndex === undefined) return startThreads();
  const { cores } = loadAddon();
  cores.unbind();
  try {
    return startThreads();
  } finally {
    cores.bind(boundIndex);
  }
}
