/** The port for clients, with or without TLS. It bounds the connections that have no session yet. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import {
  createServer as createTlsServer,
  type TLSSocket,
  type Server as TlsServer,
} from 'node:tls';
import { createConnectionLimit } from '../../base/limits/connection-limit.ts';
import type { Log } from '../chain/log.ts';
import { addressOf } from './identities.ts';
import type { LimitLog } from './limit-log.ts';

/** In PEM. With `ca`, clients need a certificate that it has signed. */
export type GatewayTls = { readonly cert: string; readonly key: string; readonly ca?: string };

type ListenerOptions = {
  readonly getTls: (() => GatewayTls) | undefined;
  readonly connectionsMax: number;
  readonly log: Log;
  readonly limitLog: LimitLog;
  readonly onConnection: (socket: Socket) => void;
};

const tlsHandshakeTimeoutMs = 10_000;

export class Listener {
  readonly #server: Server;
  readonly #log: Log;
  readonly #sockets = new Set<Socket>();

  constructor({ getTls, connectionsMax, log, limitLog, onConnection }: ListenerOptions) {
    const onSecureConnection = (socket: TLSSocket): void => {
      // Each one would cost a signature, and could replace the certificate after it was read.
      socket.disableRenegotiation();
      onConnection(socket);
    };
    let tls = getTls?.();
    const requestCert = tls?.ca !== undefined;
    const tlsOptions = { ...tls, requestCert, handshakeTimeout: tlsHandshakeTimeoutMs };
    this.#server = tls
      ? createTlsServer(tlsOptions, onSecureConnection)
      : createServer(onConnection);
    this.#log = log;
    const addConnection = createConnectionLimit({
      countMax: connectionsMax,
      onEvict: (socket) =>
        limitLog.report('connections', { address: addressOf(socket), session: 0 }),
    });
    this.#server.prependListener('connection', (socket: Socket) => {
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
      addConnection(socket);
      const current = getTls?.();
      if (current && current !== tls) (this.#server as TlsServer).setSecureContext(current);
      tls = current;
    });
    this.#server.on('tlsClientError', ({ code }: NodeJS.ErrnoException, socket: Socket) => {
      log({ level: 'warn', message: 'TLS handshake failed', why: code, client: addressOf(socket) });
      socket.destroy();
    });
  }

  /** Rejects if the port cannot be opened. */
  async listen(address: { readonly host: string; readonly port: number }): Promise<void> {
    await once(this.#server.listen({ ...address, backlog: 4_096 }), 'listening');
    this.#server.on('error', ({ message }) => {
      this.#log({ level: 'warn', message: 'connection not accepted', why: message });
    });
  }

  /** 0 after `close`. */
  get port(): number {
    return (this.#server.address() as AddressInfo | null)?.port ?? 0;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
