/** The names of the files and folders of a ledger. `README.md` shows the tree. */
import { toHex } from '../../base/text.ts';
import type { BlockNumber } from '../types.ts';

export const fileNames = {
  /** In the orderer's folder. If `ledger` is lost, the tip file still shows its height. */
  ledger: 'ledger',
  tip: 'tip',
  /** In `ledger`. */
  database: 'database',
  blocks: 'blocks',
  index: 'index',
  /** Locked while the database is opened again (`ledger-lock.ts`). */
  reopening: 'reopening',
  /** LevelDB databases with blocks, in stored formats before 9. */
  repaired: 'repaired',
  earlier: 'level',
} as const;

/** In `ledger`: the lock of this version, and that of earlier ones (`ledger-lock.ts`). */
export const lockFiles = [`${fileNames.database}/LOCK`, `${fileNames.repaired}/LOCK`] as const;

/** A file with consecutive blocks, from `first` on. Such names sort like their numbers. */
export const segmentName = (first: BlockNumber, marker: Uint8Array): string =>
  `segment-${String(first).padStart(16, '0')}-${toHex(marker)}`;

/** The file with the blocks outside the segments: repaired ones, and those that pruning keeps. */
export const copiesName = (marker: Uint8Array): string => `copies-${toHex(marker)}`;

export const isSegment = (name: string): boolean => /^segment-\d{16}-[0-9a-f]{16}$/.test(name);

export const isCopies = (name: string): boolean => /^copies-[0-9a-f]{16}$/.test(name);

export const firstBlockOf = (segment: string): BlockNumber => Number(segment.slice(8, 24));

export const markerOf = (name: string): Uint8Array => Buffer.from(name.slice(-16), 'hex');
