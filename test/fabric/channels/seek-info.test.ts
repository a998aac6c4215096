import t from 'tap';
import { readSeekInfo, resolveRange } from '../../../fabric/channels/seek-info.ts';
import { concat, messageField, uintField } from '../../../ledger/protobuf.ts';

const newest = messageField(1);
const oldest = messageField(2);
const specified = (number: number) => messageField(3, uintField(1, number));

const rangeOf = (start: Uint8Array, stop: Uint8Array, height: number) =>
  resolveRange(readSeekInfo(concat([messageField(1, start), messageField(2, stop)]))!, height);

t.test('seek info: a channel without blocks has no newest one', async (t) => {
  for (const [start, stop] of [
    [newest, newest],
    [specified(0), newest],
    [oldest, oldest],
  ] as const) {
    t.equal(rangeOf(start, stop, 0), 404);
    t.strictSame(rangeOf(start, stop, 1), { start: 0, stop: 0 });
  }
});
