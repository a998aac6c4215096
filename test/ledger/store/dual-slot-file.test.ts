import t from 'tap';
import { DualSlotFile } from '../../../base/io/dual-slot-file.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { VirtualDisk } from '../../support/virtual-disk.ts';

const value = (height: number) => ({ height, hash: new Uint8Array(32).fill(height) });

t.test('dual-slot file: an unreadable slot is replaced by the other one', async (t) => {
  for (let seed = 0; seed < 10; seed++) {
    const disk = new VirtualDisk({
      random: new SeededRandom(BigInt(seed), 'disk'),
      scheduleCompletion: setImmediate,
    });
    const file = await DualSlotFile.create(disk.mount(), 'tip', value(1));
    for (const height of [2, 3]) await file.write(value(height));
    disk.corrupt('tip', 'unreadable');
    const repaired = await DualSlotFile.open(disk.mount(), 'tip');
    t.ok(repaired?.isTorn);
    t.ok([2, 3].includes(repaired?.value.height ?? 0));
    disk.cutPower();
    const again = await DualSlotFile.open(disk.mount(), 'tip');
    t.strictSame(again?.value, repaired?.value);
    for (const height of [4, 5]) await again?.write(value(height));
    disk.cutPower();
    t.match(await DualSlotFile.open(disk.mount(), 'tip'), { value: value(5), isTorn: false });
    // Both slots.
    for (let i = 0; i < 20; i++) disk.corrupt('tip', 'unreadable');
    t.equal(await DualSlotFile.open(disk.mount(), 'tip'), undefined);
  }
});
