import t from 'tap';
import { parseSettings, withFittingBatches } from '../../cli/commands/settings.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';

t.test('network settings: parses name=value, and lists valid names on error', async (t) => {
  t.strictSame(parseSettings(['window=64', 'verify=all']), { window: 64, verify: 'all' });
  t.strictSame(parseSettings([]), {});
  for (const fastPath of [true, false])
    t.strictSame(parseSettings([`fastPath=${fastPath}`]), { fastPath });
  t.throws(() => parseSettings(['fastPath=1']), /fastPath must be true or false, not "1"/);
  t.throws(() => parseSettings(['widow=64']), /Unknown setting "widow". Settings: window, /);
  t.throws(
    () => parseSettings(['window=wide']),
    /window must be a whole number above 0, not "wide"/,
  );
  t.throws(() => parseSettings(['window=0']), /window must be a whole number above 0, not "0"/);
  t.throws(() => parseSettings(['window']), /window must be a whole number/);
  t.throws(() => parseSettings(['verify=some']), /verify must be weak-quorum or all/);
  t.throws(() => parseSettings(['faultModel=raft']), /must be byzantine or hybrid or crash/);
  t.throws(() => parseSettings(['toString=1']), /Unknown setting/);
});

t.test('network settings: batches shrink for small blocks and for listed writers', async (t) => {
  const current = { ...defaultSettings, writers: 'anyone', batchEnvelopesMax: 2_500 } as const;
  const sizeAfter = (...assignments: string[]) =>
    withFittingBatches(parseSettings(assignments), current).batchEnvelopesMax;
  t.equal(sizeAfter('blockEnvelopesMax=1000'), 1_000);
  t.equal(sizeAfter('writers=listed'), 500);
  t.equal(sizeAfter('writers=listed', 'batchEnvelopesMax=900'), 900);
  t.equal(sizeAfter('blockEnvelopesMax=3000'), undefined);
});
