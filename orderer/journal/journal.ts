/**
 * Interface of the journal: durable storage for everything that an orderer must remember after a
 * crash, such as its votes. A vote may be sent only after its record is durable: call `append`,
 * then send in the callback of `whenDurable`.
 *
 * The journal does not interpret its records; `encoding/record-kinds.ts` lists them. It is opened by
 * `disk-journal.ts`. After a failed write it is unknown what is on disk, so the process must end.
 */

/** A record that is replayed at the start. `bytes` is valid only during the call. */
export type JournalRecord = {
  readonly kind: number;
  readonly sequence: number;
  readonly view: number;
  readonly bytes: Uint8Array;
};

/** Result of opening a journal. */
export type JournalState =
  /** Every record that was reported durable is there. */
  | { readonly kind: 'intact' }
  /**
   * The journal was missing or damaged, so votes may have been lost (amnesia). A new journal was
   * begun; the old files were moved to `aside/`.
   */
  | { readonly kind: 'amnesia'; readonly why: string };

export interface Journal {
  readonly mode: 'sync' | 'memory';
  /**
   * Adds a record. `parts` are copied before the call returns. The record is kept until the journal
   * is trimmed up to `sequence`.
   */
  append(kind: number, sequence: number, view: number, parts: readonly Uint8Array[]): void;
  /**
   * Calls back when everything appended so far is durable, in the order of the calls: synchronously
   * if it already is, and always in `memory` mode. A write begins after the promises of this turn.
   */
  whenDurable(callback: () => void): void;
  /**
   * Allows the journal to delete records up to and including this sequence. It deletes whole
   * segments.
   */
  trim(sequence: number): void;
  /**
   * Allows the journal to delete all records so far, whatever their sequences are, once the next one is durable.
   * That record begins a new file, so its write is slow.
   */
  startOver(): void;
  /**
   * How long votes wait for the disk, in ms: the duration of the durable write under way, or of the
   * last one if that was longer and ended no longer ago than it took. 0 if there is none.
   */
  readonly waitMs: number;
  /** The process was just suspended for this long, which `waitMs` must not blame on the disk. */
  discountPause(ms: number): void;
  /** Bytes held, median duration of a durable write in µs, and number of groups written. */
  statistics(): { readonly bytes: number; readonly syncMicros: number; readonly groups: number };
  close(): Promise<void>;
}
