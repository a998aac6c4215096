/** Our coordination service in a benchmark: gateways on a REST network. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { finishStart } from '../harness/closing.ts';
import { type RunningService, startServers, waitUntil } from '../harness/servers.ts';
import { ownBuild } from '../rest/build.ts';
import type { NetworkOptions } from '../rest/conditions.ts';
import {
  type BenchNetwork,
  clientEnvironment,
  serverPids,
  startBenchNetwork,
} from '../rest/network.ts';
import { isServing } from './zookeeper.ts';

/** With `orderers`, it is ours, and its last process is the gateway. Otherwise it is ZooKeeper. */
export type CoordinationService = RunningService & { readonly orderers?: BenchNetwork };

/** All gateways of a network share it. */
const snapshotFolderOf = ({ home }: BenchNetwork): string => join(home.path, 'snapshots');

export type OrdererOptions = Pick<NetworkOptions, 'faultModel' | 'writers'>;

/** Durable orderers that tolerate one fault, and one gateway. */
export async function startWithGateway(options: OrdererOptions): Promise<CoordinationService> {
  const { faultModel, writers } = options;
  const orderers = await startBenchNetwork({ faultModel, writers, durability: 'sync' });
  const { close } = orderers;
  return finishStart(orderers, async () => {
    const { port, pid } = await startGateway(orderers, 1);
    return { ports: [port], pids: [...serverPids(orderers.network), pid], orderers, close };
  });
}

/** Runs `verbatim coordination start` as the unit and the image do. Resolves when the gateway is ready. */
export async function startGateway(orderers: BenchNetwork, id: number, build = ownBuild) {
  const { home } = orderers;
  const folder = join(home.path, `gateway${id}`);
  const port = await findFreeBasePort(1);
  const options = ['--listen', `127.0.0.1:${port}`, '--snapshots', snapshotFolderOf(orderers)];
  const gateway = {
    name: `Gateway ${id}`,
    folder,
    executable: process.execPath,
    args: ['--no-memory-reducer', build.commandLine, 'coordination', 'start', ...options],
    environment: clientEnvironment(orderers.network),
    isReady: () => isServing(port),
  };
  const [pid = 0] = await startServers(home, [gateway]);
  return { port, pid };
}

/** Resolves when no snapshot is being written, with true if there is one. */
export async function waitForSnapshots(orderers: BenchNetwork): Promise<boolean> {
  const hasFile = (ending: string): boolean =>
    readdirSync(snapshotFolderOf(orderers)).some((name) => name.endsWith(ending));
  await waitUntil('The gateway has not finished its snapshot', () => !hasFile('.unfinished'));
  return hasFile('.snapshot');
}
