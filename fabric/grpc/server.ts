/**
 * The gRPC server of a Fabric orderer: Broadcast, Deliver and health. It reads no settings and files;
 * `fabric/orderer.ts` does.
 */
import type { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { createTlsAcceptor } from '../../api/http/tls-handshakes.ts';
import { ByteBudget } from '../../base/limits/byte-budget.ts';
import { createConnectionLimit } from '../../base/limits/connection-limit.ts';
import { channelRootsOf, serverCredentials } from '../tls/server-credentials.ts';
import { type AtomicBroadcast, createAtomicBroadcast } from './atomic-broadcast.ts';
import { serveHealthCheck, serveHealthWatch } from './health.ts';
import type { Call } from './http2/call.ts';
import { CallLimit } from './http2/call-limit.ts';
import { Connection, type ConnectionDependencies } from './http2/connection.ts';
import { defaultLimits, type GrpcLimits, type GrpcServerOptions } from './options.ts';
import { countConnections, countedMethods } from './service-metrics.ts';

/** Besides its largest message, a call can hold those that wait behind it. */
const heldBytesExtra = 16 << 20;
/** Time for responses that are under way when the server closes. */
const closeTimeoutMs = 500;
/** Finds lost connections long before a ping of gRPC does. */
const tcpKeepaliveMs = 15_000;

export class GrpcServer {
  /** Also those whose TLS handshake is under way. */
  readonly #sockets = new Set<Socket>();
  readonly #limitConnections: (socket: Socket) => void;
  readonly #serve: (socket: Socket) => void;
  readonly #connections = new Set<Connection>();
  readonly #atomicBroadcast: AtomicBroadcast;
  readonly #unwatchRoots: () => void;
  readonly #keepaliveTimer: NodeJS.Timeout;
  #channelRoots: readonly string[] = [];
  #isClosed = false;

  constructor(options: GrpcServerOptions) {
    const { registrar, settings, metrics, getTls, log, now = Date.now } = options;
    const limits = { ...defaultLimits, ...options.limits };
    this.#atomicBroadcast = createAtomicBroadcast({ ...options, limits });
    const { serveBroadcast, serveDeliver } = this.#atomicBroadcast;
    const { firstMessageMs, firstEnvelopeMs } = limits;
    const method = countedMethods(metrics);
    const dependencies: ConnectionDependencies = {
      limits: { ...limits, ...settings },
      methods: new Map([
        method('stream', '/orderer.AtomicBroadcast/Broadcast', firstEnvelopeMs, serveBroadcast),
        method('stream', '/orderer.AtomicBroadcast/Deliver', firstMessageMs, serveDeliver),
        method('unary', '/grpc.health.v1.Health/Check', firstMessageMs, serveHealthCheck),
        method('stream', '/grpc.health.v1.Health/Watch', firstMessageMs, serveHealthWatch),
      ]),
      callLimit: new CallLimit(limits),
      hold: limitHeldBytes(limits, settings.receiveBytesMax),
      onFault: ({ remoteAddress: client }, why) =>
        log({ level: 'warn', message: 'connection closed', client, why }),
      now,
    };
    this.#limitConnections = createConnectionLimit({
      countMax: limits.connectionsMax,
      onEvict: ({ remoteAddress: client }) => {
        const why = 'there are too many connections, and this client has shown no credentials';
        log({ level: 'warn', message: 'connection closed to make room', client, why });
      },
    });
    const count = countConnections(metrics);
    const open = (socket: Socket): Connection => {
      count(socket);
      socket.on('error', () => socket.destroy());
      const connection = new Connection(socket, dependencies);
      this.#connections.add(connection);
      socket.once('close', () => this.#connections.delete(connection));
      return connection;
    };
    this.#serve = getTls
      ? createTlsAcceptor({
          getCredentials: serverCredentials('grpc', getTls, log, () => this.#channelRoots),
          timeoutMs: settings.connectionTimeoutMs,
          onConnection(socket) {
            socket.allowHalfOpen = false;
            const connection = open(socket);
            if (socket.authorized) connection.onAuthenticated();
          },
        })
      : open;
    this.#keepaliveTimer = setInterval(() => {
      for (const connection of this.#connections) connection.checkAlive();
    }, settings.keepalive.timeoutMs).unref();
    const updateRoots = (): void => {
      const roots = channelRootsOf(registrar.channels);
      // Another array would make the next handshake build its TLS context again.
      if (!isDeepStrictEqual(roots, this.#channelRoots)) this.#channelRoots = roots;
    };
    updateRoots();
    this.#unwatchRoots = registrar.onChange(updateRoots);
  }

  /** Serves a connection of a port. Bytes that were read from it must be unshifted. */
  accept(socket: Socket): void {
    if (this.#isClosed) socket.destroy();
    if (socket.destroyed) return;
    this.#limitConnections(socket);
    socket.allowHalfOpen = false;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, tcpKeepaliveMs);
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    this.#serve(socket);
  }

  /** Refuses new connections, lets pending responses be sent, and closes all connections. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#keepaliveTimer);
    this.#unwatchRoots();
    this.#atomicBroadcast.close();
    for (const connection of this.#connections) connection.close();
    const timer = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, closeTimeoutMs);
    for (const socket of [...this.#sockets])
      if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve));
    clearTimeout(timer);
  }
}

/**
 * Clients without credentials have a budget of their own, which fits one message of the largest size.
 * They cannot end the calls of other clients by using it up.
 */
function limitHeldBytes(
  { incompleteBytesMax }: GrpcLimits,
  receiveBytesMax: number,
): ConnectionDependencies['hold'] {
  const budget = (bytesMax: number) =>
    new ByteBudget<Call>(bytesMax, (call) => call.port.reset(call));
  const anonymous = budget(Math.min(incompleteBytesMax, receiveBytesMax + heldBytesExtra));
  const authenticated = budget(incompleteBytesMax);
  return (call, bytes) => {
    const own = call.port.isAnonymous ? anonymous : authenticated;
    if (own === authenticated) anonymous.delete(call);
    if (bytes === 0) own.delete(call);
    else own.set(call, bytes);
  };
}
