/** Sends requests to the servers of a service, and repeats them until they are confirmed. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { openSocket } from './load.ts';

/** The bytes of a request, and the part of them that changes from one use to the next. */
export type PreparedRequest = { readonly bytes: Buffer; readonly body: Buffer };

/** What a protocol remembers about one connection, which has one request at a time. */
export type Session = {
  /** The bytes to write for this request. Default: the request as it is. */
  encode?(request: Buffer): Buffer;
  /** The bytes are valid only during the call. */
  read(bytes: Buffer): void;
};

/** A number is the delay before the next attempt in ms. An Error is a rejection for good. */
export type Outcome = 'confirmed' | number | Error;

/** After `close`, a request without an outcome is repeated on another connection. */
export type OpenSession = (onOutcome: (outcome: Outcome) => void, close: () => void) => Session;

/** Delay before a retry if the server does not specify one, ms. */
export const defaultRetryDelayMs = 10;

/** Number of rejected attempts, and the time of the last one. */
export type Attempts = { readonly rejected: number; readonly lastSentMs: number };

class Connection {
  readonly socket: Socket;
  readonly #session: Session;
  #resolve: (outcome: Outcome) => void = () => {};

  constructor(port: number, openSession: OpenSession) {
    const finish = (outcome: Outcome) => this.#resolve(outcome);
    this.#session = openSession(finish, () => this.socket.destroy());
    // The server is down or shutting down. The next attempt goes to another one.
    const onClose = () => finish(defaultRetryDelayMs);
    this.socket = openSocket(port, (bytes) => this.#session.read(bytes), onClose);
  }

  send(request: Buffer): Promise<Outcome> {
    this.socket.write(this.#session.encode?.(request) ?? request);
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }
}

export class RequestSender {
  readonly #ports: readonly number[];
  readonly #openSession: OpenSession;
  /** Connections without a request, by the index of their port. */
  readonly #idleConnections: readonly Connection[][];
  readonly #sockets = new Set<Socket>();
  #requestCount = 0;
  #isStopped = false;

  /** Uses the servers on these ports in turn. */
  constructor(ports: readonly number[], openSession: OpenSession) {
    this.#ports = ports;
    this.#openSession = openSession;
    this.#idleConnections = ports.map(() => []);
  }

  /** Resolves when the request is confirmed, or with undefined after `stop`. */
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

  /** Aborts all pending requests. */
  stop(): void {
    this.#isStopped = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  #takeConnection(portIndex: number): Connection {
    const idleConnections = this.#idleConnections[portIndex]!;
    for (let idle = idleConnections.pop(); idle !== undefined; idle = idleConnections.pop()) {
      if (idle.socket.writable) return idle;
      this.#sockets.delete(idle.socket);
    }
    const connection = new Connection(this.#ports[portIndex]!, this.#openSession);
    this.#sockets.add(connection.socket);
    return connection;
  }
}
