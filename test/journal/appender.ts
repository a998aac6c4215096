/**
 * Child process of disk-journal.test.ts: appends records until it is killed, and sends the sequence
 * of each durable record to its parent.
 */
import { diskFolder } from '../../base/io/disk.ts';
import { openJournal } from '../../orderer/journal/disk-journal.ts';

let sequence = 0;
const { journal } = await openJournal(
  {
    folder: diskFolder(process.argv[2]!),
    orderer: 2,
    genesis: new Uint8Array(32).fill(7),
    segmentBytes: 32_768,
    mode: 'sync',
  },
  (record) => {
    sequence = record.sequence;
  },
);

function append(): void {
  sequence += 1;
  const durable = sequence;
  journal.append(1, sequence, 0, [new Uint8Array(100 * (sequence % 60)).fill(sequence)]);
  if (sequence > 50) journal.trim(sequence - 50);
  journal.whenDurable(() => {
    process.send?.(durable);
    append();
  });
}

append();
append();
