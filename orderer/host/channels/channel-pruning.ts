/**
 * Runs the pruner of a channel, one call at a time: each second for the age of its blocks, and on request
 * for the limit of the disk, which all channels share (`../rest/disk-limit.ts`).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../observability/log.ts';
import type { Pruner, PruningResult } from '../../pruning/pruner.ts';

const intervalMs = 1_000;

/** `keepDays`: 0 is no limit. */
export function startPruning(pruner: Pruner, keepDays: number, log: Log) {
  const stopping = new AbortController();
  const { signal } = stopping;
  let lastCall: Promise<unknown> = Promise.resolve();

  function callInTurn(prune: () => Promise<PruningResult>): Promise<PruningResult> {
    const call = lastCall.then(prune);
    lastCall = call.catch(() => {});
    return call;
  }

  async function keepPruningByAge(): Promise<void> {
    while (!signal.aborted) {
      await callInTurn(() => pruner.prune({ ageMs: keepDays * 86_400_000 })).catch(
        ({ message: why }: Error) => {
          if (!signal.aborted) log({ level: 'error', message: 'pruning failed', why });
        },
      );
      await sleep(intervalMs, undefined, { signal }).catch(() => {});
    }
  }

  if (keepDays > 0) void keepPruningByAge();
  return {
    pruneOldest: (bytes: number) => callInTurn(() => pruner.pruneOldest(bytes)),
    stop: () => stopping.abort(),
  };
}
