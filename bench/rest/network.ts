/** The REST network that a benchmark or a test uses: a new one in a temporary folder, on free ports. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { initNetwork, type NetworkOptions } from '../../cli/network/create-network.ts';
import { apiUrl, counterHome, type Network, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import type { LaunchOptions } from '../../cli/supervisor/supervisor.ts';
import { Client } from '../../client/client.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { type Confinement, confineToOneCore } from '../harness/one-core.ts';
import { requirePid } from '../harness/servers.ts';
import { startInHome, type TemporaryHome } from '../harness/temporary-home.ts';
import { type Build, findUnbundled, initOtherNetwork, ownBuild } from './build.ts';

export type BenchNetwork = {
  readonly network: Network;
  readonly home: TemporaryHome;
  /** Starts those of these orderers that are stopped, and resolves when all of them are ready. */
  start(ids?: readonly number[]): Promise<void>;
  /** Stops the orderers and removes the folder, unless `keep` is set. */
  close(): Promise<void>;
};

export type BenchNetworkOptions = Pick<
  NetworkOptions,
  'writers' | 'durability' | 'provider' | 'faultModel' | 'strictBlocks' | 'proofs' | 'hardened'
> & {
  /** Default: the fewest that tolerate a fault, 4 in `byzantine` and otherwise 3. */
  readonly orderers?: number;
  /** Default: as in any new network. That also holds for another build, which may not know it. */
  readonly fastPath?: boolean;
  /** The setting `transport.pollUs`. A build that does not know it ignores it. */
  readonly pollUs?: number;
  /** The same for the setting `workers`. */
  readonly workers?: number;
  /** The same for the setting `bindToCore`. */
  readonly bindToCore?: boolean;
  /** Listed clients that sign in turns. Default: 1. */
  readonly keys?: number;
  /** With either value, all orderers are confined to one core. */
  readonly oneCore?: Confinement;
  /** Keep the folder afterwards. */
  readonly keep?: boolean;
  /** Default: this build. */
  readonly build?: Build | undefined;
  /** Returns Node's options and further variables for orderers that are observed from inside. */
  readonly instrument?: ((home: string) => LaunchOptions) | undefined;
};

export const ordererCountOf = ({
  orderers,
  faultModel = 'byzantine',
}: Pick<BenchNetworkOptions, 'orderers' | 'faultModel'>): number =>
  orderers ?? (faultModel === 'byzantine' ? 4 : 3);

/** Creates the network and resolves when all orderers are ready. */
export async function startBenchNetwork(options: BenchNetworkOptions): Promise<BenchNetwork> {
  const benchNetwork = await createBenchNetwork(options);
  await benchNetwork.start().catch(async (error) => {
    await benchNetwork.close();
    throw error;
  });
  return benchNetwork;
}

/** Creates the network without starting the orderers. */
export function createBenchNetwork(options: BenchNetworkOptions): Promise<BenchNetwork> {
  const {
    keep = false,
    build,
    faultModel = 'byzantine',
    writers,
    durability,
    provider,
    fastPath,
    pollUs,
    workers,
    keys = 1,
    bindToCore = false,
    oneCore,
  } = options;
  const orderers = ordererCountOf(options);
  return startInHome(async (home) => {
    const basePort = await findFreeBasePort(orderers);
    const settings = {
      channel: 'main',
      orderers,
      writers,
      durability,
      ...(provider && { provider }),
    };
    const writerKeys = Array.from({ length: keys - 1 }, () => generateSigner('ed25519'));
    // No command creates a network with many writers, so another build has to open one of ours.
    const network = await (build === undefined || keys > 1
      ? initNetwork(home.path, {
          ...settings,
          basePort,
          faultModel,
          writerKeys: writerKeys.map(({ signer }) => signer.publicKeyPem),
          ...(fastPath !== undefined && { fastPath }),
          strictBlocks: options.strictBlocks ?? true,
          hardened: options.hardened ?? true,
          proofs: options.proofs ?? true,
        })
      : initOtherNetwork(build, home.path, basePort, {
          ...settings,
          ...(faultModel !== 'byzantine' && { 'fault-model': faultModel }),
        }));
    if (keys > 1) {
      const pems = writerKeys.map(({ privateKeyPem }) => privateKeyPem);
      writeFileSync(writerKeysFile(network), JSON.stringify(pems), { mode: 0o600 });
    }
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
    const file = build?.orderer ?? (instrumented && findUnbundled(ownBuild.orderer));
    const program = file && { program: file };
    const launch = { detached: false, ...instrumented, environment, ...program };
    return {
      network,
      home,
      async start(ids) {
        await supervisor.launch(ids, launch);
        await supervisor.waitUntilReady(ids);
        if (oneCore) confineToOneCore(serverPids(network));
      },
      async close() {
        if (keep) await supervisor.stop();
        await home.close();
      },
    };
  }, keep);
}

/** The private keys of the writers besides the network's client, as a list of PEM texts. */
export const writerKeysFile = ({ home }: Network): string => join(home, 'writer-keys.json');

/** Process IDs of all orderers. Throws a Failure if one has exited. */
export const ordererPids = ({ network }: Pick<BenchNetwork, 'network'>): number[] =>
  network.orderers.map((id) => requirePid(`Orderer ${id}`, ordererHome(network.home, id)));

/** Process IDs of the trusted counters, in the fault model `hybrid`. Throws like `ordererPids`. */
export const counterPids = ({ faultModel, orderers, home }: Network): number[] =>
  faultModel === 'hybrid'
    ? orderers.map((id) => requirePid(`Counter ${id}`, counterHome(home, id)))
    : [];

/** The processes whose CPU time counts: the orderers, and after them their counters. */
export const serverPids = (network: Network): number[] => [
  ...ordererPids({ network }),
  ...counterPids(network),
];

export const clientOf = (network: Network, id: number): Client =>
  new Client({ orderers: [apiUrl(network, id)] });

/** The answer of each orderer to `GET /v1/cluster`. */
export const fetchClusters = (network: Network) =>
  Promise.all(network.orderers.map((id) => clientOf(network, id).cluster()));
