/**
 * Links of limited bandwidth. Each orderer has one uplink and one downlink for all its connections. Payload and large
 * frames pass them in pieces, and everything else overtakes them after the piece that is under way. As with TCP, the
 * connections of one uplink get unequal shares.
 */
import type { SeededRandom } from '../support/seeded-random.ts';
import type { EventQueue } from './event-queue.ts';

/** By orderer, in turn, in Mbit/s. A liar with a narrow uplink sends slowly, and one with a narrow downlink reads slowly. */
export type LinkRates = { readonly up: readonly number[]; readonly down?: readonly number[] };

export type Transfer = {
  readonly lane: 'payload' | 'frame';
  readonly bytes: number;
  /** False once its connection has ended. */
  isOpen(): boolean;
  onSent(): void;
};

/** A connection in one direction. Frames go before payload. */
type Flow = Record<Transfer['lane'], (Transfer & { sentBytes: number })[]>;

export const pieceBytes = 16 << 10;

const msOf = (bytes: number, rates: readonly number[] | undefined, orderer: number): number =>
  rates === undefined ? 0 : bytes / (125 * rates[orderer % rates.length]!);

export class NarrowLinks {
  readonly #rates: LinkRates;
  readonly #events: EventQueue;
  readonly #random: SeededRandom;
  /** By sender, and then by receiver. */
  readonly #flows = new Map<number, Map<number, Flow>>();
  readonly #busyUplinks = new Set<number>();
  readonly #busyDownlinks = new Set<number>();

  constructor(rates: LinkRates, events: EventQueue, random: SeededRandom) {
    this.#rates = rates;
    this.#events = events;
    this.#random = random;
  }

  #flowOf(from: number, to: number): Flow {
    const flows = this.#flows.get(from) ?? new Map<number, Flow>();
    const flow = flows.get(to) ?? { payload: [], frame: [] };
    this.#flows.set(from, flows.set(to, flow));
    for (const queue of [flow.payload, flow.frame])
      while (queue[0]?.isOpen() === false) queue.shift();
    return flow;
  }

  send(from: number, to: number, transfer: Transfer): void {
    this.#flowOf(from, to)[transfer.lane].push({ ...transfer, sentBytes: 0 });
    this.#sendPiece(from);
  }

  countUnsentBytes(from: number, to: number, lane: Transfer['lane']): number {
    return this.#flowOf(from, to)[lane].reduce((sum, each) => sum + each.bytes - each.sentBytes, 0);
  }

  /** The time for which a vote waits behind pieces. */
  waitMs(from: number): number {
    return this.#busyUplinks.has(from) ? msOf(pieceBytes, this.#rates.up, from) : 0;
  }

  #sendPiece(from: number): void {
    if (this.#busyUplinks.has(from)) return;
    const receivers = [...this.#flows.get(from)!.keys()].filter((to) => {
      const { payload, frame } = this.#flowOf(from, to);
      return payload.length + frame.length > 0 && !this.#busyDownlinks.has(to);
    });
    if (receivers.length === 0) return;
    const to = this.#random.pick(receivers.flatMap((each) => Array(2 + (each % 3)).fill(each)));
    const { payload, frame } = this.#flowOf(from, to);
    const queue = frame.length > 0 ? frame : payload;
    const transfer = queue[0]!;
    const bytes = Math.min(pieceBytes, transfer.bytes - transfer.sentBytes);
    const upMs = msOf(bytes, this.#rates.up, from);
    const downMs = msOf(bytes, this.#rates.down, to);
    this.#busyUplinks.add(from);
    if (downMs > 0) this.#busyDownlinks.add(to);
    this.#events.schedule(Math.max(upMs, downMs), () => {
      transfer.sentBytes += bytes;
      if (transfer.sentBytes < transfer.bytes || queue[0] !== transfer) return;
      queue.shift();
      if (transfer.isOpen()) transfer.onSent();
    });
    this.#events.schedule(upMs, () => {
      this.#busyUplinks.delete(from);
      this.#sendPiece(from);
    });
    if (downMs === 0) return;
    this.#events.schedule(Math.max(upMs, downMs), () => {
      this.#busyDownlinks.delete(to);
      const senders = [...this.#flows.keys()];
      const first = this.#random.below(senders.length);
      for (const sender of [...senders.slice(first), ...senders]) this.#sendPiece(sender);
    });
  }
}
