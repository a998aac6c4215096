/**
 * A gateway: serves ZooKeeper's protocol from its own state, and verifies every block itself. This file
 * connects the parts. The way of a request:
 *
 *   1. `Connection.serve`       connection.ts      reads its frame
 *   2. `RequestQueue.advance`   request-queue.ts   serves a read (reads.ts), or passes a write on
 *   3. `Follower`               chain/follower.ts  has the write ordered, and applies its block
 *   4. `Watches.trigger`        watches.ts         sends the events of its changes
 *   5. `RequestQueue`           request-queue.ts   replies, and serves the reads that follow it
 */
import { getHeapStatistics } from 'node:v8';
import { budget } from '../../base/limits/budget.ts';
import { Follower, type FollowerOptions } from '../chain/follower.ts';
import type { BundleVerdict } from '../state/apply.ts';
import type { Result } from '../state/execute.ts';
import { Admission } from './admission.ts';
import type { SaslOptions } from './authentication.ts';
import { BufferBudget } from './buffer-budget.ts';
import { Connection, type ConnectionPort } from './connection.ts';
import { History } from './history.ts';
import { LimitLog } from './limit-log.ts';
import { type GatewayTls, Listener } from './listener.ts';
import { type OrdererProbe, Readiness } from './readiness.ts';
import { SessionKeeper, sweepIntervalMs } from './session-keeper.ts';
import { Totals } from './statistics.ts';
import { Turns } from './turns.ts';
import type { GatewayView } from './view.ts';
import { Watches } from './watches.ts';
import { answerWord, isCostlyWord } from './words.ts';

export type GatewayOptions = FollowerOptions & {
  readonly listen: { readonly host: string; readonly port: number };
  /** Of Verbatim. */
  readonly version: string;
  /** Returns the same object until the certificate changes. */
  readonly getTls?: (() => GatewayTls) | undefined;
  /** The range of session timeouts. Default: 4 to 40 s, as in ZooKeeper. */
  readonly timeoutMs?: { readonly min: number; readonly max: number } | undefined;
  /** The ID of the scheme `digest` that has all permissions. */
  readonly superDigest?: string | undefined;
  readonly sasl?: SaslOptions | undefined;
  /** The four-letter words for the same machine that other machines may use, too. */
  readonly remoteWords?: readonly string[] | undefined;
  /** One for each orderer. Without them, a gateway notices an outage only when it writes. */
  readonly probes?: readonly OrdererProbe[] | undefined;
  /** Default: 2 s. */
  readonly probeIntervalMs?: number | undefined;
  /** Default: 10,000. */
  readonly connectionsMax?: number | undefined;
  /** Default: as many as of all addresses. */
  readonly connectionsPerAddressMax?: number | undefined;
  /** How often containers and nodes with a TTL are deleted. Default: each minute, as in ZooKeeper. */
  readonly reapIntervalMs?: number | undefined;
  /** Memory for the newest changes. Default: 16 MiB. */
  readonly recentBytes?: number | undefined;
  /** Memory for the requests and replies of all clients. Above it, the largest connections close. */
  readonly bufferedBytesMax?: number | undefined;
  /** Memory for the watches of all clients. Default: a quarter of the heap. */
  readonly watchBytesMax?: number | undefined;
};

/** A Map has at most 2²⁴ entries, which is more than this memory allows. */
export const watchBytesCeiling = 2 ** 32;

const defaultWatchBytes = (): number =>
  Math.min(watchBytesCeiling, Math.floor(getHeapStatistics().heap_size_limit / 4));

export class Gateway {
  readonly follower: Follower;
  readonly view: GatewayView;
  /** Resolves when the gateway serves for the first time. It accepts connections before. */
  readonly ready: Promise<void>;
  readonly #options: GatewayOptions;
  readonly #history: History;
  readonly #keeper: SessionKeeper;
  readonly #turns = new Turns();
  readonly #connections = new Set<Connection>();
  readonly #bySession = new Map<number, Connection>();
  /** Connections with output to send. The set is replaced instead of emptied, as `Sequencer`'s lanes are. */
  #due = new Set<Connection>();
  /** Connections with output that is sent after the next confirmed bundle. */
  readonly #held = new Set<Connection>();
  readonly #timers: NodeJS.Timeout[] = [];
  /** Undefined once it was called. */
  #onReady: (() => void) | undefined;
  #hasWritten = false;
  #isServingScheduled = false;
  /** True from the first bundle of a block until the connections are served at its end. */
  #isInBlock = false;

  private constructor(options: GatewayOptions, follower: Follower) {
    const { log, getTls, connectionsMax = 10_000, probes = [], probeIntervalMs = 2_000 } = options;
    const { creator } = options.credentials;
    this.follower = follower;
    this.ready = new Promise((resolve) => {
      this.#onReady = resolve;
    });
    this.#options = options;
    this.#history = new History(follower, options.recentBytes);
    this.#keeper = new SessionKeeper(
      follower.appliedChain.state,
      follower.sequencer,
      this.#bySession,
    );
    const limitLog = new LimitLog(log);
    const perAddress = options.connectionsPerAddressMax ?? connectionsMax;
    this.view = {
      version: options.version,
      timeoutMs: options.timeoutMs ?? { min: 4_000, max: 40_000 },
      remoteWords: options.remoteWords ?? [],
      follower,
      listener: new Listener({
        ...{ getTls, connectionsMax, log, limitLog },
        onConnection: (socket) => this.#connections.add(new Connection(socket, port)),
      }),
      readiness: new Readiness(follower, { probes, probeIntervalMs, creator, log }),
      admission: new Admission({ all: connectionsMax, perAddress }),
      connections: this.#connections,
      watches: new Watches(options.watchBytesMax ?? defaultWatchBytes()),
      buffers: new BufferBudget(options.bufferedBytesMax ?? budget.clientBufferBytes),
      limitLog,
      totals: new Totals(),
      hasSeenOthers: false,
    };
    const port = this.#createPort();
  }

  /** Rejects if the port cannot be opened. */
  static async start(options: GatewayOptions): Promise<Gateway> {
    const gateway = new Gateway(options, await Follower.open(options));
    await gateway.view.listener.listen(options.listen);
    gateway.#run();
    return gateway;
  }

  get port(): number {
    return this.view.listener.port;
  }

  #createPort(): ConnectionPort {
    const { superDigest, sasl, log } = this.#options;
    return {
      ...this.view,
      ...{ superDigest, sasl, log, isCostlyWord },
      state: this.follower.appliedChain.state,
      history: this.#history,
      turns: this.#turns,
      enclosedTotal: { bytes: 0 },
      answerWord: (word, address) => answerWord(this.view, word, address),
      onSession: (connection) => this.#bySession.set(connection.session, connection),
      disconnect: (session) => this.#bySession.get(session)?.close(undefined),
      serveSoon: (connection) => this.#serveSoon(connection),
      waitForLease: (connection) => this.#held.add(connection),
      onClose: (connection, reason) => this.#onClose(connection, reason),
    };
  }

  #run(): void {
    this.follower.start({
      onEvent: (event) => (event.kind === 'result' ? this.#onResult(event) : this.#onBundle(event)),
      onConfirmed: (latencyMs) => {
        this.#keeper.onDelay(latencyMs);
        for (const connection of this.#held) this.#due.add(connection);
        this.#held.clear();
      },
      onBlockEnd: () => {
        this.#checkObstacle();
        this.#serveDue();
        this.#isInBlock = false;
      },
    });
    this.follower.publisher.start();
    this.view.readiness.start();
    this.#timers.push(
      // After the sockets were read: a timer that is late would take their clients for silent.
      setInterval(() => setImmediate(() => this.#sweep()), sweepIntervalMs),
      setInterval(() => this.#keeper.reap(), this.#options.reapIntervalMs ?? 60_000),
    );
  }

  #onBundle({ gateway, isAccepted }: BundleVerdict): void {
    this.#isInBlock = true;
    if (!isAccepted) return;
    if (gateway === this.follower.sequencer.gateway) this.#hasWritten = true;
    else if (this.#hasWritten) this.view.hasSeenOthers = true;
  }

  /** The result of any gateway's operation. */
  #onResult({ session, sessionEvent, changes }: Result): void {
    if (changes.length > 0) this.#history.add(this.follower.appliedChain.state.zxid, changes);
    for (const change of changes) this.view.watches.trigger(change);
    if (sessionEvent === undefined) return;
    const connection = this.#bySession.get(session);
    if (sessionEvent === 'connected') {
      connection?.close(undefined);
      this.#keeper.markAlive(session, performance.now());
      return;
    }
    this.#keeper.onSessionEnd(session);
    this.view.admission.onSessionEnd(session);
    // Later: a client that has closed its session gets a reply first.
    if (connection !== undefined) queueMicrotask(() => connection.close('its session has expired'));
  }

  /** No client may read a tree that is incomplete, or that can no longer follow the chain. */
  #checkObstacle(): void {
    const { obstacle, sequencer } = this.follower;
    if (obstacle !== undefined)
      for (const connection of this.#bySession.values()) connection.close(obstacle);
    else if (sequencer.hasCaughtUp) {
      this.#onReady?.();
      this.#onReady = undefined;
    }
  }

  #serveSoon(connection: Connection): void {
    this.#due.add(connection);
    if (this.#isInBlock || this.#isServingScheduled) return;
    this.#isServingScheduled = true;
    setImmediate(() => {
      this.#isServingScheduled = false;
      this.#serveDue();
    });
  }

  #serveDue(): void {
    while (this.#due.size > 0) {
      const due = this.#due;
      this.#due = new Set();
      for (const connection of due) connection.serve();
    }
  }

  #onClose(connection: Connection, reason: string | undefined): void {
    const { session, address: client, heardAtMs } = connection;
    this.#connections.delete(connection);
    this.#held.delete(connection);
    this.#turns.remove(connection);
    this.view.watches.removeAll(connection);
    this.view.admission.release(connection);
    if (this.#bySession.get(session) === connection) {
      this.#bySession.delete(session);
      this.#keeper.markAlive(session, heardAtMs);
    }
    if (reason !== undefined)
      this.#options.log({ level: 'warn', message: 'connection closed', reason, client, session });
  }

  #sweep(): void {
    const now = performance.now();
    this.#checkObstacle();
    for (const connection of this.#connections) connection.checkTimeouts(now);
    this.#keeper.sweep();
  }

  /** Closes all connections. Their sessions can continue at another gateway, or after a restart. */
  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.view.readiness.close();
    for (const connection of this.#connections) connection.close(undefined);
    this.view.listener.close();
    this.#history.close();
    await this.follower.close();
  }
}
