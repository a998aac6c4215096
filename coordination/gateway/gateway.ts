/**
 * A gateway: serves ZooKeeper's protocol from a replica that verifies every block itself. This file
 * connects the parts. The way of a request:
 *
 *   1. `Connection.serve`       connection.ts      reads its frame
 *   2. `RequestQueue.advance`   request-queue.ts   serves a read (reads.ts), or passes a write on
 *   3. `Follower`               chain/follower.ts  has the write ordered, and applies its block
 *   4. `Watches.trigger`        watches.ts         sends the events of its changes
 *   5. `RequestQueue`           request-queue.ts   replies, and serves the reads that follow it
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { Follower, type FollowerOptions } from '../chain/follower.ts';
import type { Log } from '../chain/log.ts';
import type { Result } from '../state/execute.ts';
import { Connection, type ConnectionPort } from './connection.ts';
import { History } from './history.ts';
import { SessionKeeper, sweepIntervalMs } from './session-keeper.ts';
import { Statistics } from './statistics.ts';
import { Watches } from './watches.ts';
import { answerWord } from './words.ts';

export type GatewayOptions = FollowerOptions & {
  readonly listen: { readonly host: string; readonly port: number };
  /** Of Verbatim. */
  readonly version: string;
  /** In PEM. With `ca`, clients need a certificate that it has signed. */
  readonly tls?: { readonly cert: Buffer; readonly key: Buffer; readonly ca?: Buffer } | undefined;
  /** The range of session timeouts. Default: 4 to 40 s, as in ZooKeeper. */
  readonly timeoutMs?: { readonly min: number; readonly max: number } | undefined;
  /** The ID of the scheme `digest` that has all permissions. */
  readonly superDigest?: string | undefined;
  /** Default: 10,000. */
  readonly connectionsMax?: number | undefined;
  /** How often containers and nodes with a TTL are deleted. Default: each minute, as in ZooKeeper. */
  readonly reapIntervalMs?: number | undefined;
  /** Memory for the newest changes. Default: 16 MiB. */
  readonly recentBytes?: number | undefined;
  /** Requests and replies of all clients. Above it, the largest connections close. Default: 256 MiB. */
  readonly bufferedBytesMax?: number | undefined;
};

/** The gateway says that it does not serve when a bundle has waited for this long. */
const cutOffMs = 2_000;

export class Gateway {
  readonly follower: Follower;
  /** Resolves when the gateway has reached the end of the chain. It accepts connections before. */
  readonly ready: Promise<void>;
  readonly #options: GatewayOptions;
  readonly #log: Log;
  readonly #server: Server;
  readonly #watches = new Watches();
  readonly #history: History;
  readonly #keeper: SessionKeeper;
  readonly #sockets = new Set<Socket>();
  readonly #connections = new Set<Connection>();
  readonly #bySession = new Map<number, Connection>();
  /** Connections with output to send. */
  readonly #due = new Set<Connection>();
  /** Connections with output that is sent after the next confirmed bundle. */
  readonly #held = new Set<Connection>();
  readonly #timers: NodeJS.Timeout[] = [];
  #onReady = (): void => {};
  #isServingScheduled = false;

  private constructor(options: GatewayOptions, follower: Follower) {
    this.follower = follower;
    this.ready = new Promise((resolve) => {
      this.#onReady = resolve;
    });
    this.#options = options;
    this.#log = options.log;
    this.#history = new History(follower, options.orderers, options.recentBytes);
    this.#keeper = new SessionKeeper(follower.replica.state, follower.sequencer, this.#bySession);
    const port = this.#createPort();
    const accept = (socket: Socket): void =>
      void this.#connections.add(new Connection(socket, port));
    const { tls, connectionsMax = 10_000 } = options;
    const tlsOptions = { ...tls, requestCert: tls?.ca !== undefined, handshakeTimeout: 10_000 };
    this.#server = tls ? createTlsServer(tlsOptions, accept) : createServer(accept);
    this.#server.maxConnections = connectionsMax;
    this.#server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
    });
    this.#server.on('tlsClientError', ({ code }: NodeJS.ErrnoException, socket: Socket) => {
      socket.destroy();
      this.#log({ level: 'warn', message: 'TLS handshake failed', why: code });
    });
    this.#server.on('drop', () => {
      this.#log({
        level: 'warn',
        message: 'connection refused',
        why: `${connectionsMax} are open`,
      });
    });
  }

  /** Rejects if the port cannot be opened. */
  static async start(options: GatewayOptions): Promise<Gateway> {
    const gateway = new Gateway(options, await Follower.open(options));
    await once(gateway.#server.listen({ ...options.listen, backlog: 4_096 }), 'listening');
    gateway.#run();
    return gateway;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  #createPort(): ConnectionPort {
    const { follower } = this;
    const { version, superDigest, timeoutMs = { min: 4_000, max: 40_000 } } = this.#options;
    const shared = { watches: this.#watches, statistics: new Statistics(), timeoutMs };
    return {
      state: follower.replica.state,
      sequencer: follower.sequencer,
      history: this.#history,
      superDigest,
      ...shared,
      answerWord: (word, address) => {
        const { confirmedAtMs, waitingMs } = follower.sequencer;
        const isServing = confirmedAtMs > 0 && waitingMs < cutOffMs;
        const { maxConnections: connectionsMax } = this.#server;
        const own = { version, port: this.port, follower, connections: this.#connections };
        return answerWord({ ...own, ...shared, connectionsMax, isServing }, word, address);
      },
      onSession: (connection) => this.#bySession.set(connection.session, connection),
      serveSoon: (connection) => this.#serveSoon(connection),
      waitForLease: (connection) => this.#held.add(connection),
      onClose: (connection, reason) => this.#onClose(connection, reason),
    };
  }

  #run(): void {
    this.#server.on('error', ({ message }) => {
      this.#log({ level: 'warn', message: 'connection not accepted', why: message });
    });
    this.follower.start({
      onEvent: (event) => {
        if (event.kind === 'result') this.#onResult(event);
      },
      onConfirmed: (latencyMs) => {
        this.#keeper.onDelay(latencyMs);
        for (const connection of this.#held) this.#due.add(connection);
        this.#held.clear();
        this.#onReady();
      },
      onBlockEnd: () => this.#serveDue(),
    });
    this.#timers.push(
      // After the sockets were read: a timer that is late would take their clients for silent.
      setInterval(() => setImmediate(() => this.#sweep()), sweepIntervalMs),
      setInterval(() => this.#keeper.reap(), this.#options.reapIntervalMs ?? 60_000),
    );
  }

  /** The result of any gateway's operation. */
  #onResult({ session, sessionEvent, changes }: Result): void {
    if (changes.length > 0) this.#history.add(this.follower.replica.state.zxid, changes);
    for (const change of changes) this.#watches.trigger(change);
    if (sessionEvent === undefined) return;
    const connection = this.#bySession.get(session);
    if (sessionEvent === 'connected') {
      connection?.close(undefined);
      this.#keeper.markAlive(session, performance.now());
      return;
    }
    this.#keeper.onSessionEnd(session);
    // Later: a client that has closed its session gets a reply first.
    if (connection !== undefined) queueMicrotask(() => connection.close('its session has expired'));
  }

  #serveSoon(connection: Connection): void {
    this.#due.add(connection);
    if (this.#isServingScheduled) return;
    this.#isServingScheduled = true;
    setImmediate(() => {
      this.#isServingScheduled = false;
      this.#serveDue();
    });
  }

  #serveDue(): void {
    for (const connection of this.#due) {
      connection.serve();
      this.#due.delete(connection);
    }
  }

  #onClose(connection: Connection, reason: string | undefined): void {
    const { session, address, heardAtMs } = connection;
    this.#connections.delete(connection);
    this.#held.delete(connection);
    if (this.#bySession.get(session) === connection) {
      this.#bySession.delete(session);
      this.#keeper.markAlive(session, heardAtMs);
    }
    if (reason !== undefined)
      this.#log({ level: 'warn', message: 'connection closed', reason, client: address, session });
  }

  #sweep(): void {
    const now = performance.now();
    let bytes = 0;
    for (const connection of this.#connections) {
      connection.checkTimeouts(now);
      bytes += connection.bufferedBytes;
    }
    this.#keeper.sweep();
    const { bufferedBytesMax = 256 << 20 } = this.#options;
    if (bytes <= bufferedBytesMax) return;
    for (const connection of [...this.#connections].sort(
      (a, b) => b.bufferedBytes - a.bufferedBytes,
    )) {
      if (bytes <= bufferedBytesMax) return;
      bytes -= connection.bufferedBytes;
      connection.close('the requests and replies of all clients have reached the memory limit');
    }
  }

  /** Closes all connections. Their sessions can continue at another gateway, or after a restart. */
  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#server.close();
    for (const connection of this.#connections) connection.close(undefined);
    for (const socket of this.#sockets) socket.destroy();
    this.#history.close();
    await this.follower.close();
  }
}
