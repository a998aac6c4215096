/** The TLS certificate with which a client has connected. */
import type { Socket } from 'node:net';
import { type PeerCertificate, TLSSocket } from 'node:tls';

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
