/**
 * Reads and writes digests, which are bytes in messages and lowercase hex in the protocol. These are
 * loops in JavaScript, because a call of Buffer's native conversion takes about a microsecond when
 * the caches are cold.
 */

export const digestBytes = 32;

const digitCodes = Uint8Array.from('0123456789abcdef', (digit) => digit.charCodeAt(0));
/** By character code: the value of the digit, or -1. */
const digitValues = Int8Array.from({ length: 128 }, (_, code) => {
  const value = Number.parseInt(String.fromCharCode(code), 16);
  return Number.isNaN(value) ? -1 : value;
});

/**
 * The digests that were read last, each in the slot that its first byte selects. All votes for a
 * proposal carry the same digest: it is converted once, and they share one string.
 */
const slots = 64;
const recentBytes = new Uint8Array(slots * digestBytes);
const recentTexts = Array.from({ length: slots }, () => '00'.repeat(digestBytes));
const textCodes = Array.from({ length: 2 * digestBytes }, () => 0);

/** The 32 bytes at this offset, in hex. The caller has checked that they exist. */
export function readDigest(bytes: Uint8Array, offset: number): string {
  const slot = bytes[offset]! % slots;
  const start = slot * digestBytes;
  let equal = 0;
  while (equal < digestBytes && bytes[offset + equal] === recentBytes[start + equal]) equal++;
  if (equal === digestBytes) return recentTexts[slot]!;
  for (let i = 0; i < digestBytes; i++) {
    const byte = bytes[offset + i]!;
    recentBytes[start + i] = byte;
    textCodes[2 * i] = digitCodes[byte >> 4]!;
    textCodes[2 * i + 1] = digitCodes[byte & 15]!;
  }
  recentTexts[slot] = String.fromCharCode(...textCodes);
  return recentTexts[slot];
}

/** Decodes at most `count` bytes, and stops before an invalid digit. Returns how many it wrote. */
export function writeHex(bytes: Uint8Array, offset: number, count: number, hex: string): number {
  const end = Math.min(count, hex.length >> 1);
  for (let i = 0; i < end; i++) {
    const high = digitValues[hex.charCodeAt(2 * i)] ?? -1;
    const low = digitValues[hex.charCodeAt(2 * i + 1)] ?? -1;
    if (high < 0 || low < 0) return i;
    bytes[offset + i] = 16 * high + low;
  }
  return end;
}
