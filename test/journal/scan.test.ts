import t from 'tap';
import { Arena } from '../../orderer/journal/arena.ts';
import { Group, groupSize, sectorBytes } from '../../orderer/journal/group.ts';
import { replayGroup, type SegmentScan, scanSegment } from '../../orderer/journal/scan.ts';

const arena = new Arena({ allocateAligned: (bytes) => new Uint8Array(bytes) });
const owner = { orderer: 1, genesis: new Uint8Array(32).fill(1) };
const serial = 5;
const segmentBytes = 40_960;

/** A reused segment: old groups, overwritten by three groups of one, two and one pages. */
function createSegment(): { bytes: Uint8Array; ends: number[] } {
  const bytes = new Uint8Array(segmentBytes);
  write(bytes, 3, [9_000, 20_000]);
  return { bytes, ends: write(bytes, serial, [300, 5_000, 2_000]) };
}

function write(bytes: Uint8Array, serial: number, lengths: readonly number[]): number[] {
  let end = 0;
  return lengths.map((length, i) => {
    const group = new Group(arena);
    group.append(i, 10 * i, 0, [new Uint8Array(length).fill(serial + i)]);
    for (const piece of group.seal({
      serial,
      group: i + 1,
      oldestSegment: 1,
      previousGroups: 0,
      segmentBytes,
      owner,
    })) {
      bytes.set(piece, end);
      end += piece.length;
    }
    group.release();
    return end;
  });
}

/** Kind, length and first byte of each record of the complete groups. */
function describeRecords(bytes: Uint8Array, { groups }: SegmentScan): string[] {
  const found: string[] = [];
  for (const { offset, header } of groups) {
    replayGroup(
      bytes.subarray(offset, offset + groupSize(header.bytes)),
      header.bytes,
      ({ kind, bytes }) => {
        found.push(
          `${kind}: ${bytes.length} × ${bytes.every((byte) => byte === bytes[0]) && bytes[0]}`,
        );
      },
    );
  }
  return found;
}

t.test(
  'segment scan: complete groups are read, old groups of a reused file are not (R52)',
  async (t) => {
    const { bytes, ends } = createSegment();
    const result = scanSegment(bytes, serial);
    t.equal(result.end, ends[2]);
    t.strictSame(result.tail, { kind: 'nothing' });
    t.strictSame(describeRecords(bytes, result), ['0: 300 × 5', '1: 5000 × 6', '2: 2000 × 7']);
  },
);

t.test(
  'segment scan: a flipped bit is harmless or reported as damage, and never drops groups (R51)',
  async (t) => {
    const { bytes, ends } = createSegment();
    let harmless = 0;
    for (let at = 0; at < ends[2]!; at += 1) {
      const copy = bytes.slice();
      copy[at]! ^= 1 << (at % 8);
      const result = scanSegment(copy, serial);
      if (result.tail.kind === 'damaged') continue;
      harmless += 1;
      if (result.groups.length !== 3) t.fail(`byte ${at}: ${result.groups.length} groups`);
    }
    t.equal(harmless, (8 * ends[2]!) / sectorBytes, 'only flipped bits in stamps are harmless');
  },
);

t.test(
  'segment scan: a last group that lacks any of its sectors is reported as torn (R45 R53)',
  async (t) => {
    const { bytes, ends } = createSegment();
    const old = new Uint8Array(segmentBytes);
    write(old, 3, [9_000, 20_000]);
    const sectors = (ends[2]! - ends[1]!) / sectorBytes;
    let wrong = 0;
    // Every non-empty set of missing sectors.
    for (let missing = 1; missing < 2 ** sectors; missing += 1) {
      const copy = bytes.slice();
      for (let sector = 0; sector < sectors; sector += 1) {
        const at = ends[1]! + sector * sectorBytes;
        if ((missing >> sector) & 1) copy.set(old.subarray(at, at + sectorBytes), at);
      }
      const { groups, end, tail } = scanSegment(copy, serial);
      const kind = missing === 2 ** sectors - 1 ? 'nothing' : 'torn';
      if (groups.length !== 2 || end !== ends[1] || tail.kind !== kind) wrong += 1;
    }
    t.equal(wrong, 0);
  },
);

t.test(
  'segment scan: a lost sector before the last group is reported as damage, unless it was empty',
  async (t) => {
    const { bytes, ends } = createSegment();
    for (let at = 0; at < ends[1]!; at += sectorBytes) {
      const copy = bytes.slice().fill(0, at, at + sectorBytes);
      const { groups, tail } = scanSegment(copy, serial);
      if (tail.kind !== 'damaged' && groups.length !== 3) t.fail(`sector at ${at}`);
    }
    const half = bytes.slice().fill(0, 0, ends[0]);
    t.strictSame(scanSegment(half, serial).tail, { kind: 'damaged' }, 'the first group is missing');
  },
);

t.test('segment scan: random bytes cause no exception', async (t) => {
  let seed = 1;
  const random = (): number => {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0;
    return seed >>> 8;
  };
  const { bytes } = createSegment();
  for (let round = 0; round < 2_000; round += 1) {
    const copy = bytes.slice();
    for (let i = 0; i < 20; i += 1) copy[random() % 200] = random();
    scanSegment(copy, serial);
    scanSegment(copy.subarray(0, (random() % segmentBytes) & ~3), serial);
  }
  t.pass();
});
