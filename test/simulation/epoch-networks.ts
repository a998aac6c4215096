/**
 * One network for each epoch: orderers of different epochs do not reach each other. This class uses
 * orderer IDs; the transports of an epoch use positions among its consenters.
 */
import type { Epoch } from '../../orderer/epoch/epoch.ts';
import { type NetworkOptions, SimulatedNetwork } from './simulated-network.ts';

type EpochNetwork = { readonly network: SimulatedNetwork; readonly orderers: readonly number[] };
/** Callbacks that take orderer IDs, not positions. */
type LinkOptions = Omit<NetworkOptions, 'n' | 'registerCount'>;

export class EpochNetworks {
  readonly #linkOptions: LinkOptions;
  readonly #networks = new Map<string, EpochNetwork>();
  /** Pairs of orderers that are disconnected in all epochs. */
  readonly #disconnectedPairs = new Map<string, readonly [number, number]>();
  /** Those of them that are never connected again. */
  readonly #severedPairs = new Set<string>();

  constructor(linkOptions: LinkOptions) {
    this.#linkOptions = linkOptions;
  }

  /** The consenters of an epoch and their network, which is created at the first call. */
  networkOf({ id, config, board }: Epoch): EpochNetwork {
    const key = Buffer.from(id).toString('hex');
    const existing = this.#networks.get(key);
    if (existing !== undefined) return existing;
    const orderers = config.consenters.map(({ id }) => id - 1);
    const ordererAt = (position: number): number => orderers[position] as number;
    const { drawLatencyMs, schedule, isByzantine, links } = this.#linkOptions;
    const network = new SimulatedNetwork({
      ...this.#linkOptions,
      n: orderers.length,
      registerCount: board.registerCount,
      drawLatencyMs: (from, to) => drawLatencyMs(ordererAt(from), ordererAt(to)),
      schedule: (position, delayMs, action) => schedule(ordererAt(position), delayMs, action),
      links: links && {
        send: (from, to, transfer) => links.send(ordererAt(from), ordererAt(to), transfer),
        countUnsentBytes: (from, to, lane) =>
          links.countUnsentBytes(ordererAt(from), ordererAt(to), lane),
      },
      isByzantine: (position) => isByzantine(ordererAt(position)),
    });
    const epochNetwork = { network, orderers };
    this.#networks.set(key, epochNetwork);
    for (const [a, b] of this.#disconnectedPairs.values())
      ifBothMembers(epochNetwork, a, b, (a, b) => network.disconnect(a, b));
    return epochNetwork;
  }

  disconnect(a: number, b: number): void {
    this.#disconnectedPairs.set(pairKey(a, b), [a, b]);
    for (const epochNetwork of this.#networks.values())
      ifBothMembers(epochNetwork, a, b, (a, b) => epochNetwork.network.disconnect(a, b));
  }

  /** Disconnects a pair for good. */
  sever(a: number, b: number): void {
    this.#severedPairs.add(pairKey(a, b));
    this.disconnect(a, b);
  }

  isSevered(a: number, b: number): boolean {
    return this.#severedPairs.has(pairKey(a, b));
  }

  connect(a: number, b: number): void {
    if (this.isSevered(a, b)) return;
    this.#disconnectedPairs.delete(pairKey(a, b));
    for (const epochNetwork of this.#networks.values())
      ifBothMembers(epochNetwork, a, b, (a, b) => epochNetwork.network.connect(a, b));
  }
}

const pairKey = (a: number, b: number): string => `${Math.min(a, b)} ${Math.max(a, b)}`;

function ifBothMembers(
  { orderers }: EpochNetwork,
  a: number,
  b: number,
  action: (a: number, b: number) => void,
): void {
  const [first, second] = [orderers.indexOf(a), orderers.indexOf(b)];
  if (first >= 0 && second >= 0 && first !== second) action(first, second);
}
