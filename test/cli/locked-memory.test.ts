import t from 'tap';
import { lockedMemoryWarning } from '../../cli/machine/locked-memory.ts';

const limits = (soft: string) => `Limit    Soft Limit   Hard Limit   Units
Max processes             7735                 7735                 processes
Max locked memory         ${soft}              8388608              bytes
`;
const status = (capabilities: string) => `Name:\tnode\nCapEff:\t${capabilities}\n`;
const [unprivileged, root] = [status('0000000000000000'), status('000001ffffffffff')];

t.test('locked memory: warns only if the limit is too low', async (t) => {
  t.match(lockedMemoryWarning(4, limits('4096'), unprivileged), /^Warning: only 4096 bytes/);
  t.equal(lockedMemoryWarning(4, limits('65536'), unprivileged), undefined);
  t.equal(lockedMemoryWarning(4, limits('unlimited'), unprivileged), undefined);
  t.equal(lockedMemoryWarning(4, limits('0'), root), undefined, 'root has no limit');
  t.match(lockedMemoryWarning(64, limits('65536'), unprivileged), /ulimit -l 304/);
  t.doesNotThrow(() => lockedMemoryWarning(4), 'reads the files of this system');
});
