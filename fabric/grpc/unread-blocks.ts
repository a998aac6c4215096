/**
 * The blocks that clients of Deliver have requested and not read. Calls share their memory, so each
 * block counts once. Above the limit, the calls that have not read anything for the longest time are
 * ended.
 */
import type { Call } from './http2/call.ts';

/** Bytes that may wait for one client. */
const callBytesMax = 262_144;

export class UnreadBlocks {
  bytes = 0;
  readonly #bytesMax: number;
  readonly #end: (call: Call) => void;
  /** Unread blocks of each call. The call that read something last is the last. */
  readonly #calls = new Map<Call, Buffer[]>();
  /** Number of calls that have not read a block. */
  readonly #readers = new Map<Buffer, number>();

  constructor(bytesMax: number, end: (call: Call) => void) {
    this.#bytesMax = bytesMax;
    this.#end = end;
  }

  /** True if the call must wait for its client. */
  isFull(call: Call): boolean {
    const blocks = this.#calls.get(call) ?? [];
    return blocks.reduce((bytes, { length }) => bytes + length, 0) >= callBytesMax;
  }

  add(call: Call, block: Buffer): void {
    const blocks = this.#calls.get(call);
    if (blocks === undefined) this.#calls.set(call, [block]);
    else blocks.push(block);
    const readers = this.#readers.get(block) ?? 0;
    this.#readers.set(block, readers + 1);
    if (readers === 0) this.bytes += block.length;
    for (const oldest of this.#calls.keys()) {
      if (this.bytes <= this.#bytesMax) return;
      this.remove(oldest);
      this.#end(oldest);
    }
  }

  /** The client has read its first block. */
  onRead(call: Call): void {
    const blocks = this.#calls.get(call);
    const block = blocks?.shift();
    if (blocks === undefined || block === undefined) return;
    this.#release(block);
    this.#calls.delete(call);
    if (blocks.length > 0) this.#calls.set(call, blocks);
  }

  /** The call has ended. */
  remove(call: Call): void {
    for (const block of this.#calls.get(call) ?? []) this.#release(block);
    this.#calls.delete(call);
  }

  #release(block: Buffer): void {
    const readers = (this.#readers.get(block) ?? 0) - 1;
    if (readers > 0) this.#readers.set(block, readers);
    else {
      this.#readers.delete(block);
      this.bytes -= block.length;
    }
  }
}
