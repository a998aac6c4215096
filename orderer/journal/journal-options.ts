/** The options of a journal, and their defaults. */
import type { Folder } from '../../base/io/disk.ts';
import type { PositionMarkOptions } from './position-mark.ts';

export type JournalLocation = {
  /** Must hold nothing else. Created if it is missing. */
  readonly folder: Folder;
  /** Consenter ID of the orderer that owns the journal. */
  readonly orderer: number;
  /** Header hash of block 0. */
  readonly genesis: Uint8Array;
  /** Size of a file, which also limits a record; a multiple of 4096. Default: 64 MiB. */
  readonly segmentBytes?: number;
  /** Size of a file while little is written: `segmentBytes`, the default, divided by a power of 4. */
  readonly segmentBytesMin?: number | undefined;
  /** The largest size of a file, unless a record needs more: one of the same sizes. It may change. Default: `segmentBytes`. */
  readonly segmentBytesPreferred?: () => number;
};

export type JournalOptions = JournalLocation & {
  /** `memory`: nothing is written before `close`, so a crash loses everything. */
  readonly mode: 'sync' | 'memory';
  /** Set if the journal may lack records although it is intact: it is treated as lost. */
  readonly lossCause?: string | undefined;
  /** Without a mark, an older version of the newest segment passes as intact. */
  readonly mark?: PositionMarkOptions | undefined;
  /**
   * Called when a write or a callback has failed. The channel must end: the journal writes nothing more and calls
   * no more `whenDurable` callbacks. Default: throws an uncaught exception.
   */
  readonly onFatal?: (error: Error) => void;
  /** Monotonic, in ms. Default: `performance.now`. */
  readonly clock?: () => number;
  /** Called after each durable write. */
  readonly onWritten?: (durationMs: number) => void;
};

export type JournalSettings = ReturnType<typeof withDefaults>;

export function withDefaults(options: JournalOptions) {
  const { segmentBytes = 64 << 20, segmentBytesMin = segmentBytes } = options;
  const { segmentBytesPreferred = () => segmentBytes } = options;
  const { onFatal = throwLater, clock = () => performance.now() } = options;
  return { ...options, segmentBytes, segmentBytesMin, segmentBytesPreferred, onFatal, clock };
}

function throwLater(error: Error): void {
  setImmediate(() => {
    throw error;
  });
}
