/** A folder in memory, on the disk of the simulator without its delays. */
import { SeededRandom } from './seeded-random.ts';
import { VirtualDisk } from './virtual-disk.ts';

export const memoryDisk = (seed = 1n): VirtualDisk =>
  new VirtualDisk({
    random: new SeededRandom(seed, 'disk'),
    scheduleCompletion: queueMicrotask,
    onFault() {},
  });
