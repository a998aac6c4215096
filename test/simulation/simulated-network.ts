/**
 * The shared-memory network of one epoch: which orderers are connected, and how long a write takes.
 * `memory-region.ts` holds the written data, `simulated-transport.ts` writes and reads it.
 */
import type { PeerId } from '../../orderer/transport/transport.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import type { NarrowLinks } from './narrow-links.ts';
import { SimulatedTransport } from './simulated-transport.ts';
import type { WorkCounts } from './work-counts.ts';

export type NetworkOptions = {
  readonly n: number;
  readonly registerCount: number;
  readonly sha256: (bytes: Uint8Array) => Uint8Array;
  readonly random: SeededRandom;
  readonly now: () => number;
  /** Latency of a write that leaves now. */
  readonly drawLatencyMs: (from: PeerId, to: PeerId) => number;
  /** Executes an action in the process of a peer, after a delay. */
  readonly schedule: (peer: PeerId, delayMs: number, action: () => void) => void;
  /** Without them, the bandwidth is unlimited. */
  readonly links?: Pick<NarrowLinks, 'send' | 'countUnsentBytes'> | undefined;
  readonly isByzantine: (peer: PeerId) => boolean;
  /** True if the next record finds its ring full. */
  readonly isRingFull: () => boolean;
  /** Probability that a wake-up is lost. The next tick of the reader finds the write. */
  readonly wakeupLoss: number;
  readonly countEvent: (event: string) => void;
  readonly work: WorkCounts;
};

export class SimulatedNetwork {
  readonly options: NetworkOptions;
  readonly #transports: (SimulatedTransport | undefined)[];
  /** Disconnected pairs, as `low/high`. */
  readonly #disconnectedPairs = new Set<string>();

  constructor(options: NetworkOptions) {
    this.options = options;
    this.#transports = new Array(options.n).fill(undefined);
  }

  /** Creates a new transport for `self` and detaches the earlier one, as after a crash. */
  createTransport(self: PeerId): SimulatedTransport {
    this.#transports[self]?.detach();
    const transport = new SimulatedTransport(this, self);
    this.#transports[self] = transport;
    return transport;
  }

  transportOf(peer: PeerId): SimulatedTransport | undefined {
    return this.#transports[peer];
  }

  /**
   * Allows a pair to connect again, also after a ban. They are connected at once if both have
   * started.
   */
  connect(a: PeerId, b: PeerId): void {
    this.#disconnectedPairs.delete(pairKey(a, b));
    const [first, second] = [this.#transports[a], this.#transports[b]];
    if (a === b || !first?.receiver || !second?.receiver || first.isConnected(b)) return;
    first.onConnected(b);
    second.onConnected(a);
  }

  /** Breaks the connection of a pair until `connect`. Writes in flight are lost. */
  disconnect(a: PeerId, b: PeerId): void {
    this.#disconnectedPairs.add(pairKey(a, b));
    this.#transports[a]?.onDisconnected(b);
    this.#transports[b]?.onDisconnected(a);
  }

  /** Connects a newly started orderer to all peers from which it is not disconnected. */
  connectToAll(self: PeerId): void {
    for (let peer = 0; peer < this.options.n; peer++)
      if (!this.#disconnectedPairs.has(pairKey(self, peer))) this.connect(self, peer);
  }
}

function pairKey(a: PeerId, b: PeerId): string {
  return `${Math.min(a, b)}/${Math.max(a, b)}`;
}
