/** Measures what orderers, and each of their channels, cost while there is nothing to order. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Timing } from './measure.ts';
import { showProgress } from './report.ts';
import { residentBytes, startClock, sum } from './usage.ts';

export type ChannelHost = {
  pids(): readonly number[];
  /** These two resolve when all orderers are ready in all their channels. */
  addChannel(name: string): Promise<unknown>;
  start(): Promise<unknown>;
  /** Default: all orderers. */
  stop(ids?: readonly number[]): Promise<unknown>;
};

/**
 * Time until an idle thread has compiled its code and collected the garbage of its start. Before, it
 * takes twice the CPU. A warm-up below `warmupSecondsMin` is a trial, which needs no exact figures.
 */
const settleSecondsMin = 45;
const warmupSecondsMin = 3;

/** The CPU time of all these processes together, in percent of one core, and their memory. */
export async function measureIdle(pids: readonly number[], timing: Timing) {
  showProgress(`Measuring idle orderers for ${timing.warmupSeconds + timing.seconds} s …`);
  await sleep(1000 * timing.warmupSeconds);
  const readClock = startClock(pids);
  await sleep(1000 * timing.seconds);
  const { cpuMicros, seconds } = readClock();
  return {
    cpuPercent: cpuMicros / (1e4 * seconds),
    mebibytes: sum(pids.map(residentBytes)) / 2 ** 20,
  };
}

/** Compares the orderers before and after they join `count` more channels, and restarts them. */
export async function measureIdleChannels(host: ChannelHost, count: number, timing: Timing) {
  const isTrial = timing.warmupSeconds < warmupSecondsMin;
  const warmupSeconds = Math.max(timing.warmupSeconds, isTrial ? 0 : settleSecondsMin);
  const pids = host.pids();
  const before = await measureIdle(pids, { ...timing, warmupSeconds });
  for (let index = 1; index <= count; index++) {
    showProgress(`Adding channel ${index} of ${count} …`);
    await host.addChannel(`idle${index}`);
  }
  const after = await measureIdle(pids, { ...timing, warmupSeconds });
  const restart = async (ids?: readonly number[]): Promise<number> => {
    await host.stop(ids);
    const readClock = startClock();
    await host.start();
    return readClock().seconds;
  };
  // The usage of one channel at one orderer, and the time until one or all are ready after a stop.
  const idleChannel = {
    cpuPercent: (after.cpuPercent - before.cpuPercent) / (count * pids.length),
    mebibytes: (after.mebibytes - before.mebibytes) / (count * pids.length),
    restartSeconds: await restart([2]),
    restartAllSeconds: await restart(),
  };
  return { before, idleChannel };
}
