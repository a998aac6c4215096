/** Fills a new service with nodes, and measures its memory and the start of another gateway. */

import { Failure } from '../../cli/terminal/failure.ts';
import { JuteReader } from '../../coordination/wire/jute.ts';
import { opcodes, readPartHeader } from '../../coordination/wire/protocol.ts';
import { showProgress } from '../harness/progress.ts';
import { residentBytes } from '../harness/usage.ts';
import { encodeCreates, encodeSync } from './frames.ts';
import { startGateway, waitForSnapshots } from './gateways.ts';
import type { RunningService } from './services.ts';
import { SessionConnection } from './session-connection.ts';

export type TreeFigures = {
  readonly createdPerSecond: number;
  /** Resident memory of the gateway, or of the median server of ZooKeeper. */
  readonly residentMiB: number;
  /** Of all processes of the service together. Memory that orderers share counts for each. */
  readonly totalResidentMiB: number;
  readonly secondGateway?: {
    /** From the start of its process. */
    readonly readySeconds: number;
    readonly residentMiB: number;
    /** True if the first gateway had written a snapshot. It writes none for a short chain. */
    readonly hasSnapshot: boolean;
  };
};

/** They are created by one `multi`, together with their parent. */
const nodesPerParent = 500;
const requestsInFlight = 4;

const residentMiB = (pid: number): number => Math.round(residentBytes(pid) / 2 ** 20);

export async function measureTree(service: RunningService, nodes: number): Promise<TreeFigures> {
  const { ports, pids, treePids, network } = service;
  const connections = await Promise.all(ports.map((port) => SessionConnection.open(port)));
  const startMs = performance.now();
  await createNodes(connections[0]!, nodes);
  const createdPerSecond = Math.round((1000 * nodes) / (performance.now() - startMs));
  for (const connection of connections) {
    await connection.request(encodeSync('/'));
    await connection.close();
  }
  const hasSnapshot = network !== undefined && (await waitForSnapshots(network));
  const sizesMiB = treePids.map(residentMiB).sort((a, b) => a - b);
  const figures = {
    createdPerSecond,
    residentMiB: sizesMiB[sizesMiB.length >> 1]!,
    totalResidentMiB: pids.reduce((sum, pid) => sum + residentMiB(pid), 0),
  };
  if (network === undefined) return figures;
  showProgress('Starting a second gateway …');
  const gateway = await startGateway(network, 2);
  const secondGateway = {
    readySeconds: Number(gateway.readySeconds.toFixed(2)),
    residentMiB: residentMiB(gateway.pid),
    hasSnapshot,
  };
  return { ...figures, secondGateway };
}

async function createNodes(connection: SessionConnection, nodes: number): Promise<void> {
  let requested = 0;
  const sendRequests = async (): Promise<void> => {
    while (requested < nodes) {
      const parent = `/tree-${requested / nodesPerParent}`;
      const length = Math.min(nodesPerParent, nodes - requested);
      const children = Array.from({ length: length - 1 }, (_, index) => `${parent}/node-${index}`);
      requested += length;
      showProgress(`Creating nodes: ${requested.toLocaleString('en')} …`);
      const reply = await connection.request(encodeCreates([parent, ...children]));
      // If one part of a `multi` fails, all its results are errors.
      if (readPartHeader(new JuteReader(reply)) === opcodes.error)
        throw new Failure('failed', `The nodes of ${parent} were not created.`);
    }
  };
  await Promise.all(Array.from({ length: requestsInFlight }, sendRequests));
}
