/**
 * `verbatim bench peer` measures what an application of Fabric gets: transactions that a real peer has committed.
 * Our orderers and Fabric's own two kinds each get a network with one peer, and the same chaincode and clients.
 */
import { join } from 'node:path';
import { Option } from 'commander';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { loadPart, measureContest, withServices } from '../harness/contest.ts';
import { type LoadFigures, latencyTitles, loadTitles, type Timing } from '../harness/measure.ts';
import { compareServices, rowsOf, type Text } from '../harness/report.ts';
import { findProgram, type Program } from '../harness/servers.ts';
import {
  type Flags,
  listOption,
  rejectOtherOptions,
  roundsOption,
  subcommand,
  timingOf,
  timingOptions,
} from '../harness/subcommand.ts';
import { startInHome } from '../harness/temporary-home.ts';
import { ordererCountOf } from '../rest/conditions.ts';
import { planGatewayLoad } from './gateway-load.ts';
import { createNetwork, hostOrderers } from './network.ts';
import { startPeer } from './peer.ts';

/** Fabric's own programs are no part of this project, and the user names their place. */
export type FabricPrograms = { readonly peer: Program; readonly orderer: Program };

const descriptions = { peer: 'a `peer` of Fabric', orderer: 'an `orderer` of Fabric' };

/** Throws a Failure unless `path` is this program. */
export function findFabricProgram(
  option: string,
  path: string,
  name: keyof FabricPrograms,
): Promise<Program> {
  const expected = { name: descriptions[name], argument: 'version', environment: process.env };
  return findProgram(option, path, { ...expected, pattern: /^ Version: (\S+)/m });
}

/** Throws a Failure unless the folder has both. */
export async function findFabricPrograms(option: string, folder: string): Promise<FabricPrograms> {
  const find = (name: keyof FabricPrograms) => findFabricProgram(option, join(folder, name), name);
  return { peer: await find('peer'), orderer: await find('orderer') };
}

/** Without `orderer`, the orderers are ours. */
function startWithPeer(peer: Program, faultModel: FaultModelName, orderer?: Program) {
  return startInHome(async (home) => {
    const network = await createNetwork(home.path, ordererCountOf({ faultModel }), faultModel);
    const folder = join(home.path, 'orderers');
    const host = await hostOrderers(home, network, folder, { executable: orderer?.file });
    await host.start();
    const { pids, plan } = await startPeer(home, network, peer.file);
    const ignoresSubmitErrors = orderer !== undefined && faultModel === 'byzantine';
    const plans = planGatewayLoad({ ...plan, ignoresSubmitErrors });
    return { pids: [...host.pids(), ...pids], plans, close: home.close };
  });
}

/** The medians of each service, for each number of clients. The warm-up has the most clients. */
export async function measureThroughPeer(
  { peer, orderer }: FabricPrograms,
  clientCounts: readonly number[],
  timing: Timing,
  rounds: number,
) {
  const services = [
    { name: 'verbatim', start: () => startWithPeer(peer, 'byzantine') },
    {
      name: `Fabric ${orderer.version}, BFT`,
      start: () => startWithPeer(peer, 'byzantine', orderer),
    },
    { name: `Fabric ${orderer.version}, Raft`, start: () => startWithPeer(peer, 'crash', orderer) },
  ];
  const results = await withServices(services, (targets) => {
    const parts = clientCounts.map((clients) => {
      const part = loadPart(targets, `${clients} clients`, { clients }, timing.seconds);
      return clients === Math.max(...clientCounts) ? part : { ...part, warmUp: undefined };
    });
    return measureContest(parts, rounds, timing.warmupSeconds);
  });
  return clientCounts.map((clients, part) => ({ clients, results: results[part]! }));
}

export const defaultClientCounts = [1, 16, 256];

export const describeClients = (count: number): string =>
  count === 1 ? 'one client' : `${count} clients`;

const peerOptions = [
  new Option(
    '--fabric-programs <folder>',
    "the folder with Fabric's `peer` and `orderer`",
  ).makeOptionMandatory(),
  // With Fabric's sample settings, a Gateway serves 500 requests at a time.
  listOption('--clients <list>', 'numbers of concurrent clients', [1, 500], defaultClientCounts),
  ...timingOptions({ duration: 3, warmup: 20 }),
  roundsOption().default(3),
] as const;

async function measure(options: Flags<typeof peerOptions>) {
  const { fabricPrograms, clients, rounds } = options;
  const programs = await findFabricPrograms('--fabric-programs', fabricPrograms);
  const loads = await measureThroughPeer(programs, clients, timingOf(options), rounds);
  return { peer: programs.peer.version, rounds, loads };
}

function describe({ peer, loads }: Awaited<ReturnType<typeof measure>>): Text {
  const table = loads.flatMap(({ clients, results }) => {
    const titles = { ...loadTitles(`${describeClients(clients)}, tx/s`), ...latencyTitles };
    return compareServices<(typeof results)[number]>(
      rowsOf((figures: LoadFigures) => figures, titles),
      results,
    );
  });
  return { lines: [['peer', `Fabric ${peer}`]], table };
}

export const peerCommand = subcommand(
  'peer',
  {
    description:
      "measure the transactions that a peer of Hyperledger Fabric commits, with our orderers and with Fabric's own for BFT and Raft; this takes about five minutes",
    examples: ['verbatim bench peer --fabric-programs fabric-samples/bin'],
    options: peerOptions,
  },
  measure,
  describe,
).hook('preAction', rejectOtherOptions);
