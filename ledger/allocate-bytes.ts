/**
 * Short arrays that are made for each message or block. An array with memory of its own costs a call
 * of `malloc`, and work for the garbage collector, as soon as it has more than 64 bytes or is passed
 * to an addon. These are parts of a shared buffer instead. Each keeps that whole buffer alive, so
 * copy one before it is kept for long or sent to another thread.
 *
 * `orderer/encoding/hex.ts` and `orderer/evidence/recent-statements.ts` avoid such arrays, too. Without these three,
 * a lone transaction in the default network takes about 10 % more CPU time. No one of them gains 5 % alone.
 */
import { concat } from './protobuf.ts';

const slabBytes = 8 << 10;
let slab = new ArrayBuffer(slabBytes);
let slabOffset = 0;

/** Returns zeros. No part of the buffer is given out twice. */
export function allocateBytes(count: number): Uint8Array {
  if (count > slabBytes / 2) return new Uint8Array(count);
  if (slabOffset + count > slabBytes) {
    slab = new ArrayBuffer(slabBytes);
    slabOffset = 0;
  }
  const bytes = new Uint8Array(slab, slabOffset, count);
  slabOffset += count;
  return bytes;
}

export function copyBytes(bytes: Uint8Array): Uint8Array {
  const copy = allocateBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  return concat(parts, allocateBytes);
}
