/** The contenders of `verbatim bench calls`: each interface of each build, and etcd. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Failure } from '../../base/failure.ts';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { apiUrl, genesisFile, keyFile } from '../../cli/network/home.ts';
import { signerFromPem } from '../../ledger/crypto/node.ts';
import { startGateway } from '../coordination/gateways.ts';
import { findEtcd, startEtcd } from '../etcd/servers.ts';
import { finishStart } from '../harness/closing.ts';
import type { Service } from '../harness/contest.ts';
import type { LoadPlans } from '../harness/load.ts';
import { isHealthy, type Program, startServers } from '../harness/servers.ts';
import { type Build, ownBuild, runNetworkCommand } from '../rest/build.ts';
import { type BenchNetwork, clientEnvironment, startBenchNetwork } from '../rest/network.ts';
import { Chain } from './chain.ts';
import type { InterfaceName, Place } from './interfaces/calls.ts';
import { planCalls } from './load.ts';

export type StartedInterface = {
  readonly kind: InterfaceName;
  /** True if it is of the build that `--compare` names. */
  readonly isOther: boolean;
  /** The interfaces of one build have the same. */
  readonly chain: Chain;
  readonly plans: LoadPlans;
  readonly pids: readonly number[];
  close(): Promise<void>;
};

export type Setup = {
  readonly other?: Build | undefined;
  readonly etcd?: Program | undefined;
  /** The length of the long chain. */
  readonly events: number;
};

type OwnInterface = Exclude<InterfaceName, 'etcd'>;

/** Throws a Failure unless this is etcd, and its client is installed. */
export async function findEtcdWithClient(option: string, path: string): Promise<Program> {
  const program = await findEtcd(option, path);
  try {
    import.meta.resolve('etcd3');
  } catch {
    const step = `Run \`npm install --no-save etcd3\` in ${ownBuild.folder}`;
    throw new Failure('usage', `${option} needs etcd's client for Node. ${step}.`);
  }
  return program;
}

export function listServices(
  kinds: ReadonlySet<InterfaceName>,
  { other, etcd, events }: Setup,
): Service<StartedInterface>[] {
  const ownKinds = [...kinds].filter((kind) => kind !== 'etcd');
  const builds = other === undefined ? [undefined] : [undefined, other];
  // The two builds of one interface are neighbours, also in time.
  const byBuild = builds.map((build) => servicesOfBuild(ownKinds, build, events));
  const services = ownKinds.flatMap((_, index) => byBuild.map((ofBuild) => ofBuild[index]!));
  return etcd !== undefined && kinds.has('etcd')
    ? [...services, etcdService(etcd, events)]
    : services;
}

function etcdService(program: Program, events: number): Service<StartedInterface> {
  async function start(): Promise<StartedInterface> {
    const { ports, pids, close } = await startEtcd(program);
    const place = { kind: 'etcd', ports } as const;
    const chain = new Chain(place, events);
    return { kind: 'etcd', isOther: false, chain, plans: planCalls(place), pids, close };
  }
  return { name: 'etcd', start };
}

/** They share a default network, which starts with the first of them. `other` is undefined for this build. */
function servicesOfBuild(
  kinds: readonly OwnInterface[],
  other: Build | undefined,
  events: number,
): Service<StartedInterface>[] {
  const build = other ?? ownBuild;
  let network: BenchNetwork | undefined;
  let chain: Chain | undefined;
  async function start(kind: OwnInterface): Promise<StartedInterface> {
    network ??= await startBenchNetwork({ writers: 'listed', durability: 'sync', build: other });
    const started = network;
    return finishStart(started, async () => {
      const place = await startInterface(kind, started, build);
      const writer = kind === 'gateway' ? place : libraryPlace(started, build);
      chain ??= new Chain(writer, events, (length) =>
        runNetworkCommand(build, ['settings', `batchEnvelopesMax=${length}`], started.network),
      );
      const { close } = started;
      return {
        kind,
        isOther: other !== undefined,
        chain,
        plans: planCalls(place),
        pids: [],
        close,
      };
    });
  }
  return kinds.map((kind) => ({
    name: other === undefined ? kind : `${kind} of ${other.folder}`,
    start: () => start(kind),
  }));
}

async function startInterface(
  kind: OwnInterface,
  started: BenchNetwork,
  build: Build,
): Promise<Place> {
  const { network } = started;
  switch (kind) {
    case 'library':
      return libraryPlace(started, build);
    case 'sidecar':
      return { kind, url: await startSidecar(started, build) };
    case 'orderer': {
      const { publicKeyPem } = signerFromPem(readFileSync(keyFile(network.home, 'client'), 'utf8'));
      return { kind, url: apiUrl(network, 1), identity: publicKeyPem };
    }
    case 'command':
      return { kind, commandLine: build.commandLine, environment: clientEnvironment(network) };
    case 'gateway':
      return { kind, module: moduleOf(build), port: (await startGateway(started, 1, build)).port };
  }
}

const moduleOf = ({ library }: Build): string => pathToFileURL(library).href;

const libraryPlace = ({ network }: BenchNetwork, build: Build): Place => ({
  kind: 'library',
  module: moduleOf(build),
  orderers: network.orderers.map((id) => apiUrl(network, id)),
  channel: network.channel,
  genesisFile: genesisFile(network.home),
  keyFile: keyFile(network.home, 'client'),
});

/** Resolves to its URL when it is ready. */
async function startSidecar({ home, network }: BenchNetwork, build: Build): Promise<string> {
  const port = await findFreeBasePort(1);
  const sidecar = {
    name: 'The sidecar',
    folder: join(home.path, 'sidecar'),
    executable: process.execPath,
    args: [build.commandLine, 'sidecar', '--listen', `127.0.0.1:${port}`],
    environment: clientEnvironment(network),
    isReady: () => isHealthy(port, '/readyz'),
  };
  await startServers(home, [sidecar]);
  return `http://127.0.0.1:${port}`;
}
