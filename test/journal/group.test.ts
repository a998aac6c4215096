import t from 'tap';
import { Arena, chunkBytes } from '../../orderer/journal/arena.ts';
import { Group, type Stamp } from '../../orderer/journal/group.ts';
import { scanSegment } from '../../orderer/journal/scan.ts';
import { SeededRandom } from '../support/seeded-random.ts';

const random = new SeededRandom(1n, 'groups');
const arena = new Arena({ allocateAligned: (bytes) => new Uint8Array(bytes) });
const owner = { orderer: 1, genesis: new Uint8Array(32).fill(1) };
const place = { serial: 5, group: 1, oldestSegment: 1, previousGroups: 0, segmentBytes: 0, owner };
const stamps = [undefined, place, { serial: 4, group: 1 }, { serial: 5, group: 2 }];

function encode(records: readonly Uint8Array[], expected: readonly (Stamp | undefined)[]): Buffer {
  const group = new Group(arena);
  for (const [index, record] of records.entries())
    group.append(1, index, 0, [record], expected[index]);
  const bytes = Buffer.concat(group.seal(place));
  group.release();
  return bytes;
}

t.test('journal group: its bytes do not depend on the stamps that were expected', async (t) => {
  // A first record of this length ends with the first chunk.
  const filling = (chunkBytes / 512) * 504 - 72 - 17;
  for (const first of [10, filling - 5, filling, filling + 1, 3 * chunkBytes]) {
    for (const second of [0, 2 * chunkBytes]) {
      const records = [random.bytes(first), random.bytes(second)];
      const plain = encode(records, []);
      t.equal(scanSegment(Uint8Array.from(plain), place.serial).groups.length, 1);
      const pairs = stamps.flatMap((one) => stamps.map((other) => [one, other]));
      t.strictSame(
        pairs.filter((expected) => !encode(records, expected).equals(plain)),
        [],
        `records of ${first} and ${second} bytes`,
      );
    }
  }
});
