/**
 * Performs the TLS handshake on accepted sockets, for all servers of an orderer. Certificates may
 * change at any time, and apply to the next connection.
 */

import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type TlsOptions as NodeTlsOptions, type TLSSocket } from 'node:tls';
import { oncePerObject } from '../../base/per-object.ts';
import { problem } from './errors.ts';
import { rawProblemResponse } from './respond.ts';

/** In PEM format. */
export type TlsCredentials = {
  /** The certificate of the server, followed by those of intermediate CAs. */
  readonly certificate: string;
  readonly key: string;
  /** The CAs of client certificates. Undefined: clients are not asked for one. */
  readonly clientCa: string | undefined;
  readonly rules?: TlsRules;
};

/** Other rules than those of the REST interface, such as Fabric's. */
export type TlsRules = {
  /** They override those that follow from the credentials. */
  readonly options: NodeTlsOptions;
  /** Called after the handshake. False: the connection is closed. */
  readonly admit: (socket: TLSSocket) => boolean;
  readonly onFailure: (socket: Socket, why: string) => void;
};

/** Takes over a connection. */
export type Accept = (socket: Socket) => void;

type TlsOptions = {
  /** Returns the same object until the credentials change. */
  readonly getCredentials: () => TlsCredentials;
  readonly timeoutMs: number;
  readonly onConnection: (socket: TLSSocket) => void;
};

/** The first byte that a client of TLS sends. */
export const handshakeRecord = 0x16;

const plainHttpProblem = problem(
  'malformed-request',
  'This port uses TLS: begin the URL with https.',
);

export function createTlsAcceptor(options: TlsOptions): Accept {
  const { getCredentials, timeoutMs, onConnection } = options;

  /** A server that never listens. A new one does not resume the sessions of the previous one. */
  const serverOf = oncePerObject(
    ({ certificate: cert, key, clientCa: ca, rules }: TlsCredentials) => {
      const server = createServer(
        {
          cert,
          key,
          ...(ca !== undefined && { ca, requestCert: true }),
          // A client without a valid certificate may have a token, or gets a problem that names the cause.
          rejectUnauthorized: false,
          minVersion: 'TLSv1.2',
          ALPNProtocols: ['h2', 'http/1.1'],
          handshakeTimeout: timeoutMs,
          ...rules?.options,
        },
        (socket) => {
          // It would replace the certificate of a client after it was read.
          socket.disableRenegotiation();
          socket.allowHalfOpen = true;
          if (rules?.admit(socket) === false) socket.destroy();
          else onConnection(socket);
        },
      );
      return server.on('tlsClientError', (error: Error & { readonly reason?: string }, socket) => {
        rules?.onFailure(socket, error.reason ?? error.message);
        socket.destroy();
      });
    },
  );

  return (socket) => {
    const close = (): void => void socket.destroy();
    const report = (why: string) => getCredentials().rules?.onFailure(socket, why);
    // Not the timeout of the socket, which a client could put off with a byte now and then.
    const timer = setTimeout(() => {
      if (!socket.writableEnded) report('TLS handshake timeout');
      close();
    }, timeoutMs);
    socket.on('error', close).once('end', close);
    socket.once('close', () => clearTimeout(timer));
    socket.once('data', (chunk: Buffer) => {
      if (chunk[0] !== handshakeRecord) {
        report('the client does not use TLS');
        socket.end(rawProblemResponse(plainHttpProblem, randomUUID()));
        return;
      }
      clearTimeout(timer);
      socket.off('end', close).pause().unshift(chunk);
      // Otherwise a client that leaves during the handshake would be noticed only at the timeout.
      socket.allowHalfOpen = false;
      serverOf(getCredentials()).emit('connection', socket);
    });
    // A port that was shared with other orderers has paused it.
    socket.resume();
  };
}
