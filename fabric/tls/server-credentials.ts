/** Fabric's rules for TLS, in the form in which all servers take credentials (`api/http/tls-handshakes.ts`). */
import { constants } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { TlsCredentials } from '../../api/http/tls-handshakes.ts';
import { keepConnection } from '../../base/limits/connection-limit.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { TlsFiles } from '../settings/tls-files.ts';
import { TlsTrust } from './peer-certificate.ts';

/** `management`: the ports of administrators and of monitoring. */
export type ServerKind = 'grpc' | 'management' | 'rest';

/** All of TLS 1.3, and those of TLS 1.2 with forward secrecy that Fabric accepts. */
const ciphers = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
];
const grpcCiphers = [...ciphers, 'AES128-GCM-SHA256', 'AES256-GCM-SHA384'];
const protocols = { grpc: ['h2'], management: ['http/1.1'], rest: ['h2', 'http/1.1'] };
const noRoots: readonly string[] = [];

export type ChannelWithRoots = { readonly config: { readonly tlsRoots: readonly Uint8Array[] } };

/** The TLS authorities of the organisations in these channels, in PEM and without repetition. */
export function channelRootsOf(channels: readonly ChannelWithRoots[]): string[] {
  const roots = channels.flatMap(({ config }) => config.tlsRoots);
  return [...new Set(roots.map((root) => Buffer.from(root).toString()))];
}

/**
 * The function returns the same object until the files or the roots are other objects.
 * `getChannelRoots`: further authorities of clients, from the channel configs.
 */
export function serverCredentials(
  kind: ServerKind,
  getFiles: () => TlsFiles,
  log: Log,
  getChannelRoots = () => noRoots,
): () => TlsCredentials {
  let last: { files: TlsFiles; roots: readonly string[]; credentials: TlsCredentials } | undefined;
  return () => {
    const [files, roots] = [getFiles(), getChannelRoots()];
    if (last?.files !== files || last.roots !== roots)
      last = { files, roots, credentials: createCredentials(kind, files, roots, log) };
    return last.credentials;
  };
}

function createCredentials(
  kind: ServerKind,
  files: TlsFiles,
  channelRoots: readonly string[],
  log: Log,
): TlsCredentials {
  const { certificate, privateKey: key, clientAuthRequired, handshakeTimeShiftMs } = files;
  // Peers present a certificate in any case. Without mutual TLS, it may be of any origin.
  const verifiesClients = clientAuthRequired || kind !== 'grpc';
  const roots = verifiesClients ? [...files.clientRoots, ...channelRoots] : [];
  const trust = new TlsTrust(roots, handshakeTimeShiftMs);
  const report = (
    message: string,
    { remoteAddress: client }: { remoteAddress?: string | undefined },
    why: string,
  ) => log({ level: 'warn', message, client, why });
  const onFailure = report.bind(undefined, 'TLS handshake failed');
  const admit = (socket: TLSSocket): boolean => {
    const isChecked =
      clientAuthRequired || (verifiesClients && socket.getPeerCertificate()?.raw !== undefined);
    const problem = isChecked ? trust.findProblem(socket, 'client') : undefined;
    // Fabric's rules accept more than OpenSSL's. Routes and access control read the verdict here.
    socket.authorized = isChecked && problem === undefined;
    if (problem === undefined) {
      if (isChecked && kind !== 'grpc') keepConnection(socket);
      return true;
    }
    if (kind === 'grpc') onFailure(socket, problem);
    else report('client certificate refused', socket, problem);
    return false;
  };
  const options = {
    // An empty list, not `undefined`, which stands for the public authorities.
    ca: roots,
    // Otherwise browsers would prompt for a certificate that has no use.
    requestCert: kind !== 'rest' || clientAuthRequired || roots.length > 0,
    ciphers: (kind === 'grpc' ? grpcCiphers : ciphers).join(':'),
    ALPNProtocols: protocols[kind],
    // A resumed session would not have its certificate checked again.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
  return { certificate, key, clientCa: undefined, rules: { options, admit, onFailure } };
}
