/**
 * The process that sends the load, so that its CPU time is not that of the bench.
 *
 * node load-process.js <LoadPlan as JSON>
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../harness/histogram.ts';
import { cpuMicros } from '../harness/usage.ts';
import { Deliveries } from './deliveries.ts';
import { type EnvelopeOptions, Envelopes } from './envelopes.ts';
import { GrpcConnection } from './grpc-connection.ts';
import { type LoadKind, startLoad, submitTo } from './loads.ts';

export type LoadPlan = EnvelopeOptions & {
  readonly presignedCount: number;
  /** The ports of all orderers. */
  readonly ports: readonly number[];
  readonly tlsRootFile: string;
  readonly warmupSeconds: number;
  readonly seconds: number;
};

export type LoadRequest = {
  readonly kind: LoadKind;
  /** The processes of the orderers. */
  readonly pids: readonly number[];
  /** True for the first load on a new chain. */
  readonly isNewChain: boolean;
};

export type LoadFigures = {
  readonly perSecond: number;
  /** CPU µs per transaction of all orderers together. */
  readonly cpuMicros: number;
  readonly loadCpuMicros: number;
  /** Median time until the responses, or the delivery of a single transaction; 0 for a stream. */
  readonly p50Ms: number;
};

export type LoadResponse =
  | { readonly kind: 'ready' }
  | { readonly kind: 'measured'; readonly figures: LoadFigures }
  | { readonly kind: 'failed'; readonly why: string };

/** Time until the first transaction of a new chain, and the last one of a load, are delivered. */
const orderTimeoutMs = 60_000;

const respond = (response: LoadResponse, onSent?: () => void): void =>
  void process.send?.(response, undefined, undefined, onSent);

/** Ends this process, because figures of a load that failed would mean nothing. */
const fail = (why: string): void => respond({ kind: 'failed', why }, () => process.exit(1));

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

async function measure(
  plan: LoadPlan,
  envelopes: Envelopes,
  { kind, pids, isNewChain }: LoadRequest,
): Promise<LoadFigures> {
  const tlsRoot = readFileSync(plan.tlsRootFile);
  const connections = plan.ports.map((port) => new GrpcConnection(port, tlsRoot));
  const deliverConnection = new GrpcConnection(plan.ports[0]!, tlsRoot);
  const deliveries = await Deliveries.open(deliverConnection, envelopes, fail);
  if (isNewChain) {
    envelopes.restart();
    await orderFirst(connections, envelopes.take(1), deliveries);
  }
  const latencies = new Histogram();
  const load = startLoad(kind, { connections, envelopes, deliveries, latencies, onFailure: fail });
  /** Taken after the next block: blocks can be rare. */
  const takeSnapshot = async () => {
    await deliveries.reach(deliveries.count + 1, orderTimeoutMs);
    return {
      ms: performance.now(),
      delivered: deliveries.count,
      cpu: sum(pids.map(cpuMicros)),
      loadCpu: cpuMicros(process.pid),
    };
  };
  await sleep(1000 * plan.warmupSeconds);
  const before = await takeSnapshot();
  latencies.counts.fill(0);
  await sleep(1000 * plan.seconds);
  const after = await takeSnapshot();
  const p50Ms = latencies.percentile(0.5);
  await load.stop();
  await deliveries.reach(load.sent, orderTimeoutMs);
  for (const each of [...connections, deliverConnection]) each.close();
  const transactions = after.delivered - before.delivered;
  return {
    perSecond: (1000 * transactions) / (after.ms - before.ms),
    cpuMicros: (after.cpu - before.cpu) / transactions,
    loadCpuMicros: (after.loadCpu - before.loadCpu) / transactions,
    p50Ms,
  };
}

/** Retries: new orderers reject transactions until they are connected to each other. */
async function orderFirst(
  connections: readonly GrpcConnection[],
  message: Uint8Array,
  deliveries: Deliveries,
): Promise<void> {
  const deadline = performance.now() + orderTimeoutMs;
  for (const connection of connections) {
    let refusal = await submitTo(connection, message);
    while (refusal !== undefined && deliveries.count === 0) {
      if (performance.now() > deadline) throw new Error(refusal);
      await sleep(100);
      refusal = await submitTo(connection, message);
    }
  }
  await deliveries.reach(1, orderTimeoutMs);
  deliveries.count = 0;
}

const plan: LoadPlan = JSON.parse(process.argv[2] ?? '');
try {
  const envelopes = new Envelopes(plan);
  envelopes.presign(plan.presignedCount);
  process.on('message', (request: LoadRequest) => {
    measure(plan, envelopes, request).then(
      (figures) => respond({ kind: 'measured', figures }),
      (error: Error) => fail(error.message),
    );
  });
  respond({ kind: 'ready' });
} catch (error) {
  fail((error as Error).message);
}
