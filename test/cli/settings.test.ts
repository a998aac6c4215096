import { spawnSync } from 'node:child_process';
import t from 'tap';
import { describeFinalChanges } from '../../cli/channel/consequences.ts';
import { parseSettings, withFittingBatches } from '../../cli/commands/settings.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';

t.test('network settings: parses name=value, and lists valid names on error', async (t) => {
  t.strictSame(parseSettings(['window=64', 'verify=all']), { window: 64, verify: 'all' });
  t.strictSame(parseSettings([]), {});
  for (const fastPath of [true, false])
    t.strictSame(parseSettings([`fastPath=${fastPath}`]), { fastPath });
  t.throws(() => parseSettings(['fastPath=1']), /fastPath .*true or false.*"1"/);
  t.throws(() => parseSettings(['widow=64']), /Unknown setting "widow". Settings: window, /);
  t.throws(() => parseSettings(['window=wide']), /window .*above 0.*"wide"/);
  t.throws(() => parseSettings(['window=0']), /window .*above 0.*"0"/);
  t.throws(() => parseSettings(['window']), /window .*whole number/);
  t.throws(() => parseSettings(['verify=some']), /verify .*weak-quorum or all/);
  t.throws(() => parseSettings(['faultModel=raft']), /byzantine .* hybrid .* crash/);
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

t.test('network settings: blocks shrink if a summary could not hold their IDs', async (t) => {
  const current = { ...defaultSettings, hardened: true, pruning: 'allowed' } as const;
  const sizeAfter = (...assignments: string[]) =>
    withFittingBatches(parseSettings(assignments), current).blockEnvelopesMax;
  t.equal(sizeAfter('window=4096'), undefined);
  t.equal(sizeAfter('window=8192'), 4_092);
  t.equal(sizeAfter('window=8192', 'blockEnvelopesMax=5000'), 5_000, 'the orderers refuse this');
});

t.test('network settings: each change that cannot be undone is named', async (t) => {
  const finalOf = (before: object, ...assignments: string[]) =>
    describeFinalChanges('main', { ...defaultSettings, ...before }, parseSettings(assignments));
  t.match(finalOf({ proofs: true }, 'proofs=false'), [/ends the transparency log .* for good/]);
  t.match(finalOf({}, 'pruning=allowed', 'duplicateWindow=9'), [/Pruning/, /cannot be raised/]);
  t.match(finalOf({ pruning: 'allowed' }, 'duplicateWindow=9'), [/cannot be raised/]);
  t.strictSame(finalOf({}, 'proofs=false', 'duplicateWindow=9', 'window=8'), []);
  t.strictSame(finalOf({ pruning: 'allowed' }, 'pruning=allowed', 'proofs=true'), []);
});

t.test(
  'network settings: only a person at a terminal is asked before a final change',
  async (t) => {
    const module = new URL('../../cli/channel/consequences.js', import.meta.url);
    const confirm = (isTTY: boolean, input: string, isConfirmed = false) => {
      const program = `process.stdin.isTTY = process.stdout.isTTY = ${isTTY};
      const { confirmFinalChanges } = await import('${module}');
      await confirmFinalChanges(['It is final.'], ${isConfirmed});`;
      return spawnSync(process.execPath, ['--input-type=module', '-e', program], {
        input,
        encoding: 'utf8',
      });
    };
    t.match(confirm(false, ''), { status: 0, stdout: /^$/, stderr: 'It is final.' });
    t.match(confirm(true, '', true), { status: 0, stdout: /^$/ });
    t.match(confirm(true, 'y\n'), { status: 0, stdout: 'Go on?' });
    t.match(confirm(true, '\n'), { status: 1, stderr: 'Nothing was changed.' });
  },
);
