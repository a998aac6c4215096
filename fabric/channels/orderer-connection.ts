/** Opens gRPC clients of orderers. */
import { isIP } from 'node:net';
import { checkServerIdentity, type TLSSocket } from 'node:tls';
import { ChannelCredentials, Client } from '@grpc/grpc-js';
import { LRUCache } from 'lru-cache';
import type { ClientTls } from '../settings/tls-files.ts';
import { TlsTrust } from '../tls/peer-certificate.ts';

/** Fabric's limit for a message. */
const messageBytesMax = 100 << 20;

/** Without a certificate if the orderer asks for none. */
type OrdererTls = Pick<ClientTls, 'roots'> & Partial<ClientTls>;

/** Making credentials takes milliseconds, and a starting channel tries each orderer many times. */
const knownCredentials = new LRUCache<string, ChannelCredentials>({ max: 256 });

/** `address`: host and port. `tls` is undefined for a connection without TLS. */
export function connectToOrderer(address: string, tls: OrdererTls | undefined): Client {
  const host = address.replace(/:\d+$/, '').replace(/[[\]]/g, '');
  const key = JSON.stringify([host, tls]);
  const credentials = knownCredentials.get(key) ?? createCredentials(host, tls);
  knownCredentials.set(key, credentials);
  return new Client(address, credentials, {
    // TLS has no server names that are IP addresses, so another name is sent for these.
    ...(isIP(host) !== 0 && { 'grpc.ssl_target_name_override': 'orderer' }),
    'grpc.max_receive_message_length': messageBytesMax,
    // It would use the proxy of the environment even for addresses of this machine.
    'grpc.enable_http_proxy': 0,
    // Clients with the same credentials would share a connection, and its pause after a failure.
    'grpc.use_local_subchannel_pool': 1,
  });
}

/** Credentials that verify the certificate of the orderer at `host` by Fabric's rules. */
function createCredentials(host: string, tls: OrdererTls | undefined): ChannelCredentials {
  if (tls === undefined) return ChannelCredentials.createInsecure();
  const pem = (text: string | undefined): Buffer | null =>
    text === undefined ? null : Buffer.from(text);
  const credentials = ChannelCredentials.createSsl(
    Buffer.from(tls.roots.join('\n')),
    pem(tls.privateKey),
    pem(tls.certificate),
    { rejectUnauthorized: false, checkServerIdentity: () => undefined },
  );
  const trust = new TlsTrust(tls.roots, tls.handshakeTimeShiftMs);
  // gRPC has no option for a check of the whole chain, so it is added to each new connection.
  const createConnector = credentials._createSecureConnector.bind(credentials);
  credentials._createSecureConnector = (...parameters) => {
    const connector = createConnector(...parameters);
    const connect = connector.connect.bind(connector);
    connector.connect = async (plain) => {
      const result = await connect(plain);
      const socket = result.socket as TLSSocket;
      const problem =
        trust.findProblem(socket, 'server') ??
        checkServerIdentity(host, socket.getPeerCertificate())?.message;
      if (problem === undefined) return result;
      socket.destroy();
      throw new Error(problem);
    };
    return connector;
  };
  return credentials;
}
