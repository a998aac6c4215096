/**
 * A new network, and networks under load, lose power on a real file system. `npm run power-cuts` has more
 * scenarios and cuts.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { skipReason } from '../power-cuts/virtual-disk.ts';

const program = join(import.meta.dirname, '../power-cuts/main.js');

for (const options of [
  '--file-system ext4 --scenario first',
  '--file-system xfs --scenario load',
  '--file-system ext4 --scenario load --fault-model hybrid',
]) {
  t.test(`power cuts: ${options}`, { skip: skipReason() }, async (t) => {
    const args = [program, ...options.split(' '), '--cuts', '2'];
    const { status, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    t.equal(status, 0, stdout);
    t.match(stdout, /^(ok .*\n){2}Nothing was lost\.$/m);
  });
}
