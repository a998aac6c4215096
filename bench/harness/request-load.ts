/**
 * A load of single requests, for any protocol. Closed loop: a fixed number of requests is in flight,
 * and the next one is sent when one is confirmed. Open loop: requests are sent at fixed times.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Load, LoadPlans, Results } from './load.ts';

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
 * than `clients` replace those of the plan, for this turn.
 */
export type Turn = Partial<Pick<LoadOptions, 'perRequest' | 'rate'>> & {
  /** Concurrent requests of all processes together, at most those of the plans. */
  readonly clients: number;
  /** The time for which requests are prepared in advance. Default: none are. */
  readonly seconds?: number;
};

/** One process can saturate the orderers, but two sign envelopes faster before the start. */
const processesMax = 2;
/** A load that stops waits for its requests until none is confirmed in this time. */
const drainTimeoutMs = 10_000;
/**
 * A turn may be this many times as fast as the fastest earlier one. That is the warm-up at first, during which V8
 * compiles and nothing is prepared.
 */
const preparedReserve = 3;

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
type Requests<Plan, Request> = {
  /** Allocates the request that one of the connections sends again and again. */
  create(plan: Plan): Request;
  /** Does the work of `renew` in advance, for this number of transactions. */
  prepare?(count: number): void;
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
  let turnSoFar: { readonly startMs: number; transactions: number };
  let perMsMax = 0;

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
      turnSoFar.transactions += perRequest;
      requests.onConfirmed?.(request);
    }
  };

  return {
    prepare(variant) {
      const { seconds = 0 } = (variant ?? {}) as Partial<Turn>;
      requests.prepare?.(Math.ceil(preparedReserve * perMsMax * 1000 * seconds));
    },
    start(variant) {
      if (!isDrained) throw new Error('requests of the previous measurement are still unconfirmed');
      const { clients, ...changes } = (variant ?? {}) as Partial<Turn>;
      const length = clients === undefined ? plan.connections : shareOf(clients, index, processes);
      const turn = { ...plan, ...changes, connections: length };
      turnSoFar = { startMs: performance.now(), transactions: 0 };
      intervalMs = turn.rate === null ? 0 : (1000 * turn.perRequest * processes) / turn.rate;
      [isStopping, isDrained] = [false, false];
      // The offset keeps several processes from sending at the same time.
      nextDueMs = turnSoFar.startMs + (index * intervalMs) / processes;
      const loops = Array.from({ length }, () => sendRequests(requests.create(turn), turn));
      drained = Promise.all(loops).then(() => {
        isDrained = true;
      });
    },
    async stop() {
      isStopping = true;
      const ms = performance.now() - turnSoFar.startMs;
      perMsMax = Math.max(perMsMax, turnSoFar.transactions / ms);
      for (let seen = -1; seen < turnSoFar.transactions;) {
        seen = turnSoFar.transactions;
        await Promise.race([drained, sleep(drainTimeoutMs, undefined, { ref: false })]);
      }
      return requests.report?.();
    },
  };
}

/** The bytes of a request, and the part of them that changes from one use to the next. */
export type PreparedRequest = { readonly bytes: Buffer; readonly body: Buffer };

/** A number is the delay before the next attempt in ms. An Error is a rejection for good. */
export type Outcome = 'confirmed' | number | Error;

/** A connection to one server, with one request at a time. */
export type Connection = {
  readonly isOpen: boolean;
  /** If the connection breaks, the outcome is a delay: the next attempt goes to another server. */
  send(request: Buffer): Promise<Outcome>;
  close(): void;
};

/** Delay before a retry if the server does not specify one, ms. */
export const defaultRetryDelayMs = 10;

/** Number of rejected attempts, and the time of the last one. */
type Attempts = { readonly rejected: number; readonly lastSentMs: number };

/** Sends requests to the servers of a service, and repeats them until they are confirmed. */
export class RequestSender {
  readonly #ports: readonly number[];
  readonly #connect: (port: number) => Connection;
  /** Connections without a request, by the index of their port. */
  readonly #idleConnections: readonly Connection[][];
  readonly #connections = new Set<Connection>();
  #requestCount = 0;
  #isStopped = false;

  /** Uses the servers on these ports in turn. */
  constructor(ports: readonly number[], connect: (port: number) => Connection) {
    this.#ports = ports;
    this.#connect = connect;
    this.#idleConnections = ports.map(() => []);
  }

  /** Resolves when the request is confirmed, or with undefined if `stop` has prevented an attempt. */
  async sendUntilConfirmed({ bytes }: PreparedRequest): Promise<Attempts | undefined> {
    for (let rejected = 0; !this.#isStopped; rejected++) {
      const lastSentMs = performance.now();
      const portIndex = this.#requestCount++ % this.#ports.length;
      const connection = this.#takeConnection(portIndex);
      const outcome = await connection.send(bytes);
      this.#idleConnections[portIndex]!.push(connection);
      if (outcome === 'confirmed') return { rejected, lastSentMs };
      if (outcome instanceof Error) throw outcome;
      await sleep(outcome);
    }
    return undefined;
  }

  /** Closes all connections. No request is repeated afterwards. */
  stop(): void {
    this.#isStopped = true;
    for (const connection of this.#connections) connection.close();
  }

  #takeConnection(portIndex: number): Connection {
    const idleConnections = this.#idleConnections[portIndex]!;
    for (let idle = idleConnections.pop(); idle !== undefined; idle = idleConnections.pop()) {
      if (idle.isOpen) return idle;
      this.#connections.delete(idle);
    }
    const connection = this.#connect(this.#ports[portIndex]!);
    this.#connections.add(connection);
    return connection;
  }
}
