/**
 * Creates and opens a journal on disk. `README.md` describes its files, and what happens when they
 * are damaged. `openJournal` returns a `JournalWriter` (journal-writer.ts).
 */
import { wholePages } from '../../base/io/direct-io.ts';
import { type Folder, withFile } from '../../base/io/disk.ts';
import { Arena, chunkBytes } from './arena.ts';
import { groupSize, type Marker, markers } from './group.ts';
import type { JournalRecord, JournalState } from './journal.ts';
import {
  type JournalLocation,
  type JournalOptions,
  type JournalSettings,
  withDefaults,
} from './journal-options.ts';
import { JournalWriter } from './journal-writer.ts';
import { PositionMark } from './position-mark.ts';
import { replayGroup } from './scan.ts';
import {
  createSentinel,
  listSegments,
  openSegment,
  prepareSegment,
  quarantineSegments,
  readSegment,
  removeUnusedFiles,
  segmentName,
  writeFiller,
} from './segment-files.ts';
import { createSegment, type FullSegment, SegmentLog } from './segment-log.ts';
import {
  type Allocate,
  createAllocator,
  type JournalVerification,
  type ScannedSegment,
  verifyJournal,
} from './verify-journal.ts';

/** Creates the empty journal of a new orderer or channel. One that is missing later was lost. */
export async function createJournal(location: JournalLocation): Promise<void> {
  const { allocate, free } = createAllocator();
  const result = await verifyJournal(location.folder, location, allocate);
  free();
  if (result.kind === 'intact') throw new Error(`${location.folder.path} already holds a journal`);
  await startFreshJournal(withDefaults({ ...location, mode: 'sync' }), markers.created);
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
 * durable. `isEarlierFormat`: see `JournalVerification`. Throws if the folder holds the journal of another orderer or channel.
 */
export async function openJournal(
  options: JournalOptions,
  visit: (record: JournalRecord) => void,
): Promise<{
  journal: JournalWriter;
  state: JournalState;
  isCut: boolean;
  isEarlierFormat: boolean;
}> {
  const { folder, mode, lossCause } = options;
  const settings = withDefaults(options);
  const { allocate, free } = createAllocator();
  const mark = options.mark && (await PositionMark.open(options.mark));
  let result = await verifyJournal(folder, options, allocate, mark?.found);
  if (lossCause !== undefined) result = { kind: 'amnesia', why: lossCause };
  let state: JournalState = { kind: 'intact' };
  if (result.kind === 'amnesia') {
    state = result;
    await startFreshJournal(settings, markers.amnesia, mark?.found?.serial);
    result = await verifyJournal(folder, options, allocate);
    if (result.kind === 'amnesia') throw new Error(`cannot read a new journal: ${result.why}`);
  } else if (result.isLossUnrecorded) {
    state = { kind: 'amnesia', why: 'an earlier journal was lost, and this was not yet recorded' };
  }
  const sequencesMax = await replayAll(folder, result.segments, allocate, visit);
  const arena = new Arena(folder);
  const segmentLog = await openSegmentLog(settings, result, sequencesMax, allocate, arena);
  if (mode === 'memory') await segmentLog.writeMarker(markers.memory, arena);
  await mark?.follow(() => segmentLog.lastGroup);
  const journal = new JournalWriter(segmentLog, arena, settings, mark);
  free();
  const isCut = result.segments.some(({ scan }) => scan.tail.kind === 'torn');
  return { journal, state, isCut, isEarlierFormat: result.isEarlierFormat };
}

/**
 * Begins a new journal, after moving the segments of an old one to `aside/`. Its serial numbers continue
 * those of the old one and of the mark, so that the mark is ahead of the old files if they are put back.
 */
async function startFreshJournal(
  settings: JournalSettings,
  marker: Marker,
  markedSerial = 0,
): Promise<void> {
  const { folder } = settings;
  const bytes = Math.min(settings.segmentBytesMin, settings.segmentBytesPreferred());
  await folder.make();
  const serial = Math.max(markedSerial, ...(await listSegments(folder))) + 1;
  await quarantineSegments(folder);
  await prepareSegment(folder, serial, bytes);
  await createSentinel(folder, serial + 1);
  const segment = createSegment(serial, await openSegment(folder, serial), bytes, 0);
  const segmentLog = new SegmentLog(settings, segment);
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
  settings: JournalSettings,
  result: Extract<JournalVerification, { kind: 'intact' }>,
  sequencesMax: readonly number[],
  allocate: Allocate,
  arena: Arena,
): Promise<SegmentLog> {
  const { folder } = settings;
  const newest = result.segments.findLastIndex(({ scan }) => scan.groups.length > 0);
  await removeUnusedFiles(folder, result.segments[0]!.serial, result.segments[newest]!.serial);
  for (const segment of result.segments.slice(0, newest + 1)) await fillTail(folder, segment);
  const full: FullSegment[] = result.segments
    .slice(0, newest)
    .map(({ serial, bytes, scan }, i) => ({
      serial,
      fileBytes: bytes,
      bytes: scan.end,
      sequenceMax: sequencesMax[i]!,
    }));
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
  return new SegmentLog(settings, current, full);
}

/**
 * Overwrites a torn group, so that its sectors cannot be taken for the next group, and the zeros of an
 * earlier version, so that they cannot be taken for damage.
 */
async function fillTail(folder: Folder, { serial, scan }: ScannedSegment): Promise<void> {
  const to = Math.max(scan.zerosEnd, scan.tail.kind === 'torn' ? scan.tail.to : 0);
  if (to > scan.end) await writeFiller(folder, segmentName(serial), scan.end, wholePages(to));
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
  const chunk = arena.acquire();
  await withFile(await openSegment(folder, serial), async (file) => {
    for (let at = scan.groups.at(-1)!.offset; at < scan.end; at += chunkBytes) {
      const piece = bytes.subarray(at, at + chunkBytes);
      chunk.bytes.set(piece);
      await file.write(at, chunk.bytes.subarray(0, piece.length));
    }
  });
  arena.release([chunk]);
}
