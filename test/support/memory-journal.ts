/** A journal in memory. Tests control when writes are durable; a crash loses the others. */
import type { Journal, JournalRecord, JournalState } from '../../orderer/journal/journal.ts';

export type MemoryJournalOptions = {
  readonly mode?: 'sync' | 'memory';
  /** Runs the callback when a write that starts now is durable. Default: in a later turn. */
  readonly scheduleWrite?: (callback: () => void) => void;
};

export interface MemoryJournal extends Journal {
  /** Power failure: pending writes are lost, and their callbacks are not called. */
  crash(): void;
  /** Damages the journal: `reopen` reports amnesia. */
  damage(why: string): void;
  /**
   * Opens the durable records, after a crash if the journal is still open. Calls `visit` for each.
   */
  reopen(
    visit: (record: JournalRecord) => void,
    mode?: 'sync' | 'memory',
  ): { journal: MemoryJournal; state: JournalState };
}

/** The state that survives the process. */
type Disk = {
  records: JournalRecord[];
  /** True if an earlier journal was lost and nothing has been written since. */
  hasLostJournal: boolean;
  /** True if a run in memory mode has not ended cleanly. */
  inMemory: boolean;
  damage: string | undefined;
};

const empty = (hasLostJournal: boolean): Disk => ({
  records: [],
  hasLostJournal,
  inMemory: false,
  damage: undefined,
});

/** A fresh, empty journal. */
export function memoryJournal(options: MemoryJournalOptions = {}): MemoryJournal {
  return open(empty(false), options);
}

function open(disk: Disk, options: MemoryJournalOptions): MemoryJournal {
  const { mode = 'sync', scheduleWrite = (callback) => void setImmediate(callback) } = options;
  let appended: JournalRecord[] = [];
  let waiting: (() => void)[] = [];
  let writing: (() => void)[] | undefined;
  let state: 'open' | 'closed' | 'crashed' = 'open';
  let groups = 0;
  /** Those of the last write that has begun. */
  let writtenRecords: JournalRecord[] = [];
  /** The records before the last call of `startOver`. */
  let obsolete = new Set<JournalRecord>();
  disk.inMemory = mode === 'memory';

  /** Writes one group at a time. Later records go into the next group. */
  const write = (): void => {
    if (writing !== undefined || waiting.length === 0) return;
    const records = appended;
    writtenRecords = records;
    const callbacks = waiting;
    appended = [];
    waiting = [];
    writing = callbacks;
    scheduleWrite(() => {
      if (state === 'crashed') return;
      groups += 1;
      disk.records.push(...records);
      if (obsolete.size > 0 && records.some((record) => !obsolete.has(record))) {
        disk.records = disk.records.filter((record) => !obsolete.has(record));
        obsolete.clear();
      }
      if (records.length > 0) disk.hasLostJournal = false;
      for (const done of callbacks) done();
      writing = undefined;
      write();
    });
  };
  return {
    mode,
    append(kind, sequence, view, parts) {
      if (state !== 'open') throw new Error(`the journal is ${state}`);
      appended.push({ kind, sequence, view, bytes: new Uint8Array(Buffer.concat(parts)) });
    },
    whenDurable(done) {
      if (mode === 'memory') done();
      else if (appended.length > 0 || waiting.length > 0) waiting.push(done);
      else if (writing !== undefined) writing.push(done);
      else done();
      write();
    },
    trim(sequence) {
      disk.records = disk.records.filter((record) => record.sequence > sequence);
      if (mode === 'memory') appended = appended.filter((record) => record.sequence > sequence);
    },
    startOver() {
      if (mode === 'sync') obsolete = new Set([...disk.records, ...writtenRecords, ...appended]);
    },
    waitMs: 0,
    discountPause() {},
    statistics: () => ({
      bytes: disk.records.reduce((sum, record) => sum + record.bytes.length, 0),
      syncMicros: 0,
      groups,
    }),
    async close() {
      if (state !== 'open') return;
      state = 'closed';
      await new Promise<void>((resolve) => {
        waiting.push(resolve);
        write();
      });
      disk.inMemory = false;
    },
    crash() {
      state = 'crashed';
    },
    damage(why) {
      disk.damage = why;
    },
    reopen(visit, nextMode = mode) {
      if (state === 'open') state = 'crashed';
      const why =
        disk.damage ??
        (disk.inMemory ? 'votes were kept in memory' : undefined) ??
        (disk.hasLostJournal ? 'an earlier journal was lost' : undefined);
      const next = { ...options, mode: nextMode };
      if (why !== undefined) {
        return { journal: open(empty(true), next), state: { kind: 'amnesia', why } };
      }
      for (const record of disk.records) visit(record);
      return { journal: open(disk, next), state: { kind: 'intact' } };
    },
  };
}
