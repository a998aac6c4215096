/**
 * Implements an open `Journal` with group commit: records are collected in an open group, and at
 * most one durable write runs at a time. Records that arrive during a write share the next one. A
 * group is written when a callback waits for it, or when it is large. In `memory` mode, groups are
 * written by `close` only.
 *
 * As a rule the event loop waits for the write, and the callbacks follow in the same call;
 * `base/io/urgent-writes.ts` gives the reasons and the exceptions.
 */
import { strict as assert } from 'node:assert';
import type { Arena } from './arena.ts';
import { Group, groupSize, markers, recordHeaderBytes } from './group.ts';
import type { Journal } from './journal.ts';
import type { JournalSettings } from './journal-options.ts';
import type { PositionMark } from './position-mark.ts';
import type { SegmentLog } from './segment-log.ts';
import { checkOpenJournal } from './verify-journal.ts';

/** A group is closed before it exceeds this. A larger record gets a group of its own. */
const groupBytesMax = 4 << 20;
/** A group of this size is written even if no callback waits for it. */
const writeBehindBytes = 256 * 1024;
/** Number of writes over which the median duration is computed. */
const durationSamples = 63;

export class JournalWriter implements Journal {
  readonly mode: 'sync' | 'memory';
  readonly #segmentLog: SegmentLog;
  readonly #arena: Arena;
  readonly #options: JournalSettings;
  readonly #mark: PositionMark | undefined;
  #state: 'open' | 'closing' | 'failed' = 'open';
  #openGroup: Group;
  /** Full groups, in order. */
  readonly #queue: Group[] = [];
  #writing: Group | undefined;
  #isScheduled = false;
  #onIdle: () => void = () => {};
  #closePromise: Promise<void> | undefined;
  /** Durations of the last writes in ms. */
  readonly #durations: number[] = [];
  #groupsQueued = 0;
  #groupsWritten = 0;
  #writeStartedAt = 0;
  readonly #lastWrite = { endedAt: 0, durationMs: 0 };

  constructor(segmentLog: SegmentLog, arena: Arena, options: JournalSettings, mark?: PositionMark) {
    this.#segmentLog = segmentLog;
    this.#arena = arena;
    this.#options = options;
    this.#mark = mark;
    this.mode = options.mode;
    this.#openGroup = new Group(arena);
  }

  append(kind: number, sequence: number, view: number, parts: readonly Uint8Array[]): void {
    if (this.#state !== 'open') throw new Error(`the journal is ${this.#state}`);
    let bytes = recordHeaderBytes;
    for (const part of parts) bytes += part.length;
    if (groupSize(bytes) > this.#options.segmentBytes) {
      throw new RangeError(`record too large: ${bytes} bytes do not fit into a segment`);
    }
    if (groupSize(this.#openGroup.bytes + bytes) > groupBytesMax) this.#queueOpenGroup();
    const stamp =
      this.mode === 'sync'
        ? this.#segmentLog.expectStamp(this.#groupsQueued - this.#groupsWritten)
        : undefined;
    this.#openGroup.append(kind, sequence, view, parts, stamp);
    if (this.#openGroup.bytes >= writeBehindBytes) this.#scheduleIfDue();
  }

  whenDurable(callback: () => void): void {
    const last =
      this.#openGroup.bytes > 0 ? this.#openGroup : (this.#queue.at(-1) ?? this.#writing);
    if (last === undefined || this.mode === 'memory') {
      callback();
      return;
    }
    last.durableCallbacks.push(callback);
    this.#scheduleIfDue();
  }

  trim(sequence: number): void {
    this.#segmentLog.trim(sequence);
    if (this.mode === 'sync') return;
    this.#queueOpenGroup();
    while (this.#queue.length > 0 && this.#queue[0]!.sequenceMax <= sequence) {
      this.#queue.shift()!.release();
    }
  }

  startOver(): void {
    // In `memory` mode, an earlier group is the only sign that a crash has lost records.
    if (this.mode === 'memory') return;
    this.#queueOpenGroup();
    this.#openGroup.startsOver = true;
  }

  get waitMs(): number {
    const now = this.#options.clock();
    const { endedAt, durationMs } = this.#lastWrite;
    const lastMs = now - endedAt <= durationMs ? durationMs : 0;
    return this.#writing === undefined ? lastMs : Math.max(lastMs, now - this.#writeStartedAt);
  }

  discountPause(ms: number): void {
    this.#writeStartedAt = Math.min(this.#writeStartedAt + ms, this.#options.clock());
    this.#lastWrite.durationMs = Math.max(0, this.#lastWrite.durationMs - ms);
  }

  statistics(): ReturnType<Journal['statistics']> {
    const sorted = this.#durations.toSorted((a, b) => a - b);
    const syncMicros = Math.round(1000 * (sorted[sorted.length >> 1] ?? 0));
    const waiting = this.#queue.reduce((sum, group) => sum + group.bytes, this.#openGroup.bytes);
    return { bytes: this.#segmentLog.bytes + waiting, syncMicros, groups: this.#groupsWritten };
  }

  /** Why the files lack something that was reported durable; undefined if they do not. */
  check(): Promise<string | undefined> {
    return checkOpenJournal(this.#options.folder, this.#options, () =>
      this.#segmentLog.listFiles(),
    );
  }

  close(): Promise<void> {
    this.#closePromise ??= this.#finish();
    return this.#closePromise;
  }

  async #finish(): Promise<void> {
    if (this.#state === 'open') {
      this.#state = 'closing';
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
        this.#scheduleIfDue();
      });
    }
    if (this.#state === 'closing') await this.#segmentLog.writeMarker(markers.closed, this.#arena);
    await this.#mark?.close();
    await this.#segmentLog.close();
  }

  /** Moves the open group into the queue, unless it is empty. */
  #queueOpenGroup(): void {
    if (this.#openGroup.bytes === 0) return;
    this.#queue.push(this.#openGroup);
    this.#groupsQueued += 1;
    this.#openGroup = new Group(this.#arena);
  }

  get #mayBeginWrite(): boolean {
    if (this.#isScheduled || this.#writing !== undefined) return false;
    if (this.#state !== 'open') return this.#state === 'closing';
    if (this.mode === 'memory') return false;
    const { durableCallbacks, bytes } = this.#openGroup;
    return durableCallbacks.length > 0 || bytes >= writeBehindBytes || this.#queue.length > 0;
  }

  /**
   * The write begins after all promises of this turn: they write responses, which it must not
   * delay, and may append records that share it. `process.nextTick`, called from a microtask, runs
   * after all other microtasks.
   */
  #scheduleIfDue(): void {
    if (!this.#mayBeginWrite) return;
    this.#isScheduled = true;
    // `queueMicrotask` would create an async resource each time.
    void Promise.resolve().then(() => process.nextTick(this.#writeNext));
  }

  readonly #writeNext = (): void => {
    this.#isScheduled = false;
    if (this.#queue.length === 0) this.#queueOpenGroup();
    const group = this.#queue.shift();
    if (group !== undefined) this.#write(group);
    else this.#onIdle();
  };

  #write(group: Group): void {
    if (this.#writing !== undefined) assert.fail('one write runs at a time');
    this.#writing = group;
    this.#writeStartedAt = this.#options.clock();
    let pending: Promise<void> | undefined;
    try {
      pending = this.#segmentLog.write(group);
    } catch (cause) {
      pending = Promise.reject(cause);
    }
    if (pending === undefined) this.#onWritten(group);
    else {
      pending.then(
        () => this.#onWritten(group),
        (cause) => this.#fail(new Error('cannot write the journal', { cause })),
      );
    }
  }

  #onWritten(group: Group): void {
    const endedAt = this.#options.clock();
    const durationMs = endedAt - this.#writeStartedAt;
    this.#lastWrite.endedAt = endedAt;
    this.#lastWrite.durationMs = durationMs;
    this.#groupsWritten += 1;
    this.#durations[this.#groupsWritten % durationSamples] = durationMs;
    // `#writing` stays set meanwhile: a callback registered by one of these is called after them.
    try {
      for (const callback of group.durableCallbacks) callback();
    } catch (error) {
      this.#fail(error as Error);
      return;
    }
    this.#mark?.onWritten();
    this.#options.onWritten?.(durationMs);
    this.#writing = undefined;
    group.release();
    this.#scheduleIfDue();
  }

  /**
   * After a failed write it is unknown what is on disk, and a second attempt could not find out. So
   * nothing is reported durable any more.
   */
  #fail(error: Error): void {
    this.#state = 'failed';
    this.#onIdle();
    this.#options.onFatal(error);
  }
}
