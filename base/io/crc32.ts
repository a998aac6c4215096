/** The checksum of stored blocks and of the journal: zlib's CRC-32, from the addon where it is faster. */
import { crc32 as zlibCrc32 } from 'node:zlib';
import { nativeSystem } from '../../native/system.ts';

const nativeCrc32 = nativeSystem?.storage.crc32 ?? zlibCrc32;
/** Shorter inputs take less time here than a call into C++. The addon takes them bit by bit. */
const nativeBytesMin = 64;

/** The remainder of each byte, for the reflected polynomial of CRC-32. */
const remainders = Int32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit++)
    remainder = (remainder >>> 1) ^ (remainder & 1 ? 0xedb88320 : 0);
  return remainder;
});

/** `crc`: the checksum of the bytes before these. */
export function crc32(bytes: Uint8Array, crc = 0): number {
  if (bytes.length >= nativeBytesMin) return nativeCrc32(bytes, crc);
  let remainder = ~crc;
  for (let at = 0; at < bytes.length; at++)
    remainder = remainders[(remainder ^ bytes[at]!) & 0xff]! ^ (remainder >>> 8);
  return ~remainder >>> 0;
}
