/** The tables of `verbatim bench report` about Hyperledger Fabric. */

import type { FabricPrograms } from './fabric/programs.ts';
import type { LoadFigures } from './harness/measure.ts';
import { formatNumber } from './harness/report.ts';
import type { Program } from './harness/servers.ts';
import type { TimingOptions } from './options.ts';
import { defaultClientCounts, describeClients } from './peer.ts';
import { type Content, loadHeader, loadRows } from './report-rows.ts';

type Options = TimingOptions & { readonly rounds: number };

const startedChannels = 50;

export async function measureAsFabric(
  fabric: Program | undefined,
  options: Options,
): Promise<Content> {
  const { measureFabric } = await import('./fabric/bench.ts');
  const { measureStartSeconds } = await import('./fabric/start.ts');
  const kinds = ['single', 'gateway', 'stream', 'stream-all'] as const;
  const { results } = await measureFabric(
    { faultModel: 'byzantine', channels: 0, kinds, ...(fabric && { compare: fabric.file }) },
    { warmupSeconds: options.warmup / 3, seconds: options.rounds * options.duration },
  );
  const named = results.map((each, index) =>
    index === 0 ? each : { ...each, service: `Fabric ${fabric?.version}` },
  );
  // Fabric's orderers answer a broadcast before they order it, so only the time until delivery is comparable.
  const withoutLatency = ({ perSecond, cpuMicros }: LoadFigures) => ({ perSecond, cpuMicros });
  const rows = [
    ...loadRows('one client, until delivery', named, ({ single }) => single),
    ...loadRows('64 clients that send to all orderers', named, ({ gateway }) =>
      withoutLatency(gateway!),
    ),
    ...loadRows('one stream with 512 unanswered', named, ({ stream }) => withoutLatency(stream)),
    ...loadRows('a stream to each orderer, 3,000 unanswered', named, (each) =>
      withoutLatency(each['stream-all']!),
    ),
  ];
  const startSeconds = formatNumber(await measureStartSeconds(startedChannels), 2);
  const notes = [
    `Started together with ${startedChannels} channels, our four orderers were ready after ${startSeconds} s.`,
    results.some(({ signedLate }) => signedLate > 0) &&
      'The load had to sign during a measurement, which lowered its rate. Use a longer `--warmup`.',
  ];
  return { header: loadHeader, rows, note: notes.filter(Boolean).join(' ') };
}

/** It has one long round in place of several, because each turn of Raft waits for some blocks of 2 s. */
export async function measurePeer(programs: FabricPrograms, options: Options): Promise<Content> {
  const { measureThroughPeer } = await import('./fabric/through-peer.ts');
  // A peer passes on few transactions, so the orderers need longer to compile their code.
  const timing = { warmupSeconds: 2 * options.warmup, seconds: options.rounds * options.duration };
  const loads = await measureThroughPeer(programs, defaultClientCounts, timing, 1);
  const rows = loads.flatMap(({ clients, results }) =>
    loadRows(describeClients(clients), results, (figures) => figures),
  );
  return { header: loadHeader, rows };
}
