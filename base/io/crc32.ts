/**
 * The checksum of stored blocks and of the journal: zlib's CRC-32. The addon computes it in a tenth of
 * zlib's time, if the processor has the instructions.
 */
import { crc32 as zlibCrc32 } from 'node:zlib';
import { nativeSystem } from '../../native/system.ts';

const computeCrc32 = nativeSystem?.storage.crc32 ?? zlibCrc32;

/** `crc`: the checksum of the bytes before these. */
export const crc32 = (bytes: Uint8Array, crc = 0): number => computeCrc32(bytes, crc);
