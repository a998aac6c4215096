/**
 * Checks that a journal is complete and undamaged. A missing part is detected wherever it is:
 *
 * - at the beginning: each group names the oldest segment that was needed when it was written
 * - inside: each group names the number of groups in the previous segment
 * - at the end: an empty file follows the newest segment
 */
import { type Folder, readUnlessDamaged } from '../../ledger/io/disk.ts';
import { type GroupHeader, markers, type Owner } from './group.ts';
import { type SegmentScan, scanSegment } from './scan.ts';
import { listSegments, readSegment } from './segment-files.ts';

export type ScannedSegment = { readonly serial: number; readonly scan: SegmentScan };

export type JournalVerification =
  | {
      readonly kind: 'intact';
      /** The needed segments in order, and the empty file after them. */
      readonly segments: readonly ScannedSegment[];
      /** Serial numbers of files that are no longer needed. */
      readonly spares: readonly number[];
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

/** Scans all needed segments. Throws if the journal belongs to another orderer or channel. */
export async function verifyJournal(
  folder: Folder,
  owner: Owner,
  allocate: Allocate,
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
    segments.unshift({ serial, scan: result });
  }
  if (unreadable !== undefined)
    return { kind: 'amnesia', why: `the disk cannot read segment ${unreadable}` };
  if (newest === undefined) return { kind: 'amnesia', why: 'the journal is missing' };
  const headers = segments.flatMap(({ scan }) => scan.groups.map(({ header }) => header));
  const why = findDamage(segments, newest) ?? findUncleanStop(headers);
  if (why !== undefined) return { kind: 'amnesia', why };
  const { oldestSegment } = newest;
  return {
    kind: 'intact',
    segments,
    spares: serials.filter((serial) => serial < oldestSegment),
    isLossUnrecorded:
      headers[0]?.marker === markers.amnesia && headers.every(({ bytes }) => bytes === 0),
  };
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

/** A run in `memory` mode writes its votes only if it shuts down cleanly. */
function findUncleanStop(headers: readonly GroupHeader[]): string | undefined {
  const last = headers.findLast(
    ({ marker }) => marker === markers.memory || marker === markers.closed,
  );
  return last?.marker === markers.memory
    ? 'the last run kept its votes in memory and did not end cleanly'
    : undefined;
}
