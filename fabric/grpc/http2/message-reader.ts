/** Splits the data of a gRPC call into messages: each has a flag for compression and its length. */
import { readInt32 } from '../../../base/big-endian.ts';
import type { GrpcStatus } from './grpc-status.ts';

export const messagePrefixBytes = 5;
/** A shorter part is joined with the next one: each needs memory besides its bytes. */
const partBytesMin = 1_024;

/**
 * A copy in memory of its own. Node cuts small buffers from a shared block of 8 KiB, and one that is
 * kept would keep the whole block.
 */
export function copyOf(first: Buffer, second?: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(first.length + (second?.length ?? 0));
  second?.copy(copy, first.length);
  first.copy(copy);
  return copy;
}

export class MessageReader {
  readonly #bytesMax: number;
  readonly #hasEncoding: boolean;
  /** Copies of the received parts of a message that is not complete, with its prefix. */
  #parts: Buffer[] = [];
  #partBytes = 0;

  /** `hasEncoding`: the client has named a compression. */
  constructor(bytesMax: number, hasEncoding = false) {
    this.#hasEncoding = hasEncoding;
    this.#bytesMax = bytesMax;
  }

  /** Bytes that wait for the rest of their message. */
  get heldBytes(): number {
    return this.#partBytes;
  }

  /** Passes complete messages to `onMessage`. Returns the status that ends the call, if one is refused. */
  read(data: Buffer, onMessage: (message: Buffer) => void): GrpcStatus | undefined {
    if (data.length === 0) return undefined;
    let input = data;
    if (this.#partBytes > 0) {
      this.#keep(data);
      const missing = this.#missingBytes();
      if (typeof missing !== 'number') return missing;
      if (missing > 0) return undefined;
      input = Buffer.concat(this.#parts, this.#partBytes);
      this.#parts = [];
      this.#partBytes = 0;
    }
    let at = 0;
    while (input.length - at >= messagePrefixBytes) {
      const length = this.#messageBytes(input, at);
      if (typeof length !== 'number') return length;
      const end = at + messagePrefixBytes + length;
      if (end > input.length) break;
      onMessage(input.subarray(at + messagePrefixBytes, end));
      at = end;
    }
    if (at < input.length) this.#keep(input.subarray(at));
    return undefined;
  }

  #keep(data: Buffer): void {
    const last = this.#parts.at(-1);
    if (last === undefined || last.length >= partBytesMin) this.#parts.push(copyOf(data));
    else this.#parts[this.#parts.length - 1] = copyOf(last, data);
    this.#partBytes += data.length;
  }

  /** Bytes until the first message is complete. */
  #missingBytes(): number | GrpcStatus {
    const [first] = this.#parts;
    if (first === undefined || first.length < messagePrefixBytes)
      return messagePrefixBytes - this.#partBytes;
    const length = this.#messageBytes(first, 0);
    if (typeof length !== 'number') return length;
    return messagePrefixBytes + length - this.#partBytes;
  }

  #messageBytes(input: Buffer, at: number): number | GrpcStatus {
    if (input[at] === 1 && this.#hasEncoding)
      return { code: 'Unimplemented', details: 'compressed messages are not supported' };
    if (input[at] !== 0) {
      const details = `a message has the compression flag ${input[at]} without an encoding for it`;
      return { code: 'Internal', details };
    }
    const length = readInt32(input, at + 1) >>> 0;
    if (length <= this.#bytesMax) return length;
    const details = `received message larger than max (${length} vs. ${this.#bytesMax})`;
    return { code: 'ResourceExhausted', details };
  }
}
