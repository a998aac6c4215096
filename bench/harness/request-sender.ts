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

export type Protocol<Result> = {
  /** After `close`, a request without a result is repeated on another connection. */
  openSession(onResult: (result: Result) => void, close: () => void): Session;
  /**
   * Returns undefined if the request is confirmed, otherwise the delay before the next attempt in
   * ms. Throws if the request was rejected for good.
   */
  retryDelayOf(result: Result): number | undefined;
};

/** Delay before a retry if the server does not specify one, ms. */
export const defaultRetryDelayMs = 10;

/** Number of rejected attempts, and the time of the last one. */
export type Attempts = { readonly rejected: number; readonly lastSentMs: number };

class Connection<Result> {
  readonly socket: Socket;
  readonly #session: Session;
  #resolve: (result: Result | undefined) => void = () => {};

  constructor(port: number, { openSession }: Protocol<Result>) {
    const finish = (result?: Result) => this.#resolve(result);
    this.#session = openSession(finish, () => this.socket.destroy());
    this.socket = openSocket(
      port,
      (bytes) => this.#session.read(bytes),
      () => finish(),
    );
  }

  /** Resolves with undefined if the connection ends before the response. */
  send(request: Buffer): Promise<Result | undefined> {
    this.socket.write(this.#session.encode?.(request) ?? request);
    return new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }
}

export class RequestSender<Result> {
  readonly #ports: readonly number[];
  readonly #protocol: Protocol<Result>;
  /** Connections without a request, by the index of their port. */
  readonly #idleConnections: readonly Connection<Result>[][];
  readonly #sockets = new Set<Socket>();
  #requestCount = 0;
  #isStopped = false;

  /** Uses the servers on these ports in turn. */
  constructor(ports: readonly number[], protocol: Protocol<Result>) {
    this.#ports = ports;
    this.#protocol = protocol;
    this.#idleConnections = ports.map(() => []);
  }

  /** Resolves when the request is confirmed, or with undefined after `stop`. */
  async sendUntilConfirmed({ bytes }: PreparedRequest): Promise<Attempts | undefined> {
    for (let rejected = 0; !this.#isStopped; rejected++) {
      const lastSentMs = performance.now();
      const portIndex = this.#requestCount++ % this.#ports.length;
      const connection = this.#takeConnection(portIndex);
      const result = await connection.send(bytes);
      this.#idleConnections[portIndex]!.push(connection);
      // The server is down or shutting down. The next attempt goes to another one.
      const retryDelayMs =
        result === undefined ? defaultRetryDelayMs : this.#protocol.retryDelayOf(result);
      if (retryDelayMs === undefined) return { rejected, lastSentMs };
      await sleep(retryDelayMs);
    }
    return undefined;
  }

  /** Aborts all pending requests. */
  stop(): void {
    this.#isStopped = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  #takeConnection(portIndex: number): Connection<Result> {
    const idleConnections = this.#idleConnections[portIndex]!;
    for (let idle = idleConnections.pop(); idle !== undefined; idle = idleConnections.pop()) {
      if (idle.socket.writable) return idle;
      this.#sockets.delete(idle.socket);
    }
    const connection = new Connection(this.#ports[portIndex]!, this.#protocol);
    this.#sockets.add(connection.socket);
    return connection;
  }
}
