/**
 * Creates and opens a journal on disk. `README.md` describes its files, and what happens when they
 * are damaged. `openJournal` returns a `JournalWriter` (journal-writer.ts).
 */
import type { Folder } from '../../ledger/io/disk.ts';
import { Arena } from './arena.ts';
import { groupSize, type Marker, markers, type Owner, pageBytes } from './group.ts';
import type { Journal, JournalRecord, JournalState } from './journal.ts';
import { JournalWriter } from './journal-writer.ts';
import { replayGroup } from './scan.ts';
import {
  createSentinel,
  openSegment,
  prepareSegment,
  quarantineSegments,
  readSegment,
} from './segment-files.ts';
import { createSegment, type FullSegment, SegmentLog } from './segment-log.ts';
import {
  type Allocate,
  createAllocator,
  type JournalVerification,
  type ScannedSegment,
  verifyJournal,
} from './verify-journal.ts';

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
};

export type JournalOptions = JournalLocation & {
  /** `memory`: nothing is written before `close`, so a crash loses everything. */
  readonly mode: 'sync' | 'memory';
  /** Set if the journal may lack records although it is intact: it is treated as lost. */
  readonly lossCause?: string | undefined;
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

const segmentBytesDefault = 64 << 20;
const defaultClock = (): number => performance.now();

/** Creates the empty journal of a new orderer or channel. One that is missing later was lost. */
export async function createJournal(location: JournalLocation): Promise<void> {
  const { allocate, free } = createAllocator();
  const result = await verifyJournal(location.folder, getOwner(location), allocate);
  free();
  if (result.kind === 'intact') throw new Error(`${location.folder.path} already holds a journal`);
  await startFreshJournal(location, markers.created);
}

/**
 * Opens the journal and calls `visit` for every record that was not trimmed (and for some that
 * were), in the order in which they were appended.
 *
 * If the journal is lost or damaged, a new one is begun, no record is visited, and the state is
 * `amnesia`. The first record that the caller appends must record that: until it is durable, every
 * opening returns `amnesia` again.
 *
 * `isCut`: the last write was incomplete and was removed. Its records had not been reported
 * durable. Throws if the folder holds the journal of another orderer or channel.
 */
export async function openJournal(
  options: JournalOptions,
  visit: (record: JournalRecord) => void,
): Promise<{ journal: Journal; state: JournalState; isCut: boolean }> {
  const { folder, mode, lossCause } = options;
  const { allocate, free } = createAllocator();
  let result = await verifyJournal(folder, getOwner(options), allocate);
  if (lossCause !== undefined) result = { kind: 'amnesia', why: lossCause };
  let state: JournalState = { kind: 'intact' };
  if (result.kind === 'amnesia') {
    state = result;
    await startFreshJournal(options, markers.amnesia);
    result = await verifyJournal(folder, getOwner(options), allocate);
    if (result.kind === 'amnesia') throw new Error(`cannot read a new journal: ${result.why}`);
  } else if (result.isLossUnrecorded) {
    state = { kind: 'amnesia', why: 'an earlier journal was lost, and this was not yet recorded' };
  }
  const sequencesMax = await replayAll(folder, result.segments, allocate, visit);
  const arena = new Arena(folder);
  const segmentLog = await openSegmentLog(options, result, sequencesMax, allocate, arena);
  if (mode === 'memory') await segmentLog.writeMarker(markers.memory, arena);
  const journal = new JournalWriter(segmentLog, arena, {
    mode,
    segmentBytes: options.segmentBytes ?? segmentBytesDefault,
    onFatal: options.onFatal ?? throwLater,
    clock: options.clock ?? defaultClock,
    onWritten: options.onWritten,
  });
  free();
  const isCut = result.segments.some(({ scan }) => scan.tail.kind === 'torn');
  return { journal, state, isCut };
}

function throwLater(error: Error): void {
  setImmediate(() => {
    throw error;
  });
}

function getOwner({ orderer, genesis }: JournalLocation): Owner {
  return { orderer, genesis };
}

/** Begins a new journal, after moving the segments of an old one to `aside/`. */
async function startFreshJournal(location: JournalLocation, marker: Marker): Promise<void> {
  const { folder } = location;
  const segmentBytes = location.segmentBytesMin ?? location.segmentBytes ?? segmentBytesDefault;
  await folder.make();
  await quarantineSegments(folder);
  await prepareSegment(folder, 1, segmentBytes);
  await createSentinel(folder, 2);
  const segment = createSegment(1, await openSegment(folder, 1), segmentBytes, 0);
  const segmentLog = new SegmentLog(
    { folder, owner: getOwner(location), segmentBytes, clock: defaultClock },
    segment,
  );
  await segmentLog.writeMarker(marker, new Arena(folder));
  await segmentLog.close();
}

/** Calls `visit` for all records. Returns the highest sequence in each segment. */
async function replayAll(
  folder: Folder,
  segments: readonly ScannedSegment[],
  allocate: Allocate,
  visit: (record: JournalRecord) => void,
): Promise<number[]> {
  const sequencesMax: number[] = [];
  for (const { serial, scan } of segments) {
    let sequenceMax = 0;
    const bytes = await readSegment(folder, serial, allocate, scan.end);
    for (const { offset, header } of scan.groups) {
      replayGroup(
        bytes.subarray(offset, offset + groupSize(header.bytes)),
        header.bytes,
        (record) => {
          sequenceMax = Math.max(sequenceMax, record.sequence);
          visit(record);
        },
      );
    }
    sequencesMax.push(sequenceMax);
  }
  return sequencesMax;
}

/** Opens the log for writing after the last complete group. */
async function openSegmentLog(
  options: JournalOptions,
  result: Extract<JournalVerification, { kind: 'intact' }>,
  sequencesMax: readonly number[],
  allocate: Allocate,
  arena: Arena,
): Promise<SegmentLog> {
  const {
    folder,
    segmentBytes = segmentBytesDefault,
    segmentBytesMin,
    clock = defaultClock,
  } = options;
  for (const segment of result.segments) await eraseTornGroup(folder, segment, arena);
  const newest = result.segments.findLastIndex(({ scan }) => scan.groups.length > 0);
  const full: FullSegment[] = result.segments
    .slice(0, newest)
    .map(({ serial, scan }, i) => ({ serial, bytes: scan.end, sequenceMax: sequencesMax[i]! }));
  await rewriteLastGroup(folder, result.segments[newest]!, allocate, arena);
  const { serial, scan } = result.segments[newest]!;
  const file = await openSegment(folder, serial);
  const current = {
    serial,
    file,
    bytes: await file.size(),
    previousGroups: scan.groups[0]!.header.previousGroups,
    groupCount: scan.groups.length,
    end: scan.end,
    sequenceMax: sequencesMax[newest]!,
  };
  const owner = getOwner(options);
  return new SegmentLog({ folder, owner, segmentBytes, segmentBytesMin, clock }, current, full, [
    ...result.spares,
  ]);
}

/** Overwrites a torn group with zeros, so that its sectors cannot be taken for the next group. */
async function eraseTornGroup(
  folder: Folder,
  { serial, scan }: ScannedSegment,
  arena: Arena,
): Promise<void> {
  if (scan.tail.kind !== 'torn') return;
  const to = Math.ceil(scan.tail.to / pageBytes) * pageBytes;
  await overwrite(folder, serial, scan.end, to, arena, (piece) => piece.fill(0));
}

/**
 * Writes the last group again, durably. If the previous process was killed during the write, the
 * group may be in the page cache only, and the orderer is about to act on its records.
 */
async function rewriteLastGroup(
  folder: Folder,
  { serial, scan }: ScannedSegment,
  allocate: Allocate,
  arena: Arena,
): Promise<void> {
  const bytes = await readSegment(folder, serial, allocate, scan.end);
  const { offset } = scan.groups.at(-1)!;
  await overwrite(folder, serial, offset, scan.end, arena, (piece, at) => {
    piece.set(bytes.subarray(at, at + piece.length));
  });
}

/** Durably writes the bytes [from, to) of a segment. `fill` provides them piece by piece. */
async function overwrite(
  folder: Folder,
  serial: number,
  from: number,
  to: number,
  arena: Arena,
  fill: (piece: Uint8Array, at: number) => void,
): Promise<void> {
  const file = await openSegment(folder, serial);
  const chunk = arena.acquire();
  for (let at = from; at < to; at += chunk.length) {
    const piece = chunk.subarray(0, to - at);
    fill(piece, at);
    await file.write(at, piece);
  }
  await file.close();
  arena.release([chunk]);
}
