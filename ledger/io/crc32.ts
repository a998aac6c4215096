/** The checksum of stored blocks and of the journal: zlib's CRC-32, from the addon where it is faster. */
import { crc32 as zlibCrc32 } from 'node:zlib';
import { nativeStorage } from '../bulk/native.ts';

const nativeCrc32 = nativeStorage()?.crc32;
/** The addon takes shorter inputs bit by bit. */
const nativeBytesMin = 64;

/** `crc`: the checksum of the bytes before these. */
export function crc32(bytes: Uint8Array, crc = 0): number {
  return nativeCrc32 !== undefined && bytes.length >= nativeBytesMin
    ? nativeCrc32(bytes, crc)
    : zlibCrc32(bytes, crc);
}
