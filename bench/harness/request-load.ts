/**
 * A load of single requests, for any protocol. Closed loop: a fixed number of requests is in flight,
 * and the next one is sent when one is confirmed. Open loop: requests are sent at fixed times.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Load, Results } from './load.ts';
import type { LoadPlans } from './load-processes.ts';
import type { Attempts } from './request-sender.ts';

export type LoadOptions = {
  /** Size of one envelope, of the key and value of one put, or of the data of one setData. */
  readonly envelopeBytes: number;
  readonly perRequest: number;
  /** Number of concurrent requests. */
  readonly connections: number;
  /** Offered transactions per second in an open loop; null for a closed loop. */
  readonly rate: number | null;
};

/** The share of one process in the load. */
export type Schedule = LoadOptions & {
  readonly index: number;
  readonly processes: number;
  /** Client ports of the servers. */
  readonly ports: readonly number[];
};

/** One process can saturate the orderers, but two sign envelopes faster before the start. */
const processesMax = 2;
/** Time that requests in flight have to be confirmed when the load stops. */
const drainTimeoutMs = 10_000;

/** `module` gets a Schedule, with the other members of `options`. */
export function planRequests(
  module: string,
  options: LoadOptions,
  ports: readonly number[],
): LoadPlans {
  const processes = Math.min(processesMax, options.connections);
  const plans = Array.from({ length: processes }, (_, index): Schedule => {
    const connections = Math.floor((options.connections + index) / processes);
    return { ...options, connections, index, processes, ports };
  });
  return { module, plans };
}

export type Requests<Request> = {
  /** Allocates the request that one of the connections sends again and again. */
  create(index: number): Request;
  /** Gives a request new transactions. */
  renew?(request: Request): void;
  /** Resolves when the request is confirmed, or with undefined after `stop`. */
  send(request: Request): Promise<Attempts | undefined>;
  onConfirmed?(request: Request): void;
  stop(): unknown;
};

export function createRequestLoad<Request>(
  { rate, perRequest, connections, index, processes }: Schedule,
  results: Results,
  requests: Requests<Request>,
): Load {
  const intervalMs = rate === null ? 0 : (1000 * perRequest * processes) / rate;
  let nextDueMs = 0;
  let isStopping = false;
  let loops: Promise<void>[] = [];

  const sendRequests = async (request: Request): Promise<void> => {
    while (!isStopping) {
      const startMs = performance.now();
      const dueMs = rate === null ? startMs : nextDueMs;
      nextDueMs += intervalMs;
      if (dueMs > startMs) await sleep(dueMs - startMs);
      requests.renew?.(request);
      const attempts = await requests.send(request);
      if (attempts === undefined) return;
      // Measure from the due time: waiting for a free connection is part of the client's latency.
      const nowMs = performance.now();
      results.latencies.record(nowMs - dueMs);
      results.lastAttempts.record(nowMs - attempts.lastSentMs);
      results.rejected += attempts.rejected * perRequest;
      results.transactions += perRequest;
      requests.onConfirmed?.(request);
    }
  };

  return {
    start() {
      // The offset keeps several processes from sending at the same time.
      nextDueMs = performance.now() + (index * intervalMs) / processes;
      loops = Array.from({ length: connections }, (_, i) => sendRequests(requests.create(i)));
    },
    async stop() {
      isStopping = true;
      await Promise.race([Promise.all(loops), sleep(drainTimeoutMs)]);
      return requests.stop();
    },
  };
}
