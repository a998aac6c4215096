/** The time from the death of a lock's holder until the next client learns that the lock is free. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../cli/terminal/failure.ts';
import { createFlags } from '../../coordination/wire/protocol.ts';
import { encodeCreate, encodeGetData, encodeSync } from './frames.ts';
import type { RunningService } from './services.ts';
import { SessionConnection } from './session-connection.ts';

/** The time beyond the session timeout. */
export type HandOverFigures = { readonly p50Ms: number; readonly maxMs: number };

/** The least that both services grant by default. */
export const holderTimeoutMs = 4000;

/** Servers expire sessions at ticks, so holders die at even intervals during one of ZooKeeper's. */
const holderCount = 9;
const tickMs = 2000;
const handOverMsMax = 60_000;

export async function measureHandOver({ ports }: RunningService): Promise<HandOverFigures> {
  const durationsMs = await Promise.all(
    Array.from({ length: holderCount }, async (_, index) => {
      await sleep((index * tickMs) / holderCount);
      return (await handOver(ports, index)) - holderTimeoutMs;
    }),
  );
  durationsMs.sort((a, b) => a - b);
  return { p50Ms: durationsMs[holderCount >> 1]!, maxMs: durationsMs.at(-1)! };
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
  await waitForEvent(waiter);
  const durationMs = performance.now() - diedMs;
  await waiter.close();
  return durationMs;
}

function waitForEvent(waiter: SessionConnection): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<void>((resolve, reject) => {
    waiter.onEvent = resolve;
    waiter.onFailure = reject;
    const failure = new Failure('timeout', 'A dead client has kept its lock.');
    timer = setTimeout(() => reject(failure), handOverMsMax);
  }).finally(() => clearTimeout(timer));
}
