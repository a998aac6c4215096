/** The connections of clients: TLS handshakes, client certificates, and their number. */
import type { Socket } from 'node:net';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import { createTlsAcceptor, type TlsCredentials } from '../../api/http/tls-handshakes.ts';
import { createConnectionLimit } from '../../api/limits/connection-limit.ts';
import type { CounterSeries } from '../../api/metrics/series.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { Log } from '../../orderer/observability/log.ts';

export type ConnectionOptions = {
  /** Undefined: without TLS. */
  readonly getCredentials: (() => TlsCredentials) | undefined;
  readonly connectionTimeoutMs: number;
  readonly connectionsMax: number;
  readonly metrics: MetricRegistry;
  readonly log: Log;
  /** Called after the handshake. `isAuthenticated`: mutual TLS has verified the client. */
  readonly onConnection: (socket: Socket, isAuthenticated: boolean) => void;
};

/** Finds lost connections long before a ping of gRPC does. */
const tcpKeepaliveMs = 15_000;

export class Connections {
  readonly #options: ConnectionOptions;
  readonly #acceptTls: ((socket: Socket) => void) | undefined;
  readonly #accepted = new Set<Socket>();
  readonly #addConnection: (socket: Socket) => void;
  readonly #opened: CounterSeries;
  readonly #closed: CounterSeries;

  constructor(options: ConnectionOptions) {
    const { getCredentials, connectionTimeoutMs: timeoutMs, metrics, log } = options;
    this.#options = options;
    this.#addConnection = createConnectionLimit({
      countMax: options.connectionsMax,
      onEvict: ({ remoteAddress: client }) => {
        const why = 'there are too many connections, and this client has shown no credentials';
        log({ level: 'warn', message: 'connection closed to make room', client, why });
      },
    });
    this.#opened = metrics
      .counter(
        'grpc_comm_conn_opened',
        'gRPC connections opened. Open minus closed is the active number of connections.',
      )
      .with();
    this.#closed = metrics
      .counter(
        'grpc_comm_conn_closed',
        'gRPC connections closed. Open minus closed is the active number of connections.',
      )
      .with();
    const onConnection = (socket: TLSSocket): void => {
      socket.allowHalfOpen = false;
      this.#open(socket, socket.authorized);
    };
    this.#acceptTls =
      getCredentials && createTlsAcceptor({ getCredentials, timeoutMs, onConnection });
  }

  accept(socket: Socket): void {
    if (socket.destroyed) return;
    this.#addConnection(socket);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, tcpKeepaliveMs);
    this.#accepted.add(socket);
    socket.once('close', () => this.#accepted.delete(socket));
    socket.on('error', () => socket.destroy());
    if (this.#acceptTls === undefined) this.#open(socket, false);
    else this.#acceptTls(socket);
  }

  /** Resolves when all connections are closed. */
  async idle(): Promise<void> {
    for (const socket of [...this.#accepted])
      if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve));
  }

  close(): void {
    for (const socket of this.#accepted) socket.destroy();
  }

  #open(socket: Socket, isAuthenticated: boolean): void {
    this.#opened.add();
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#closed.add());
    this.#options.onConnection(socket, isAuthenticated);
  }
}

const certificates = new WeakMap<Socket, PeerCertificate>();

/** Undefined without TLS, or if the client has presented none. Cached: reading it takes long. */
export function clientCertificate(socket: Socket): PeerCertificate | undefined {
  const known = certificates.get(socket);
  if (known !== undefined || !(socket instanceof TLSSocket)) return known;
  const certificate = socket.getPeerCertificate();
  if (certificate?.raw === undefined) return undefined;
  certificates.set(socket, certificate);
  return certificate;
}
