import t from 'tap';
import { lockedMemoryWarning } from '../../cli/machine/locked-memory.ts';

const limits = (soft: string) => `Limit    Soft Limit   Hard Limit   Units
Max processes             7735                 7735                 processes
Max locked memory         ${soft}              8388608              bytes
`;
const status = (capabilities: string) => `Name:\tnode\nCapEff:\t${capabilities}\n`;
const [unprivileged, root] = [status('0000000000000000'), status('000001ffffffffff')];

t.test('locked memory: warns only if the limit is too low', async (t) => {
  t.match(lockedMemoryWarning(limits('4096'), unprivileged), /^Warning: only 4096 bytes/);
  t.equal(lockedMemoryWarning(limits('65536'), unprivileged), undefined);
  t.equal(lockedMemoryWarning(limits('unlimited'), unprivileged), undefined);
  t.equal(lockedMemoryWarning(limits('0'), root), undefined, 'root has no limit');
  t.doesNotThrow(() => lockedMemoryWarning(), 'reads the files of this system');
});
