/** The REST network of a benchmark: a new one in a temporary folder, on free ports. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { initNetwork } from '../../cli/network/create-network.ts';
import { isFastPathDefault } from '../../cli/network/fast-path.ts';
import {
  apiUrl,
  counterHome,
  type Network,
  openNetwork,
  ordererHome,
} from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import type { LaunchOptions } from '../../cli/supervisor/supervisor.ts';
import { Client } from '../../client/client.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { finishStart, withStarted } from '../harness/closing.ts';
import { environmentWithout, requirePid } from '../harness/servers.ts';
import { startInHome } from '../harness/temporary-home.ts';
import { confineToOneCore } from '../harness/usage.ts';
import { type Build, findUnbundled, ownBuild, runNetworkCommand } from './build.ts';
import { type NetworkOptions, ordererCountOf } from './conditions.ts';

export type BenchNetwork = Awaited<ReturnType<typeof createBenchNetwork>>;

/** Another build keeps its default for `fastPath`, and ignores the settings that it does not know. */
type Options = Partial<NetworkOptions> &
  Pick<NetworkOptions, 'writers' | 'durability'> & {
    readonly proofs?: boolean;
    /** Keep the folder afterwards. */
    readonly keep?: boolean;
    /** Default: this build. */
    readonly build?: Build | undefined;
    /** Returns Node's options and further variables for orderers that are observed from inside. */
    readonly instrument?: ((home: string) => LaunchOptions) | undefined;
  };

/** Creates the network and resolves when all orderers are ready. */
export async function startBenchNetwork(options: Options): Promise<BenchNetwork> {
  const benchNetwork = await createBenchNetwork(options);
  await finishStart(benchNetwork, benchNetwork.start);
  return benchNetwork;
}

export const withBenchNetwork = <T>(options: Options, use: (started: BenchNetwork) => Promise<T>) =>
  withStarted(startBenchNetwork(options), use);

async function initBenchNetwork(home: string, options: Options): Promise<Network> {
  const { build, faultModel = 'byzantine', writers, durability, provider, keys = 1 } = options;
  const orderers = ordererCountOf(options);
  const basePort = await findFreeBasePort(orderers);
  const settings = {
    channel: 'main',
    orderers,
    writers,
    durability,
    ...(provider && { provider }),
  };
  // No command creates a network with many writers, so another build has to open one of ours.
  if (build !== undefined && keys === 1) {
    const model = faultModel !== 'byzantine' && { 'fault-model': faultModel };
    const args = Object.entries({ ...settings, ...model }).flatMap(([name, value]) => [
      `--${name}`,
      String(value),
    ]);
    // The files of that build may have another format, so its own command writes them.
    await runNetworkCommand(build, ['init', ...args], { home, basePort });
    return openNetwork(home);
  }
  const others = Array.from({ length: keys - 1 }, () => generateSigner('ed25519'));
  const { fastPath = isFastPathDefault, proofs = true } = options;
  const writerKeys = others.map(({ signer }) => signer.publicKeyPem);
  const network = await initNetwork(home, {
    ...settings,
    basePort,
    faultModel,
    writerKeys,
    fastPath,
    proofs,
  });
  const pems = others.map(({ privateKeyPem }) => privateKeyPem);
  if (keys > 1) writeFileSync(writerKeysFile(network), JSON.stringify(pems), { mode: 0o600 });
  return network;
}

/** Creates the network without starting the orderers. */
export function createBenchNetwork(options: Options) {
  const { keep, build, pollUs, workers, bindToCore = false, oneCore } = options;
  return startInHome(async (home) => {
    const network = await initBenchNetwork(home.path, options);
    const supervisor = supervise(network);
    const instrumented = options.instrument?.(home.path);
    const environment = {
      ...process.env,
      ...instrumented?.environment,
      ...(pollUs !== undefined && { VERBATIM_TRANSPORT_POLL_US: String(pollUs) }),
      ...(workers !== undefined && { VERBATIM_WORKERS: String(workers) }),
      // Always set, because another build may have another default.
      VERBATIM_BIND_TO_CORE: String(bindToCore && !oneCore),
    };
    const program = build?.orderer ?? (instrumented && findUnbundled(ownBuild.orderer));
    const launch = { detached: false, ...instrumented, environment, ...(program && { program }) };
    return {
      network,
      home,
      /** Starts those of these orderers that are stopped, and resolves when all of them are ready. */
      async start(ids?: readonly number[]) {
        await supervisor.launch(ids, launch);
        await supervisor.waitUntilReady(ids);
        if (oneCore) confineToOneCore(serverPids(network));
      },
      /** Stops the orderers and removes the folder, unless `keep` is set. */
      async close() {
        if (keep) await supervisor.stop();
        await home.close();
      },
    };
  }, keep);
}

/** The private keys of the writers besides the network's client, as a list of PEM texts. */
export const writerKeysFile = ({ home }: Network): string => join(home, 'writer-keys.json');

/** The variables with which a command reaches this network, and no other. */
export const clientEnvironment = ({ home }: Network): NodeJS.ProcessEnv => ({
  ...environmentWithout(/^VERBATIM_(API|PASS)/),
  VERBATIM_HOME: home,
});

/** Process IDs of all orderers. Throws a Failure if one has exited. */
export const ordererPids = ({ orderers, home }: Network): number[] =>
  orderers.map((id) => requirePid(`Orderer ${id}`, ordererHome(home, id)));

/** Process IDs of the trusted counters, in the fault model `hybrid`. Throws like `ordererPids`. */
export const counterPids = ({ faultModel, orderers, home }: Network): number[] =>
  faultModel === 'hybrid'
    ? orderers.map((id) => requirePid(`Counter ${id}`, counterHome(home, id)))
    : [];

/** The processes whose CPU time counts: the orderers, and after them their counters. */
export const serverPids = (network: Network): number[] => [
  ...ordererPids(network),
  ...counterPids(network),
];

export const clientOf = (network: Network, id: number): Client =>
  new Client({ orderers: [apiUrl(network, id)] });

/** The answer of each orderer to `GET /v1/cluster`. */
export const fetchClusters = (network: Network) =>
  Promise.all(network.orderers.map((id) => clientOf(network, id).cluster()));
