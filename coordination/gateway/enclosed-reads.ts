/**
 * A read is *enclosed* if a write before it and a write after it are both under way. It is served while
 * the block is applied, and cannot wait for a turn or for a slow client. So the replies to such reads
 * are bounded, for one client and for all. Above a bound, the later write waits for the reads.
 */

/** What the connections of a gateway share. */
export type EnclosedTotal = { bytes: number };

const bytesMax = { client: 4 << 20, all: 16 << 20 } as const;

/** The estimates for one client, since it last had no write under way. */
export class EnclosedReads {
  readonly #total: EnclosedTotal;
  #enclosedBytes = 0;
  /** Of the reads after the last write. */
  #openBytes = 0;
  #largestWriteBytes = 0;

  constructor(total: EnclosedTotal) {
    this.#total = total;
  }

  addRead(replyBytes: number): void {
    // The read may return what a write before it stores.
    this.#openBytes += Math.max(replyBytes, this.#largestWriteBytes);
  }

  /** False if the write must wait until `reset`. */
  addWrite(writeBytes: number): boolean {
    const bytes = this.#openBytes;
    const hasRoom =
      this.#enclosedBytes + bytes <= bytesMax.client && this.#total.bytes + bytes <= bytesMax.all;
    if (!hasRoom) return false;
    this.#total.bytes += bytes;
    this.#enclosedBytes += bytes;
    this.#openBytes = 0;
    this.#largestWriteBytes = Math.max(this.#largestWriteBytes, writeBytes);
    return true;
  }

  /** Call when no write is under way. */
  reset(): void {
    this.#total.bytes -= this.#enclosedBytes;
    this.#enclosedBytes = 0;
    this.#openBytes = 0;
    this.#largestWriteBytes = 0;
  }
}
