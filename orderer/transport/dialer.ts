/** Opens connections to peers, directly or through tunnels, and tells why that fails. */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { ConnectionId, Device } from '../../rdma-binding/interface.ts';
import { splitAddress } from './listen-addresses.ts';
import type { RdmaSettings } from './rdma-options.ts';
import type { Route } from './tls-tunnels.ts';
import type { PeerId } from './transport.ts';

/** A route to the address of a peer, or a direct connection to one of its alternatives. */
export type DialRoute = Route | { readonly alternative: string };

type DialerOptions = Pick<RdmaSettings, 'provider' | 'peers' | 'cluster' | 'tunnels' | 'log'> & {
  /** Rejects if the name has no address. Default: the resolver of the system. */
  readonly resolve?: (host: string) => Promise<unknown>;
};

type DialingDevice = Pick<Device, 'connect' | 'connectOver' | 'whyEnded'>;

/** The device's first attempts fail while it looks a name up. */
const failuresUntilNameCheck = 4;

export class Dialer {
  readonly #device: DialingDevice;
  readonly #options: DialerOptions;
  readonly #nameProblems = new Map<PeerId, string>();
  /** Peers whose names are being looked up. */
  readonly #lookups = new Set<PeerId>();

  constructor(device: DialingDevice, options: DialerOptions) {
    this.#device = device;
    this.#options = options;
  }

  /** The routes to try one after the other, when the last `failures` attempts have failed. */
  routesTo(peer: PeerId, failures: number): readonly DialRoute[] {
    const { tunnels, peers } = this.#options;
    if (tunnels !== undefined) return tunnels.routesTo(peers[peer]!.address, failures);
    // Alternatives are rarely in use, so each attempt tries only one of them.
    const alternatives = peers[peer]!.alternatives ?? [];
    const alternative = alternatives[failures % alternatives.length];
    return alternative === undefined ? ['direct'] : ['direct', { alternative }];
  }

  /** The peer has authenticated over this route. True if the route is new. */
  setRoute(peer: PeerId, route: Route): boolean {
    const { tunnels, peers } = this.#options;
    this.#nameProblems.delete(peer);
    return tunnels?.setRoute(peers[peer]!.address, route) ?? false;
  }

  /** Returns 0 if the attempt has failed at once. */
  connect(peer: PeerId, route: DialRoute): ConnectionId {
    const { tunnels, peers, cluster } = this.#options;
    if (route === 'direct') return this.#device.connect(peers[peer]!.address);
    if (route !== 'tunnel') return this.#device.connect(route.alternative);
    let connectionId = 0;
    try {
      tunnels?.open(peers[peer]!.address, cluster, (descriptor) => {
        connectionId = this.#device.connectOver(descriptor);
      });
    } catch {
      // Descriptors are short, or the address is invalid. The caller tries again later.
    }
    return connectionId;
  }

  /** Why `connect` has returned 0, `failures` times in a row. */
  explainFailure(peer: PeerId, failures: number): string {
    if (this.#options.peers[peer]!.address === '') return 'its address is unknown';
    if (failures >= failuresUntilNameCheck) void this.#checkName(peer);
    const cause = this.#options.provider === 'verbs' ? this.#device.whyEnded(0) : '';
    return this.#nameProblems.get(peer) ?? (cause || 'nothing listens at its address');
  }

  /** Adds the error of the last tunnel to the reason for which a handshake has failed. */
  explainRejection(peer: PeerId, reason: string): string {
    const { address } = this.#options.peers[peer]!;
    const problem = this.#options.tunnels?.problemOf(address);
    return problem === undefined ? reason : `${reason}; TLS to ${address}: ${problem}`;
  }

  async #checkName(peer: PeerId): Promise<void> {
    const { peers, provider, log, resolve = lookup } = this.#options;
    const { host } = splitAddress(peers[peer]!.address);
    // The addresses of `shm` are paths.
    if (provider === 'shm' || isIP(host) !== 0 || this.#lookups.has(peer)) return;
    this.#lookups.add(peer);
    try {
      await resolve(host);
      this.#nameProblems.delete(peer);
    } catch (error) {
      const why = `the name ${host} does not resolve: ${(error as NodeJS.ErrnoException).code}`;
      if (!this.#nameProblems.has(peer)) log('connection failed', peer, { why });
      this.#nameProblems.set(peer, why);
    } finally {
      this.#lookups.delete(peer);
    }
  }
}
