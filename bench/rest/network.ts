/** The network that a bench measures: a new one in a temporary folder, on free ports. */

import { join } from 'node:path';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { findRunningPid } from '../../cli/machine/processes.ts';
import { initNetwork, type NetworkOptions } from '../../cli/network/create-network.ts';
import { type Network, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Failure } from '../../cli/terminal/failure.ts';
import { createTemporaryHome } from '../harness/temporary-home.ts';
import { initOtherNetwork, type OtherBuild } from './other-build.ts';
import type { Profiler } from './profile/profiler.ts';

export type BenchNetwork = {
  readonly network: Network;
  /** Stops the orderers and removes the folder, unless `keep` is set. */
  close(): Promise<void>;
};

export type BenchNetworkOptions = Pick<NetworkOptions, 'writers' | 'durability' | 'provider'> & {
  /** Default: 4. */
  readonly orderers?: number;
  /** Keep the folder after the bench. */
  readonly keep: boolean;
  /** Default: this build. */
  readonly build?: OtherBuild | undefined;
  readonly profiler?: Profiler | undefined;
};

/** Creates the network and resolves when all orderers are ready. */
export async function startBenchNetwork(options: BenchNetworkOptions): Promise<BenchNetwork> {
  const benchNetwork = await createBenchNetwork(options);
  try {
    const program = options.build?.ordererProgram;
    await supervise(benchNetwork.network).launch(benchNetwork.network.orderers, {
      detached: false,
      ...(program !== undefined && { program }),
      ...options.profiler?.launchOptions,
    });
    await supervise(benchNetwork.network).waitUntilReady();
    return benchNetwork;
  } catch (error) {
    await benchNetwork.close();
    throw error;
  }
}

/**
 * Creates the network without starting the orderers. A separate process removes everything, even if
 * this one is killed.
 */
export async function createBenchNetwork(options: BenchNetworkOptions): Promise<BenchNetwork> {
  const { keep, build, orderers = 4, writers, durability, provider } = options;
  const { home, cleanUp } = await createTemporaryHome(keep);
  try {
    const basePort = await findFreeBasePort(orderers);
    const networkOptions = {
      channel: 'main',
      orderers,
      basePort,
      writers,
      durability,
      ...(provider && { provider }),
    };
    const network = await (build === undefined
      ? initNetwork(home, networkOptions)
      : initOtherNetwork(build, home, networkOptions));
    const close = async (): Promise<void> => {
      if (keep) await supervise(network).stop();
      await cleanUp();
    };
    return { network, close };
  } catch (error) {
    await cleanUp();
    throw error;
  }
}

/** Process IDs of all orderers. Throws a Failure if one has exited. */
export function ordererPids({ network }: BenchNetwork): number[] {
  return network.orderers.map((id) => {
    const pid = findRunningPid(join(ordererHome(network.home, id), 'pid'));
    if (pid === undefined) {
      throw new Failure('failed', `Orderer ${id} has exited. Use --keep to keep its log.`);
    }
    return pid;
  });
}
