/** Fills a new service with nodes, and measures its memory and the start of another gateway. */

import { Failure } from '../../base/failure.ts';
import { opcodes, readPartHeader } from '../../coordination/wire/protocol.ts';
import { JuteReader } from '../../ledger/coordination/jute.ts';
import { medianOf } from '../harness/contest.ts';
import { formatCount, showProgress } from '../harness/report.ts';
import { residentBytes, startClock, sum } from '../harness/usage.ts';
import type { BenchNetwork } from '../rest/network.ts';
import { encodeCreates, encodeSync } from './frames.ts';
import { type CoordinationService, startGateway, waitForSnapshots } from './gateways.ts';
import { SessionConnection } from './session-connection.ts';

/** They are created by one `multi`, together with their parent. */
const nodesPerParent = 500;
const requestsInFlight = 4;

const residentMiB = (pid: number): number => Math.round(residentBytes(pid) / 2 ** 20);

export async function measureTree({ ports, pids, orderers }: CoordinationService, nodes: number) {
  const connections = await Promise.all(ports.map((port) => SessionConnection.open(port)));
  const readClock = startClock();
  await createNodes(connections[0]!, nodes);
  const createdPerSecond = Math.round(nodes / readClock().seconds);
  for (const connection of connections) {
    await connection.request(encodeSync('/'));
    await connection.close();
  }
  // A gateway writes no snapshot for a short chain.
  const hasSnapshot = orderers !== undefined && (await waitForSnapshots(orderers));
  const sizesMiB = pids.map(residentMiB);
  return {
    createdPerSecond,
    /** Of the gateway, or of the median server of ZooKeeper. */
    residentMiB: orderers ? sizesMiB.at(-1) : medianOf(sizesMiB),
    /** Memory that orderers share counts for each of them. */
    totalResidentMiB: sum(sizesMiB),
    secondGateway: orderers && { ...(await measureSecondGateway(orderers)), hasSnapshot },
  };
}

async function measureSecondGateway(orderers: BenchNetwork) {
  showProgress('Starting a second gateway …');
  const readClock = startClock();
  const { pid } = await startGateway(orderers, 2);
  return { readySeconds: readClock().seconds, residentMiB: residentMiB(pid) };
}

async function createNodes(connection: SessionConnection, nodes: number): Promise<void> {
  let requested = 0;
  const sendRequests = async (): Promise<void> => {
    while (requested < nodes) {
      const parent = `/tree-${requested / nodesPerParent}`;
      const length = Math.min(nodesPerParent, nodes - requested);
      const children = Array.from({ length: length - 1 }, (_, index) => `${parent}/node-${index}`);
      requested += length;
      showProgress(`Creating nodes: ${formatCount(requested)} …`);
      const reply = await connection.request(encodeCreates([parent, ...children]));
      // If one part of a `multi` fails, all its results are errors.
      if (readPartHeader(new JuteReader(reply)) === opcodes.error)
        throw new Failure('failed', `The nodes of ${parent} were not created.`);
    }
  };
  await Promise.all(Array.from({ length: requestsInFlight }, sendRequests));
}
