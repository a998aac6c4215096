/**
 * Reads a segment, and distinguishes an interrupted write from damage.
 *
 * Only one group is written at a time, so a crash can tear only the last one. It was never reported
 * durable and can be removed. Any other inconsistency is damage: votes may be lost.
 */
import { crc32 } from 'node:zlib';
import {
  decodeHeader,
  type GroupHeader,
  groupSize,
  recordHeaderBytes,
  recordsOffset,
  sectorBytes,
  stampBytes,
  stampSectors,
} from './group.ts';
import type { JournalRecord } from './journal.ts';

export type SegmentScan = {
  /** Complete groups, in order and without a gap. */
  readonly groups: readonly { readonly offset: number; readonly header: GroupHeader }[];
  /** Offset after the last complete group. */
  readonly end: number;
  /**
   * What follows it: nothing that was written under this serial number; an incomplete group, which
   * extends to the offset `to`; or damage.
   */
  readonly tail:
    | { readonly kind: 'nothing' }
    | { readonly kind: 'torn'; readonly to: number }
    | { readonly kind: 'damaged' };
  /** Offset after the last sector whose stamp is zeros; 0 if there is none. */
  readonly zerosEnd: number;
};

/** Scans the bytes of a segment. Overwrites the stamps in `bytes`. */
export function scanSegment(file: Uint8Array, serial: number): SegmentScan {
  const bytes = file.subarray(0, file.length - (file.length % sectorBytes));
  const words = new Uint32Array(bytes.buffer, bytes.byteOffset, bytes.length / 4);
  const zerosEnd = findZerosEnd(words);
  const groups: { offset: number; header: GroupHeader }[] = [];
  let end = 0;
  let isDamaged = false;
  while (end < bytes.length) {
    const number = groups.length + 1;
    const header = decodeHeader(bytes.subarray(end, end + sectorBytes));
    if (header?.serial !== serial || header.group !== number) {
      // A sector is written completely or not at all: a current stamp with an invalid header is
      // damage.
      isDamaged = groupAt(words, end, serial) === number;
      break;
    }
    const size = groupSize(header.bytes);
    const group = bytes.subarray(end, end + size);
    // A damaged stamp is harmless if the rest is intact: the checksum is computed over correct
    // stamps.
    const mismatches = stampSectors(words, end, end + group.length, serial, number);
    if (group.length !== size || crc32(group.subarray(recordsOffset)) !== header.crc) {
      // No write goes beyond the end of the file.
      isDamaged = mismatches === 0 || group.length !== size;
      break;
    }
    groups.push({ offset: end, header });
    end += size;
  }
  if (isDamaged) return { groups, end, tail: { kind: 'damaged' }, zerosEnd };
  return { groups, end, tail: findTail(words, end, serial, groups.length + 1), zerosEnd };
}

function findZerosEnd(words: Uint32Array): number {
  for (let at = 4 * words.length - sectorBytes; at >= 0; at -= sectorBytes)
    if (words[at / 4] === 0 && words[at / 4 + 1] === 0) return at + sectorBytes;
  return 0;
}

/**
 * Examines the bytes after the last complete group. `nextGroup`: number of the group that would
 * follow.
 */
function findTail(
  words: Uint32Array,
  end: number,
  serial: number,
  nextGroup: number,
): SegmentScan['tail'] {
  let to = end;
  for (let at = end; at < 4 * words.length; at += sectorBytes) {
    const group = groupAt(words, at, serial);
    if (group === nextGroup) to = at + sectorBytes;
    // A later group was begun, so `nextGroup` had been completed and is damaged.
    else if (group > nextGroup) return { kind: 'damaged' };
  }
  return to === end ? { kind: 'nothing' } : { kind: 'torn', to };
}

/**
 * Group number in the stamp of the sector at byte `at`; 0 if the sector has another serial number.
 */
function groupAt(words: Uint32Array, at: number, serial: number): number {
  return words[at / 4] === serial ? words[at / 4 + 1]! : 0;
}

/**
 * Calls `visit` for the records of a complete group. Removes the stamps from `group`, so call it
 * once.
 */
export function replayGroup(
  group: Uint8Array,
  bytes: number,
  visit: (record: JournalRecord) => void,
): void {
  let length = sectorBytes;
  for (let at = sectorBytes; length < recordsOffset + bytes; at += sectorBytes) {
    group.copyWithin(length, at + stampBytes, at + sectorBytes);
    length += sectorBytes - stampBytes;
  }
  const records = group.subarray(recordsOffset, recordsOffset + bytes);
  const view = new DataView(records.buffer, records.byteOffset, records.length);
  for (let at = 0; at < bytes;) {
    const end = at + recordHeaderBytes + view.getUint32(at + 1, true);
    if (end > bytes) throw new Error('the journal contains a group with invalid records');
    visit({
      kind: view.getUint8(at),
      sequence: view.getUint32(at + 5, true) + 2 ** 32 * view.getUint32(at + 9, true),
      view: view.getUint32(at + 13, true),
      bytes: records.subarray(at + recordHeaderBytes, end),
    });
    at = end;
  }
}
