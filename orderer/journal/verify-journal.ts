/**
 * Checks that a journal is complete and undamaged. A missing part is detected wherever it is:
 *
 * - at the beginning: each group names the oldest segment that was needed when it was written
 * - inside: each group names the number of groups in the previous segment
 * - at the end: an empty file follows the newest segment
 * - at the end of a segment: each group names the size of its file, and no unused sector is zeros
 * - by an older version of a file: a mark outside of the journal names a recent group
 */
import { pageBytes } from '../../base/io/direct-io.ts';
import { type Folder, ignoreUnreadable, readUnlessDamaged } from '../../base/io/disk.ts';
import { type GroupHeader, markers, type Owner, type Stamp } from './group.ts';
import { compareStamps } from './position-mark.ts';
import { type SegmentScan, scanSegment } from './scan.ts';
import { listSegments, readSegment } from './segment-files.ts';

export type ScannedSegment = {
  readonly serial: number;
  /** Size of the file. */
  readonly bytes: number;
  readonly scan: SegmentScan;
};

export type JournalVerification =
  | {
      readonly kind: 'intact';
      /** The needed segments in order, and the empty file after them. */
      readonly segments: readonly ScannedSegment[];
      /** True if a version before stored format 14 wrote the newest records. */
      readonly isEarlierFormat: boolean;
      /** True if this journal replaced a lost one and has no record yet. */
      readonly isLossUnrecorded: boolean;
    }
  | { readonly kind: 'amnesia'; readonly why: string };

/** Returns the same memory each time: segments are large, and read one after the other. */
export type Allocate = (bytes: number) => Uint8Array;

/**
 * `free` returns the memory to the system. An idle process collects no garbage, and would keep it for
 * ever.
 */
export function createAllocator(): { readonly allocate: Allocate; free(): void } {
  let buffer = new Uint8Array(new ArrayBuffer(0));
  const free = (): void => {
    if (buffer.length > 0) buffer.buffer.resize(0);
  };
  const allocate: Allocate = (bytes) => {
    if (buffer.length >= bytes) return buffer;
    free();
    buffer = new Uint8Array(new ArrayBuffer(bytes, { maxByteLength: bytes }));
    return buffer;
  };
  return { allocate, free };
}

/**
 * Scans all needed segments. `marked`: a group that is known to have been durable. Throws if the journal
 * belongs to another orderer or channel.
 */
export async function verifyJournal(
  folder: Folder,
  owner: Owner,
  allocate: Allocate,
  marked?: Stamp,
): Promise<JournalVerification> {
  const serials = await listSegments(folder);
  const segments: ScannedSegment[] = [];
  let newest: GroupHeader | undefined;
  let unreadable: number | undefined;
  // Begin with the newest segment, which names the oldest one that is needed.
  for (const serial of serials.toReversed()) {
    if (newest !== undefined && serial < newest.oldestSegment) break;
    const bytes = await readUnlessDamaged(folder, () => readSegment(folder, serial, allocate));
    if (bytes === undefined) {
      unreadable ??= serial;
      continue;
    }
    const result = scanSegment(bytes, serial);
    for (const { header } of result.groups) checkOwner(folder, owner, header.owner);
    newest ??= result.groups.at(-1)?.header;
    segments.unshift({ serial, bytes: bytes.length, scan: result });
  }
  if (unreadable !== undefined)
    return { kind: 'amnesia', why: `the disk cannot read segment ${unreadable}` };
  if (newest === undefined) return { kind: 'amnesia', why: 'the journal is missing' };
  const headers = segments.flatMap(({ scan }) => scan.groups.map(({ header }) => header));
  const isEarlierFormat = !headers.findLast((header) => header.bytes + header.segmentBytes > 0)
    ?.segmentBytes;
  const why =
    (isEarlierFormat ? undefined : findLostEnd(segments)) ??
    findDamage(segments, newest) ??
    findRollback(newest, marked) ??
    findUncleanStop(headers);
  if (why !== undefined) return { kind: 'amnesia', why };
  return {
    kind: 'intact',
    segments,
    isEarlierFormat,
    isLossUnrecorded:
      headers[0]?.marker === markers.amnesia && headers.every(({ bytes }) => bytes === 0),
  };
}

/**
 * Describes the first damage in a journal that is being written. `verifyJournal` would take a write that it sees in
 * part for damage. `listFiles`: see `SegmentLog`.
 */
export async function checkOpenJournal(
  folder: Folder,
  owner: Owner,
  listFiles: () => Promise<ReadonlyMap<number, number>>,
): Promise<string | undefined> {
  const { allocate, free } = createAllocator();
  const files = await listFiles();
  const check = async (serial: number, durableBytes: number): Promise<string | undefined> => {
    const bytes = await readSegment(folder, serial, allocate).catch(ignoreUnreadable);
    if (bytes === undefined) return `segment ${serial} is missing, or the disk cannot read it`;
    if (bytes.length === 0 && files.has(serial + 1)) return `segment ${serial} is empty`;
    const scan = scanSegment(bytes, serial);
    // Opening the channel again would fail, so this ends the check with that error instead.
    for (const { header } of scan.groups) checkOwner(folder, owner, header.owner);
    if (scan.end < durableBytes) return `segment ${serial} is damaged at byte ${scan.end}`;
    return findLostEnd([{ serial, bytes: bytes.length, scan }]);
  };
  try {
    for (const [serial, durableBytes] of files) {
      const why = await check(serial, durableBytes);
      // A segment that was trimmed meanwhile may have been reused.
      if (why !== undefined && (await listFiles()).has(serial)) return why;
    }
    return undefined;
  } finally {
    free();
  }
}

function checkOwner({ path }: Folder, expected: Owner, actual: Owner): void {
  const foreign = (owner: string): Error =>
    Object.assign(new Error(`${path} is the journal of ${owner}`), { code: 'EFOREIGNJOURNAL' });
  if (actual.orderer !== expected.orderer)
    throw foreign(`orderer ${actual.orderer}, not ${expected.orderer}`);
  if (Buffer.compare(actual.genesis, expected.genesis) !== 0) throw foreign('another channel');
}

/** Describes the first inconsistency between the segments; undefined if there is none. */
function findDamage(segments: readonly ScannedSegment[], newest: GroupHeader): string | undefined {
  const last = Math.max(newest.serial + 1, segments.at(-1)!.serial);
  for (let serial = newest.oldestSegment; serial <= last; serial += 1) {
    const i = serial - newest.oldestSegment;
    if (segments[i]?.serial !== serial) return `segment ${serial} is missing`;
    const { scan } = segments[i]!;
    if (scan.tail.kind === 'damaged') return `segment ${serial} is damaged at byte ${scan.end}`;
    const next = segments[i + 1]?.scan.groups[0]?.header;
    if (next !== undefined && next.previousGroups !== scan.groups.length) {
      return `segment ${serial} has lost groups after byte ${scan.end}`;
    }
  }
  return undefined;
}

/**
 * Describes the first segment that is truncated, or ends in zeros. Earlier versions filled their files
 * with zeros, and could leave one unfinished.
 */
function findLostEnd(segments: readonly ScannedSegment[]): string | undefined {
  for (const [i, { serial, bytes, scan }] of segments.entries()) {
    const stated = scan.groups.find(({ header }) => header.segmentBytes > 0)?.header.segmentBytes;
    const isSentinel = i === segments.length - 1;
    if (bytes < (stated ?? 0) || bytes % pageBytes !== 0 || (bytes === 0 && !isSentinel))
      return `segment ${serial} is truncated to ${bytes} bytes`;
    if (scan.zerosEnd > scan.end) return `segment ${serial} has zeros after byte ${scan.end}`;
  }
  return undefined;
}

function findRollback(newest: Stamp, marked: Stamp | undefined): string | undefined {
  if (marked === undefined || compareStamps(newest, marked) >= 0) return undefined;
  const [end, mark] = [newest, marked].map(
    ({ serial, group }) => `group ${group} of segment ${serial}`,
  );
  return `the journal ends with ${end}, but it had been written up to ${mark}`;
}

/** A run in `memory` mode writes its votes only if it shuts down cleanly. */
function findUncleanStop(headers: readonly GroupHeader[]): string | undefined {
  const last = headers.findLast(
    ({ marker }) => marker === markers.memory || marker === markers.closed,
  );
  return last?.marker === markers.memory
    ? 'the last run kept its votes in memory and did not end cleanly'
    : undefined;
}
