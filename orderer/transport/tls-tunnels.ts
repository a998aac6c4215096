/**
 * Carries connections between orderers through TLS, for proxies that route by the TLS server name.
 * Inside, a tunnel has the same bytes as a direct connection, and a pair of sockets joins it with
 * the device. That costs a copy and a second encryption, so direct connections are preferred.
 *
 * No certificate is verified here. The handshake inside (`handshake.ts`) authenticates both sides
 * by the keys in the channel config and encrypts what follows, as it does without a tunnel.
 */
import { isIP, type Socket } from 'node:net';
import { connect, createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { toHex } from '../../base/text.ts';
import { duplicateSocket, openSocketPair } from '../../rdma-binding/sockets.ts';
import { splitAddress } from './listen-addresses.ts';

export type Route = 'direct' | 'tunnel';
/** In PEM. */
export type TunnelCertificate = { readonly certificate: string; readonly privateKey: string };
/** Gets the device's end of a tunnel, and duplicates the descriptor. */
type Take = (descriptor: number) => void;

/** The application protocol (ALPN) of a tunnel is this prefix and its cluster in hex. */
const protocolPrefix = 'verbatim/';
const protocolPattern = /verbatim\/([\da-f]{64})/;
/** One small key share keeps the ClientHello below `helloBytesMax`. */
const tlsOptions = { minVersion: 'TLSv1.3', ecdhCurve: 'X25519', ca: [] as string[] } as const;
const helloBytesMax = 1024;
const recordHeaderBytes = 5;
const handshakeRecord = 0x16;
/** After this number of failed attempts, about 2.5 s, the route that worked last is doubted. */
const failuresUntilOtherRoute = 8;
/** Heartbeats pass twice a second. This ends a tunnel whose peer neither reads nor writes. */
const idleMsMax = 30_000;
/** Time for the last bytes of a connection that the device has closed. */
const closeMsMax = 1_000;

/** True if these first bytes of a connection are TLS. */
export const isTls = (first: Uint8Array): boolean => first[0] === handshakeRecord;

/**
 * The cluster, in hex, that the first bytes of a TLS connection name. `other`: it is no tunnel.
 * Searching is enough, and needs no parser: a wrong result only sends a client to the wrong server.
 */
export function clusterOfTunnel(
  first: Buffer,
): { readonly cluster: string } | 'incomplete' | 'other' {
  if (first.length < recordHeaderBytes) return 'incomplete';
  const end = recordHeaderBytes + first.readUInt16BE(3);
  if (end > helloBytesMax) return 'other';
  if (first.length < end) return 'incomplete';
  const [, cluster] = protocolPattern.exec(first.toString('latin1', 0, end)) ?? [];
  return cluster === undefined ? 'other' : { cluster };
}

/** Lives longer than a transport, so that the routes are still known under the next config. */
export class TlsTunnels {
  readonly #certificate: () => TunnelCertificate;
  /** By address: the route that worked last, and why the last tunnel failed. */
  readonly #routes = new Map<string, Route>();
  readonly #problems = new Map<string, string>();
  #clientContext: SecureContext | undefined;
  #server: { readonly files: TunnelCertificate; readonly context: SecureContext } | undefined;

  /** `certificate` returns the one that is in force. */
  constructor(certificate: () => TunnelCertificate) {
    this.#certificate = certificate;
  }

  /** The routes to try one after the other, when the last `failures` attempts have failed. */
  routesTo(address: string, failures: number): readonly Route[] {
    // An IP address is no server name, so a proxy that needs TLS is unlikely there.
    const isNumeric = isIP(splitAddress(address).host) !== 0;
    const known = this.#routes.get(address) ?? (isNumeric ? 'direct' : undefined);
    if (known !== undefined && failures < failuresUntilOtherRoute) return [known];
    return known === 'tunnel' ? ['tunnel', 'direct'] : ['direct', 'tunnel'];
  }

  /** The peer at this address has authenticated over this route. True if the route is new. */
  setRoute(address: string, route: Route): boolean {
    const isNew = this.#routes.get(address) !== route;
    this.#routes.set(address, route);
    return isNew;
  }

  /** Why the last tunnel to this address was not established; undefined if it was. */
  problemOf(address: string): string | undefined {
    return this.#problems.get(address);
  }

  /** Opens a tunnel. If that fails, the descriptor reads as closed. Throws if descriptors are short. */
  open(address: string, cluster: Uint8Array, take: Take): void {
    const { host, port } = splitAddress(address);
    const protocol = `${protocolPrefix}${toHex(cluster)}`;
    this.#clientContext ??= createSecureContext(tlsOptions);
    this.#problems.set(address, 'no response');
    const outer = connect({
      host,
      port,
      ...(isIP(host) === 0 && { servername: host }),
      ALPNProtocols: [protocol],
      secureContext: this.#clientContext,
      rejectUnauthorized: false,
    });
    outer.once('secureConnect', () => {
      if (outer.alpnProtocol === protocol) this.#problems.delete(address);
      else outer.destroy(new Error('another server responds: a proxy must pass TLS through'));
    });
    outer.on('error', (error) => this.#problems.set(address, describeTlsError(error)));
    join(outer, take);
  }

  /**
   * Serves a tunnel that another thread has accepted. The descriptor is duplicated. `received`: the
   * bytes that were read from it. Throws if the tunnel cannot be served now.
   */
  accept(descriptor: number, received: Uint8Array, cluster: Uint8Array, take: Take): void {
    const secureContext = this.#serverContext();
    const ALPNProtocols = [`${protocolPrefix}${toHex(cluster)}`];
    const socket = duplicateSocket(descriptor, received);
    join(new TLSSocket(socket, { isServer: true, secureContext, ALPNProtocols }), take);
  }

  #serverContext(): SecureContext {
    const files = this.#certificate();
    if (this.#server?.files !== files) {
      const { certificate: cert, privateKey: key } = files;
      this.#server = { files, context: createSecureContext({ ...tlsOptions, cert, key }) };
    }
    return this.#server.context;
  }
}

/** Of an error of OpenSSL, only the reason: the rest names its source code. */
function describeTlsError({ message, code }: NodeJS.ErrnoException): string {
  return /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? (message || String(code));
}

/** Copies between a TLS socket and the device until one side closes. */
function join(outer: TLSSocket, take: Take): void {
  outer.on('error', () => outer.destroy());
  let inner: Socket;
  try {
    inner = openSocketPair(take);
  } catch (error) {
    outer.destroy();
    throw error;
  }
  inner.on('error', () => inner.destroy());
  outer.setNoDelay(true);
  outer.setTimeout(idleMsMax, () => outer.destroy());
  for (const [from, to] of [
    [inner, outer],
    [outer, inner],
  ] as const) {
    from.pipe(to);
    from.once('close', () => {
      to.destroySoon();
      setTimeout(() => to.destroy(), closeMsMax).unref();
    });
  }
}
