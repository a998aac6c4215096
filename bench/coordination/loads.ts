/**
 * Closed loops: each client has a session and a node, and sends a request for each reply. There is
 * no promise or other object for a request.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../harness/histogram.ts';
import { cpuMicros, totalCpuMicros } from '../harness/usage.ts';
import type { RunTiming } from '../runs.ts';
import { encodeCreate, encodeGetData, encodeSetData } from './frames.ts';
import type { RunningService } from './services.ts';
import { SessionConnection } from './session-connection.ts';

/** In the order in which they run. `outstanding`: requests in flight of each client. */
export const loads = {
  readsPipelined: { operation: 'getData', clients: 8, outstanding: 32 },
  reads: { operation: 'getData', clients: 64, outstanding: 1 },
  writesPipelined: { operation: 'setData', clients: 8, outstanding: 500 },
  writes: { operation: 'setData', clients: 64, outstanding: 1 },
} as const;
export type LoadName = keyof typeof loads;
export const loadNames = Object.keys(loads) as LoadName[];

export type LoadFigures = {
  readonly perSecond: number;
  /** CPU µs per operation of all processes of the service together. */
  readonly cpuMicros: number;
  readonly loadCpuMicros: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
};

/** Shared by the clients of a load. */
type LoadState = { latencies: Histogram; isStopping: boolean };

export async function measureLoad(
  { ports, pids }: RunningService,
  name: LoadName,
  { warmupSeconds, seconds }: RunTiming,
): Promise<LoadFigures> {
  const { operation, clients: length, outstanding } = loads[name];
  const clients = await Promise.all(
    Array.from({ length }, async (_, index) => {
      const connection = await SessionConnection.open(ports[index % ports.length]!);
      const path = `/${name}-${index}`;
      await connection.request(encodeCreate(path));
      const frame = operation === 'getData' ? encodeGetData(path) : encodeSetData(path);
      return { connection, frame };
    }),
  );
  const state: LoadState = { latencies: new Histogram(), isStopping: false };
  // Before the load stops, this can only reject.
  const drained = Promise.all(
    clients.map(({ connection, frame }) => sendRequests(connection, frame, outstanding, state)),
  );
  const takeSnapshot = async (afterSeconds: number) => {
    await Promise.race([sleep(1000 * afterSeconds), drained]);
    const { latencies } = state;
    state.latencies = new Histogram();
    const [cpu, loadCpu] = [totalCpuMicros(pids), cpuMicros(process.pid)];
    return { latencies, ms: performance.now(), cpu, loadCpu };
  };
  const before = await takeSnapshot(warmupSeconds);
  let after = await takeSnapshot(seconds);
  // A cold service may need longer than a short measurement for its first reply.
  while (after.latencies.count === 0) after = await takeSnapshot(seconds);
  state.isStopping = true;
  await drained;
  await Promise.all(clients.map(({ connection }) => connection.close()));
  const { latencies } = after;
  const { count } = latencies;
  return {
    perSecond: (1000 * count) / (after.ms - before.ms),
    cpuMicros: (after.cpu - before.cpu) / count,
    loadCpuMicros: (after.loadCpu - before.loadCpu) / count,
    p50Ms: latencies.percentile(0.5),
    p99Ms: latencies.percentile(0.99),
  };
}

/**
 * Resolves when the load has stopped and all replies have arrived. The requests in flight form a
 * ring: replies come in order, and each frees the bytes of its request for the next one.
 */
function sendRequests(
  connection: SessionConnection,
  frame: Buffer,
  outstanding: number,
  state: LoadState,
): Promise<void> {
  const ring = Buffer.alloc(outstanding * frame.length, frame);
  const sentMs = new Float64Array(outstanding);
  let oldest = 0;
  let unanswered = outstanding;
  const send = (first: number, end: number, nowMs: number): void => {
    for (let slot = first; slot < end; slot++) {
      connection.numberRequest(ring, slot * frame.length);
      sentMs[slot] = nowMs;
    }
    const isWhole = end - first === outstanding;
    connection.write(isWhole ? ring : ring.subarray(first * frame.length, end * frame.length));
  };
  return new Promise((resolve, reject) => {
    connection.onFailure = reject;
    connection.onReplies = (count) => {
      if (state.isStopping) {
        unanswered -= count;
        if (unanswered === 0) resolve();
        return;
      }
      const nowMs = performance.now();
      const end = oldest + count;
      for (let slot = oldest; slot < end; slot++)
        state.latencies.record(nowMs - sentMs[slot % outstanding]!);
      send(oldest, Math.min(end, outstanding), nowMs);
      if (end > outstanding) send(0, end - outstanding, nowMs);
      oldest = end % outstanding;
    };
    send(0, outstanding, performance.now());
  });
}
