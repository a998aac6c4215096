/**
 * Creates, starts and ends the real REST networks of tests. Each has a folder and ports of its own, so that tests can
 * run side by side. When its owner ends, its processes are killed and its folder is removed.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { stopProcess } from '../../cli/machine/processes.ts';
import { initNetwork, type NetworkOptions } from '../../cli/network/create-network.ts';
import type { Network } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import type { LaunchOptions } from '../../cli/supervisor/supervisor.ts';
import { type Owner, reserveBasePort } from './ports.ts';

export type Place = {
  /** Contains `home`, and has room for the files of the test. */
  readonly folder: string;
  /** The folder of the network, which does not exist yet. */
  readonly home: string;
  readonly basePort: number;
  /** The variables with which `verbatim` finds both. */
  readonly environment: { readonly VERBATIM_HOME: string; readonly VERBATIM_BASE_PORT: string };
};

/** By default: channel `main`, listed writers, durable writes, and the fewest orderers that tolerate a fault. */
export type TestNetworkOptions = Partial<Omit<NetworkOptions, 'basePort'>>;

/** A place without a network, for tests that create theirs with the commands. */
export async function reservePlace(owner: Owner, orderers?: number): Promise<Place> {
  const basePort = await reserveBasePort(owner, orderers);
  const folder = await mkdtemp(join(tmpdir(), 'verbatim-'));
  const home = join(folder, 'home');
  const program = join(import.meta.dirname, 'remove-network.js');
  const remover = spawn(process.execPath, [program, folder, home], {
    // In a process group of its own, it outlives a test that is killed.
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const exited = once(remover, 'exit');
  // Teardowns run in reverse order, so the ports are released after this one.
  owner.teardown(async () => {
    remover.stdin.end();
    await exited;
  });
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  return { folder, home, basePort, environment };
}

/** Creates the files of a network, and starts nothing. */
export async function createNetwork(
  owner: Owner,
  options: TestNetworkOptions = {},
): Promise<Network> {
  const { home, basePort } = await reservePlace(owner, options.orderers);
  const { faultModel = 'byzantine' } = options;
  return initNetwork(home, {
    channel: 'main',
    orderers: faultModel === 'byzantine' ? 4 : 3,
    writers: 'listed',
    durability: 'sync',
    ...options,
    basePort,
  });
}

/** Creates a network, and resolves when all its orderers are ready. */
export async function startNetwork(owner: Owner, options?: TestNetworkOptions): Promise<Network> {
  const network = await createNetwork(owner, options);
  await startOrderers(network);
  return network;
}

/** Starts the orderers that are stopped, and resolves when all are ready. */
export async function startOrderers(network: Network, options?: LaunchOptions): Promise<void> {
  const supervisor = supervise(network);
  await supervisor.launch(network.orderers, { detached: false, ...options });
  await supervisor.waitUntilReady();
}

/** Kills the orderers and counters of these folders at once. */
export async function kill(...folders: readonly string[]): Promise<void> {
  await Promise.all(folders.map((folder) => stopProcess(pidFileIn(folder), 0, 'SIGKILL')));
}
