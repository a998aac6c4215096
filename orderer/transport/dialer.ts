/** Opens connections to peers, directly or through tunnels, and tells why that fails. */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { ConnectionId, Device } from '../../rdma-binding/interface.ts';
import { splitAddress } from './listen-addresses.ts';
import type { Route, TlsTunnels } from './tls-tunnels.ts';
import type { PeerId } from './transport.ts';

/** A route to the address of a peer, or a direct connection to one of its alternatives. */
export type DialRoute = Route | { readonly alternative: string };

export type DialerOptions = {
  /** Empty if it is unknown. */
  readonly addressOf: (peer: PeerId) => string;
  readonly alternativesOf?: (peer: PeerId) => readonly string[];
  readonly cluster: Uint8Array;
  /** False if the addresses are paths. */
  readonly hasHosts: boolean;
  readonly tunnels?: TlsTunnels | undefined;
  /** The host name of a peer has ceased to resolve, or never did. */
  readonly onUnresolved: (peer: PeerId, why: string) => void;
  /** Rejects if the name has no address. Default: the resolver of the system. */
  readonly resolve?: (host: string) => Promise<unknown>;
};

/** The device's first attempts fail while it looks a name up. */
const failuresUntilNameCheck = 4;

export class Dialer {
  readonly #device: Pick<Device, 'connect' | 'connectOver'>;
  readonly #options: DialerOptions;
  readonly #nameProblems = new Map<PeerId, string>();
  /** Peers whose names are being looked up. */
  readonly #lookups = new Set<PeerId>();

  constructor(device: Pick<Device, 'connect' | 'connectOver'>, options: DialerOptions) {
    this.#device = device;
    this.#options = options;
  }

  /** The routes to try one after the other, when the last `failures` attempts have failed. */
  routesTo(peer: PeerId, failures: number): readonly DialRoute[] {
    const { tunnels, addressOf, alternativesOf } = this.#options;
    if (tunnels !== undefined) return tunnels.routesTo(addressOf(peer), failures);
    // Alternatives are rarely in use, so each attempt tries only one of them.
    const alternatives = alternativesOf?.(peer) ?? [];
    const alternative = alternatives[failures % alternatives.length];
    return alternative === undefined ? ['direct'] : ['direct', { alternative }];
  }

  /** The peer has authenticated over this route. True if the route is new. */
  setRoute(peer: PeerId, route: Route): boolean {
    const { tunnels, addressOf } = this.#options;
    this.#nameProblems.delete(peer);
    return tunnels?.setRoute(addressOf(peer), route) ?? false;
  }

  /** Returns 0 if the attempt has failed at once. */
  connect(peer: PeerId, route: DialRoute): ConnectionId {
    const { tunnels, addressOf, cluster } = this.#options;
    if (route === 'direct') return this.#device.connect(addressOf(peer));
    if (route !== 'tunnel') return this.#device.connect(route.alternative);
    let connectionId = 0;
    try {
      tunnels?.open(addressOf(peer), cluster, (descriptor) => {
        connectionId = this.#device.connectOver(descriptor);
      });
    } catch {
      // Descriptors are short, or the address is invalid. The caller tries again later.
    }
    return connectionId;
  }

  /** Why `connect` has returned 0, `failures` times in a row. */
  explainFailure(peer: PeerId, failures: number): string {
    if (this.#options.addressOf(peer) === '') return 'its address is unknown';
    if (failures >= failuresUntilNameCheck) void this.#checkName(peer);
    return this.#nameProblems.get(peer) ?? 'nothing listens at its address';
  }

  /** Adds the error of the last tunnel to the reason for which a handshake has failed. */
  explainRejection(peer: PeerId, reason: string): string {
    const { tunnels, addressOf } = this.#options;
    const problem = tunnels?.problemOf(addressOf(peer));
    return problem === undefined ? reason : `${reason}; TLS to ${addressOf(peer)}: ${problem}`;
  }

  async #checkName(peer: PeerId): Promise<void> {
    const { addressOf, hasHosts, onUnresolved, resolve = lookup } = this.#options;
    const { host } = splitAddress(addressOf(peer));
    if (!hasHosts || isIP(host) !== 0 || this.#lookups.has(peer)) return;
    this.#lookups.add(peer);
    try {
      await resolve(host);
      this.#nameProblems.delete(peer);
    } catch (error) {
      const why = `the name ${host} does not resolve: ${(error as NodeJS.ErrnoException).code}`;
      if (!this.#nameProblems.has(peer)) onUnresolved(peer, why);
      this.#nameProblems.set(peer, why);
    } finally {
      this.#lookups.delete(peer);
    }
  }
}
