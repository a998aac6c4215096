/** Sends requests to the servers of a service, and repeats them until they are confirmed. */
import { setTimeout as sleep } from 'node:timers/promises';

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
export type Attempts = { readonly rejected: number; readonly lastSentMs: number };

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
