/** The connections of clients: TLS handshakes, client certificates, and their number. */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type PeerCertificate, type SecureContextOptions, TLSSocket } from 'node:tls';
import { ConnectionLimit } from '../../api/limits/connection-limit.ts';
import type { Counter, Metrics } from '../../orderer/host/operations/metric-registry.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { TlsFiles } from '../settings/tls-files.ts';
import { TlsTrust } from '../tls/peer-certificate.ts';

export type ConnectionOptions = {
  readonly tls: TlsFiles | undefined;
  readonly connectionTimeoutMs: number;
  readonly connectionsMax: number;
  readonly metrics: Metrics;
  readonly log: Log;
  /** Called after the handshake. `isAuthenticated`: mutual TLS has verified the client. */
  readonly onConnection: (socket: Socket, isAuthenticated: boolean) => void;
};

/** Finds lost connections long before a ping of gRPC does. */
const tcpKeepaliveMs = 15_000;

/** Those of Fabric, and all of TLS 1.3. */
const ciphers = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'AES128-GCM-SHA256',
  'AES256-GCM-SHA384',
].join(':');

export class Connections {
  readonly #options: ConnectionOptions;
  readonly #tlsServer: ReturnType<typeof createServer> | undefined;
  readonly #accepted = new Set<Socket>();
  readonly #limit: ConnectionLimit;
  /** Undefined unless clients need a certificate. */
  #trust: TlsTrust | undefined;
  readonly #opened: Counter;
  readonly #closed: Counter;

  constructor(options: ConnectionOptions) {
    const { tls, connectionTimeoutMs, metrics, log } = options;
    this.#options = options;
    this.#limit = new ConnectionLimit({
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
    if (tls === undefined) return;
    const server = createServer({
      ...secureContextOptions(tls, []),
      ALPNProtocols: ['h2'],
      handshakeTimeout: connectionTimeoutMs,
      // Peers present a certificate in any case. Without mutual TLS, it may be of any origin.
      requestCert: true,
      rejectUnauthorized: false,
    });
    this.#trust = trustOf(tls, []);
    server.on('secureConnection', (socket) => this.#onHandshake(socket));
    server.on('tlsClientError', (error: Error & { readonly reason?: string }, socket) => {
      this.#refuse(socket, error.reason ?? error.message);
    });
    this.#tlsServer = server;
  }

  /** Changes what new handshakes use. `channelRoots`: the TLS authorities in channel configs, PEM. */
  setTls(tls: TlsFiles, channelRoots: readonly string[]): void {
    this.#tlsServer?.setSecureContext(secureContextOptions(tls, channelRoots));
    this.#trust = trustOf(tls, channelRoots);
  }

  accept(socket: Socket): void {
    if (socket.destroyed) return;
    this.#limit.add(socket);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, tcpKeepaliveMs);
    this.#accepted.add(socket);
    socket.once('close', () => this.#accepted.delete(socket));
    socket.on('error', () => socket.destroy());
    if (this.#tlsServer === undefined) this.#open(socket, false);
    else this.#tlsServer.emit('connection', socket);
  }

  /** Resolves when all connections are closed. */
  async idle(): Promise<void> {
    for (const socket of [...this.#accepted])
      if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve));
  }

  close(): void {
    for (const socket of this.#accepted) socket.destroy();
  }

  #onHandshake(socket: TLSSocket): void {
    // RFC 9113, section 9.2.1. It would also replace the certificate after its check.
    socket.disableRenegotiation();
    const problem = this.#trust?.findProblem(socket, 'client');
    if (problem === undefined) this.#open(socket, this.#trust !== undefined);
    else this.#refuse(socket, problem);
  }

  #refuse(socket: TLSSocket, why: string): void {
    const client = socket.remoteAddress;
    this.#options.log({ level: 'warn', message: 'TLS handshake failed', client, why });
    socket.destroy();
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

function trustOf(tls: TlsFiles, channelRoots: readonly string[]): TlsTrust | undefined {
  if (!tls.clientAuthRequired) return undefined;
  return new TlsTrust([...tls.clientRoots, ...channelRoots], tls.handshakeTimeShiftMs);
}

function secureContextOptions(
  { certificate, privateKey, clientAuthRequired, clientRoots }: TlsFiles,
  channelRoots: readonly string[],
): SecureContextOptions {
  const roots = clientAuthRequired ? [...clientRoots.map(String), ...channelRoots] : [];
  return {
    cert: certificate,
    key: privateKey,
    // An empty list, not `undefined`, which stands for the public authorities.
    ca: roots,
    ciphers,
    honorCipherOrder: true,
    minVersion: 'TLSv1.2',
    // Resumed sessions would keep their client certificate when the roots change.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}
