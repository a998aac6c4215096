import t from 'tap';
import { lockedMemoryWarning } from '../../cli/network/foreground.ts';

t.test('locked memory: warns only if the limit is too low', async (t) => {
  t.match(lockedMemoryWarning(4, 4096), /^Warning: only 4096 bytes/);
  t.equal(lockedMemoryWarning(4, 65536), undefined);
  t.equal(lockedMemoryWarning(4, Number.POSITIVE_INFINITY), undefined);
  t.match(lockedMemoryWarning(64, 65536), /ulimit -l 304/);
});
