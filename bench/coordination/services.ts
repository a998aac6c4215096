/** The services that `verbatim bench coordination` measures. Each starts with empty storage. */
import type { Network } from '../../cli/network/home.ts';
import { ordererPids, startBenchNetwork } from '../rest/network.ts';
import { startGateway } from './gateways.ts';
import { startZooKeeper, type ZooKeeperProgram } from './zookeeper.ts';

export type RunningService = {
  /** For clients. */
  readonly ports: readonly number[];
  /** Of all its processes. */
  readonly pids: readonly number[];
  /** Of the processes that hold the tree: the gateway, or the servers of ZooKeeper. */
  readonly treePids: readonly number[];
  /** The orderers behind a gateway. */
  readonly network?: Network;
  /** Kills the processes and removes their data. */
  close(): Promise<void>;
};

export type CoordinationService = {
  readonly name: string;
  /** `nodes`: the size of the tree that it must be able to hold. */
  start(nodes: number): Promise<RunningService>;
};

/** Four durable orderers that verify signatures, and one gateway. */
export const verbatimService: CoordinationService = {
  name: 'verbatim',
  async start() {
    const options = { writers: 'listed', durability: 'sync', keep: false } as const;
    const benchNetwork = await startBenchNetwork(options);
    const { network, close } = benchNetwork;
    try {
      const { port, pid } = await startGateway(network, 1);
      const pids = [...ordererPids(benchNetwork), pid];
      return { ports: [port], pids, treePids: [pid], network, close };
    } catch (error) {
      await close();
      throw error;
    }
  },
};

/**
 * The limit of ZooKeeper's heap: the default of Apache's distribution, or 1.5 KiB for each node if
 * that is more. Without a limit, resident memory would depend on the memory of the machine.
 */
export const heapMebibytesFor = (nodes: number): number =>
  Math.max(1000, Math.ceil((1.5 * nodes) / 1024));

/** Three servers of ZooKeeper. */
export const zooKeeperService = (program: ZooKeeperProgram): CoordinationService => ({
  name: `ZooKeeper ${program.version}`,
  async start(nodes) {
    const options = { servers: 3, heapMebibytesMax: heapMebibytesFor(nodes) } as const;
    const { ports, pids, close } = await startZooKeeper(program, options);
    return { ports, pids, treePids: pids, close };
  },
});
