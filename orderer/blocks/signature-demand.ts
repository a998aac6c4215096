/**
 * Which orderers need block signatures at once (protocol.md §3.9). A signature costs its receiver a
 * wake-up and a verification with cold caches. So each orderer tells the others what its clients and
 * readers wait for, and gets all other signatures a few ticks later, those of many blocks together. If all
 * signatures were sent at once, a lone transaction in the default network would take 1.26 times as long.
 *
 * Safety does not depend on it. At worst a peer demands all signatures at once, which is how an
 * orderer of an earlier version is served.
 */
import type { ReplicaId } from '../consensus/types.ts';

/** The position of a value is its byte in a frame. */
const demands = ['none', 'own-blocks', 'all-blocks'] as const;
/** `own-blocks`: those with a batch of this orderer, because a client waits for its certificate. */
type Demand = (typeof demands)[number];

/**
 * A demand outlasts its cause, so that a client or reader that returns at once needs no frame. That of a
 * client ends sooner: its frame leaves with the next batch, and the demand slows clients that wait for `decided`.
 */
const demandTicks = { client: 20, reader: 100 } as const;

export class SignatureDemand {
  readonly #self: ReplicaId;
  readonly #onChange: (replica: ReplicaId) => void;
  /** By replica. A peer needs all blocks until it has said otherwise. */
  readonly #demands: Demand[];
  /** Ticks for which this orderer keeps each demand. */
  #ownBlocksTicks = 0;
  #allBlocksTicks = 0;

  /** `onChange` is called for the demand of this orderer, too. */
  constructor(n: number, self: ReplicaId, onChange: (replica: ReplicaId) => void) {
    this.#self = self;
    this.#onChange = onChange;
    this.#demands = Array.from({ length: n }, (_, peer) => (peer === self ? 'none' : 'all-blocks'));
  }

  /** True if this replica needs the signatures of a block with batches of these origins at once. */
  isUrgent(replica: ReplicaId, origins: readonly ReplicaId[]): boolean {
    const demand = this.#demands[replica];
    return demand === 'all-blocks' || (demand === 'own-blocks' && origins.includes(replica));
  }

  /** True if this orderer needs the signatures of all blocks at once. */
  get needsAllBlocks(): boolean {
    return this.#demands[this.#self] === 'all-blocks';
  }

  /** Call it when a client waits for the certificate of an own batch. */
  demandOwnBlocks(): void {
    this.#ownBlocksTicks = demandTicks.client;
    this.#updateOwn();
  }

  /** Call it when a reader, or the assembly of a block, waits for the next certificate. */
  demandAllBlocks(): void {
    this.#allBlocksTicks = demandTicks.reader;
    this.#updateOwn();
  }

  tick(): void {
    this.#ownBlocksTicks = Math.max(0, this.#ownBlocksTicks - 1);
    this.#allBlocksTicks = Math.max(0, this.#allBlocksTicks - 1);
    this.#updateOwn();
  }

  #updateOwn(): void {
    if (this.#self < 0) return;
    if (this.#allBlocksTicks > 0) this.#set(this.#self, 'all-blocks');
    else this.#set(this.#self, this.#ownBlocksTicks > 0 ? 'own-blocks' : 'none');
  }

  #set(replica: ReplicaId, demand: Demand): void {
    if (this.#demands[replica] === demand) return;
    this.#demands[replica] = demand;
    this.#onChange(replica);
  }

  /** The frame that tells a peer the demand of this orderer. */
  encode(): Uint8Array {
    return Uint8Array.of(demands.indexOf(this.#demands[this.#self]!));
  }

  /** False if no correct replica would send this frame. */
  onFrame(peer: ReplicaId, bytes: Uint8Array): boolean {
    const demand = bytes.length === 1 ? demands[bytes[0] as number] : undefined;
    if (demand !== undefined) this.#set(peer, demand);
    return demand !== undefined;
  }

  /** The peer may have been replaced by one of an earlier version, which sends no demand. */
  onConnection(peer: ReplicaId): void {
    this.#set(peer, 'all-blocks');
  }
}
