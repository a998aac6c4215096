/** The time from the death of a lock's holder until the next client learns that the lock is free. */

import { setTimeout as sleep } from 'node:timers/promises';
import { createFlags } from '../../coordination/wire/protocol.ts';
import { medianOf } from '../harness/contest.ts';
import { waitUntil } from '../harness/servers.ts';
import { encodeCreate, encodeGetData, encodeSync } from './frames.ts';
import { SessionConnection } from './session-connection.ts';

/** The least that both services grant by default. */
export const holderTimeoutMs = 4000;

/** Servers expire sessions at ticks, so holders die at even intervals during one of ZooKeeper's. */
const holderCount = 9;
const tickMs = 2000;
const handOverMsMax = 60_000;

/** The figures are the time beyond the session timeout. */
export async function measureHandOver(ports: readonly number[]) {
  const durationsMs = await Promise.all(
    Array.from({ length: holderCount }, async (_, index) => {
      await sleep((index * tickMs) / holderCount);
      return (await handOver(ports, index)) - holderTimeoutMs;
    }),
  );
  return { p50Ms: medianOf(durationsMs), maxMs: Math.max(...durationsMs) };
}

/** Returns the ms from the end of the holder's connection until the waiter's watch fires. */
async function handOver(ports: readonly number[], index: number): Promise<number> {
  const path = `/lock-${index}`;
  const holder = await SessionConnection.open(ports[index % ports.length]!, holderTimeoutMs);
  const waiter = await SessionConnection.open(ports[(index + 1) % ports.length]!);
  await holder.request(encodeCreate(path, createFlags.ephemeral));
  await waiter.request(encodeSync(path));
  await waiter.request(encodeGetData(path, true));
  // The whole timeout remains after a request: this is the longest wait.
  await holder.request(encodeGetData(path));
  holder.destroy();
  const diedMs = performance.now();
  let durationMs = 0;
  waiter.onEvent = () => {
    durationMs = performance.now() - diedMs;
  };
  await waitUntil('A dead client still has its lock', () => durationMs > 0, handOverMsMax);
  await waiter.close();
  return durationMs;
}
