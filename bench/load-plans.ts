/** What each process of a load does. */
import { apiPort, keyFile, type Network } from '../cli/network/home.ts';
import type { LoadOptions, RunConditions } from './conditions.ts';

export type LoadSchedule = {
  /** Size of one envelope, of the key and value of one put, or of the data of one setData. */
  readonly envelopeBytes: number;
  readonly perRequest: number;
  /** Requests in flight. */
  readonly connections: number;
  /** Time between two requests in an open loop; 0 for a closed loop. */
  readonly intervalMs: number;
  /** Offset of the first request, so that several processes do not send at the same time. */
  readonly startDelayMs: number;
};

/** Lists of transactions for orderers. */
export type SubmissionPlan = LoadSchedule & {
  readonly service: 'verbatim';
  /** API ports of the orderers. */
  readonly ports: readonly number[];
  readonly channel: string;
  /** PEM of the client's private key. */
  readonly keyFile: string;
  /** Whether to sign envelopes, and how many of them before the load starts. */
  readonly isSigned: boolean;
  readonly presignedCount: number;
};

/** Single puts for etcd. */
export type PutPlan = LoadSchedule & {
  readonly service: 'etcd';
  /** Client ports of the servers. */
  readonly ports: readonly number[];
};

/** Single setData requests for ZooKeeper. */
export type SetDataPlan = LoadSchedule & {
  readonly service: 'zookeeper';
  /** Client ports of the servers. */
  readonly ports: readonly number[];
  /** With a number, the path of the node that one of the requests in flight writes. */
  readonly pathPrefix: string;
};

/** Configuration of one load process; passed as JSON. */
export type LoadPlan = SubmissionPlan | PutPlan | SetDataPlan;

/** One process can saturate the orderers, but two sign envelopes faster before the start. */
const loadProcessesMax = 2;

/** Divides the load between processes. */
export function createSchedules(options: LoadOptions): LoadSchedule[] {
  const { envelopeBytes, perRequest, connections, rate } = options;
  const processes = Math.min(loadProcessesMax, connections);
  const intervalMs = rate === null ? 0 : (1000 * perRequest * processes) / rate;
  return Array.from({ length: processes }, (_, index) => ({
    envelopeBytes,
    perRequest,
    connections: Math.floor((connections + index) / processes),
    intervalMs,
    startDelayMs: (index * intervalMs) / processes,
  }));
}

export function createLoadPlans(
  network: Network,
  { writers }: RunConditions,
  options: LoadOptions,
  presignedCount: number,
): LoadPlan[] {
  const schedules = createSchedules(options);
  return schedules.map((schedule) => ({
    service: 'verbatim',
    ports: network.orderers.map((id) => apiPort(network, id)),
    channel: network.channel,
    keyFile: keyFile(network.home, 'client'),
    isSigned: writers === 'listed',
    presignedCount: Math.ceil(presignedCount / schedules.length),
    ...schedule,
  }));
}
