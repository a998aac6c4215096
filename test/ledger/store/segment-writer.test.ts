/** The pieces of a write reach the file whole, also if they take several fillings of the buffer. */
import t from 'tap';
import { pageBytes } from '../../../base/io/direct-io.ts';
import { SegmentWriter } from '../../../ledger/store/segment-writer.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { VirtualDisk } from '../../support/virtual-disk.ts';

const random = new SeededRandom(1n, 'pieces');
const bufferBytes = 2 * pageBytes;

t.test('segment writer: pieces of any size', async (t) => {
  const folder = new VirtualDisk({ random, scheduleCompletion: queueMicrotask }).mount();
  const file = await folder.open('segment', 'wx+');
  const writer = new SegmentWriter(file, folder.allocateAligned(bufferBytes));
  const lengths = [[bufferBytes], [bufferBytes, 0, 1], [pageBytes - 1], [5 * bufferBytes + 3]];
  while (lengths.length < 40)
    lengths.push(Array.from({ length: 1 + random.below(6) }, () => random.below(bufferBytes)));
  const writes = lengths.map((each) => each.map((length) => random.bytes(length)));
  for (const pieces of writes) await writer.append(pieces);
  const expected = Buffer.concat(writes.flat());
  const found = await file.read(0, new Uint8Array(await file.size()));
  t.ok(expected.equals(found.subarray(0, expected.length)));
  t.ok(found.subarray(expected.length).every((byte) => byte === 0));
});
