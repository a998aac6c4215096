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

/**
 * The variant with which a load is started. It can be started again after it has stopped. Members other
 * than `clients` and `seconds` replace those of the plan, for this turn.
 */
export type Turn = Partial<Pick<LoadOptions, 'perRequest' | 'rate'>> & {
  /** Concurrent requests of all processes together, at most those of the plans. */
  readonly clients: number;
  /** The time for which requests are prepared in advance. Default: none are. */
  readonly seconds?: number;
};

/** One process can saturate the orderers, but two sign envelopes faster before the start. */
const processesMax = 2;
/** Time that requests in flight have to be confirmed when the load stops. */
const drainTimeoutMs = 10_000;

const shareOf = (clients: number, index: number, processes: number): number =>
  Math.floor((clients + index) / processes);

/** `module` gets a Schedule, with the other members of `options`. */
export function planRequests(
  module: string,
  options: LoadOptions,
  ports: readonly number[],
): LoadPlans {
  const processes = Math.min(processesMax, options.connections);
  const plans = Array.from({ length: processes }, (_, index): Schedule => {
    const connections = shareOf(options.connections, index, processes);
    return { ...options, connections, index, processes, ports };
  });
  return { module, plans };
}

/** `plan` has the values of the current turn. */
export type Requests<Plan, Request> = {
  /** Allocates the request that one of the connections sends again and again. */
  create(plan: Plan): Request;
  /** Does the work of `renew` in advance, for this time. */
  prepare?(plan: Plan, seconds: number): void;
  /** Gives a request new transactions. */
  renew?(request: Request): void;
  /** Resolves when the request is confirmed, or with undefined if it was given up. */
  send(request: Request): Promise<Attempts | undefined>;
  onConfirmed?(request: Request): void;
  /** The result of `Load.stop`. */
  report?(): unknown;
};

export function createRequestLoad<Plan extends Schedule, Request>(
  plan: Plan,
  results: Results,
  requests: Requests<Plan, Request>,
): Load {
  const { index, processes } = plan;
  let intervalMs = 0;
  let nextDueMs = 0;
  let isStopping = false;
  let isDrained = true;
  let drained: Promise<void>;

  const sendRequests = async (request: Request, { rate, perRequest }: Plan): Promise<void> => {
    while (!isStopping) {
      const startMs = performance.now();
      let dueMs = rate === null ? startMs : nextDueMs;
      nextDueMs += intervalMs;
      if (dueMs > startMs) {
        await sleep(dueMs - startMs);
        // Timers count whole milliseconds. One that ends early must not shorten the latency.
        dueMs = Math.min(dueMs, performance.now());
      }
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
    start(variant) {
      if (!isDrained) throw new Error('requests of the previous measurement are still unconfirmed');
      const { clients, seconds = 0, ...changes } = (variant ?? {}) as Partial<Turn>;
      const length = clients === undefined ? plan.connections : shareOf(clients, index, processes);
      const turn = { ...plan, ...changes, connections: length };
      requests.prepare?.(turn, seconds);
      intervalMs = turn.rate === null ? 0 : (1000 * turn.perRequest * processes) / turn.rate;
      [isStopping, isDrained] = [false, false];
      // The offset keeps several processes from sending at the same time.
      nextDueMs = performance.now() + (index * intervalMs) / processes;
      const loops = Array.from({ length }, () => sendRequests(requests.create(turn), turn));
      drained = Promise.all(loops).then(() => {
        isDrained = true;
      });
    },
    async stop() {
      isStopping = true;
      await Promise.race([drained, sleep(drainTimeoutMs, undefined, { ref: false })]);
      return requests.report?.();
    },
  };
}
