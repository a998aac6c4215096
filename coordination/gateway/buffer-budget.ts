/**
 * Bounds the memory of the requests and replies of all clients together. It is counted as it grows: one
 * block can produce replies and events for every connection.
 */
import type { ServedClient } from './served-client.ts';

/** A full budget is freed down to this share, so that the holders are seldom sorted. */
const shareAfterEviction = 7 / 8;

/**
 * The order in which clients lose their connection when memory is full: the address that takes the
 * most comes first, and its largest client first. Many small connections thus give no advantage.
 */
export function largestFirst(bytesByClient: ReadonlyMap<ServedClient, number>): ServedClient[] {
  const totals = new Map<string, number>();
  for (const [{ network }, bytes] of bytesByClient)
    totals.set(network, (totals.get(network) ?? 0) + bytes);
  return [...bytesByClient]
    .filter(([, bytes]) => bytes > 0)
    .sort(([a, ofA], [b, ofB]) => totals.get(b.network)! - totals.get(a.network)! || ofB - ofA)
    .map(([client]) => client);
}

export class BufferBudget {
  bytes = 0;
  readonly bytesMax: number;
  readonly #counted = new Map<ServedClient, number>();

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  add(holder: ServedClient): void {
    this.#counted.set(holder, 0);
  }

  remove(holder: ServedClient): void {
    this.bytes -= this.#counted.get(holder) ?? 0;
    this.#counted.delete(holder);
  }

  /** Call when the buffers of a holder have grown. It may evict any holder. */
  update(holder: ServedClient): void {
    this.#count(holder);
    if (this.bytes <= this.bytesMax) return;
    this.recount();
    for (const largest of largestFirst(this.#counted)) {
      if (this.bytes <= shareAfterEviction * this.bytesMax) return;
      this.remove(largest);
      largest.closeAtLimit('buffered_bytes');
    }
  }

  /** Notices the bytes that the kernel has taken from the sockets. */
  recount(): void {
    for (const holder of this.#counted.keys()) this.#count(holder);
  }

  #count(holder: ServedClient): void {
    const [before, bytes] = [this.#counted.get(holder), holder.bufferedBytes];
    if (before === undefined || before === bytes) return;
    this.bytes += bytes - before;
    this.#counted.set(holder, bytes);
  }
}
