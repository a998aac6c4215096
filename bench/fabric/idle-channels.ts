/** Measures what a channel costs an orderer that has nothing to order. */
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuMicros, residentBytes } from '../harness/usage.ts';
import { copyConfigBlock } from './network.ts';
import type { Orderers } from './orderers.ts';

/** Several, because garbage collection changes the memory of a process by as much as one channel. */
const channelCount = 4;

/**
 * Time until an idle thread has compiled its code and collected the garbage of its start. Before, it
 * takes twice the CPU. A warm-up below `warmupSecondsMin` is a trial, which needs no exact figures.
 */
const settleSecondsMin = 45;
const warmupSecondsMin = 3;

export type IdleFigures = {
  /** CPU time in percent of a core. */
  readonly cpuPercent: number;
  readonly mebibytes: number;
};

/** Joins more channels. Returns the cost of one of them for one orderer. */
export async function measureIdleChannels(
  orderers: Orderers,
  configBlock: Uint8Array,
  { warmupSeconds, seconds }: { readonly warmupSeconds: number; readonly seconds: number },
): Promise<IdleFigures> {
  const isTrial = warmupSeconds < warmupSecondsMin;
  const settleSeconds = isTrial ? warmupSeconds : Math.max(warmupSeconds, settleSecondsMin);
  const measure = async (): Promise<IdleFigures> => {
    await sleep(1000 * settleSeconds);
    const { pids } = orderers;
    const mean = (read: (pid: number) => number): number =>
      pids.reduce((sum, pid) => sum + read(pid), 0) / pids.length;
    const [startMs, cpuBefore] = [performance.now(), mean(cpuMicros)];
    await sleep(1000 * seconds);
    const micros = mean(cpuMicros) - cpuBefore;
    return {
      cpuPercent: micros / (10 * (performance.now() - startMs)),
      mebibytes: mean(residentBytes) / 2 ** 20,
    };
  };
  const before = await measure();
  for (let index = 1; index <= channelCount; index++) {
    const channel = `idle${index}`;
    await orderers.join(channel, copyConfigBlock(configBlock, channel));
  }
  const after = await measure();
  return {
    cpuPercent: (after.cpuPercent - before.cpuPercent) / channelCount,
    mebibytes: (after.mebibytes - before.mebibytes) / channelCount,
  };
}
