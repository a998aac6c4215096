/** Sends requests to the servers of a service, and repeats them until they are confirmed. */
import { setTimeout as sleep } from 'node:timers/promises';

/** The bytes of a request, and the part of them that changes from one use to the next. */
export type PreparedRequest = { readonly bytes: Buffer; readonly body: Buffer };

/** A connection for one request after another. */
export type Connection<Result> = {
  /** False if no other request can be sent. */
  readonly isOpen: boolean;
  /** `onResult` is called once. */
  send(request: Buffer, onResult: (result: Result) => void): void;
  close(): void;
};

export type Protocol<Result> = {
  /** Connects to a port of this machine. */
  connect(port: number): Connection<Result>;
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

export class RequestSender<Result> {
  readonly #ports: readonly number[];
  readonly #protocol: Protocol<Result>;
  /** Connections without a request, by the index of their port. */
  readonly #idleConnections: readonly Connection<Result>[][];
  readonly #busyConnections = new Set<Connection<Result>>();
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
      const result = await this.#send(this.#requestCount++ % this.#ports.length, bytes);
      const retryDelayMs = this.#protocol.retryDelayOf(result);
      if (retryDelayMs === undefined) return { rejected, lastSentMs };
      await sleep(retryDelayMs);
    }
    return undefined;
  }

  /** Aborts all pending requests. */
  stop(): void {
    this.#isStopped = true;
    for (const connection of [...this.#busyConnections, ...this.#idleConnections.flat()])
      connection.close();
  }

  #send(portIndex: number, request: Buffer): Promise<Result> {
    const idleConnections = this.#idleConnections[portIndex]!;
    let connection = idleConnections.pop();
    while (connection?.isOpen === false) connection = idleConnections.pop();
    const used = connection ?? this.#protocol.connect(this.#ports[portIndex]!);
    this.#busyConnections.add(used);
    return new Promise((resolve) => {
      used.send(request, (result) => {
        this.#busyConnections.delete(used);
        if (used.isOpen) idleConnections.push(used);
        resolve(result);
      });
    });
  }
}
