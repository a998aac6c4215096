import t from 'tap';
import { memoryDisk } from '../support/memory-folder.ts';

t.test('virtual disk: a process that has ended leaves no pending write', async (t) => {
  const disk = memoryDisk();
  const folder = disk.mount();
  await (await folder.open('file', 'w+')).close();
  const file = await folder.openDurable('file');
  disk.detach();
  void file.write(0, folder.allocateAligned(4096));
  t.ok(disk.isDurable('file'));
});
