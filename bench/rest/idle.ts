/** `verbatim bench --idle`: what REST orderers cost without load, and with `--channels` each channel. */
import { supervise } from '../../cli/network/orderers.ts';
import { type ChannelHost, measureIdle, measureIdleChannels } from '../harness/idle.ts';
import type { Timing } from '../harness/measure.ts';
import type { Line, Text } from '../harness/report.ts';
import { ownBuild, runNetworkCommand } from './build.ts';
import { type Conditions, describeRun } from './conditions.ts';
import { type BenchNetwork, serverPids } from './network.ts';

export async function measureIdleNetwork(
  { network, start }: BenchNetwork,
  conditions: Conditions,
  timing: Timing,
  channels = 0,
) {
  const host: ChannelHost = {
    pids: () => serverPids(network),
    addChannel: (name) => runNetworkCommand(ownBuild, ['channels', 'add', name], network),
    start,
    stop: (ids) => supervise(network).stop(ids),
  };
  const added = channels > 0 ? await measureIdleChannels(host, channels, timing) : undefined;
  const { cpuPercent } = added?.before ?? (await measureIdle(host.pids(), timing));
  const figures = { idlePercentOfCore: cpuPercent, channels, idleChannel: added?.idleChannel };
  return { mode: 'idle', ...conditions, seconds: timing.seconds, ...figures };
}

export function describeIdle(report: Awaited<ReturnType<typeof measureIdleNetwork>>): Text {
  const lines: Line[] = describeRun(report);
  lines.push(['CPU', `${report.idlePercentOfCore} % of one core for all orderers together`]);
  if (report.idleChannel === undefined) return { lines };
  const { cpuPercent, mebibytes, restartSeconds, restartAllSeconds } = report.idleChannel;
  lines.push(
    ['a channel', `${cpuPercent} % of one core and ${mebibytes} MiB more for each orderer`],
    [
      'restart',
      `with ${report.channels} more channels, one orderer is ready after ${restartSeconds} s, and all at once after ${restartAllSeconds} s`,
    ],
  );
  return { lines };
}
