import t from 'tap';
import { defaultSettings } from '../../ledger/config/settings.ts';
import type { Protocol } from '../../orderer/consensus/interface.ts';
import type { CoreRecord } from '../../orderer/consensus/pbft/message.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { restore } from '../../orderer/consensus/pbft/restore.ts';
import type { Epoch } from '../../orderer/epoch/epoch.ts';
import type { Journal } from '../../orderer/journal/journal.ts';
import { JournalCompactor } from '../../orderer/replica/journal-compactor.ts';
import { configOf } from '../consensus/lockstep/lockstep.ts';

const digest = 'ab'.repeat(32);
const genesis = { sequence: 0, height: 1, tip: 'genesis', state: 'genesis', signatures: [] };

t.test('journal compactor: removes only records below the stable checkpoint', async (t) => {
  const calls: string[] = [];
  const journal: Partial<Journal> = {
    append: (_, sequence) => void calls.push(`append ${sequence}`),
    whenDurable: (callback) => callback(),
    trim: (sequence) => void calls.push(`trim ${sequence}`),
  };
  const replica = restore(configOf(4, 3), [], { certificate: genesis });
  replica.decided = 90;
  const epoch = {
    protocol: pbft as Protocol,
    config: { block: 0, settings: defaultSettings },
  } as Epoch;
  const compactor = new JournalCompactor(epoch, journal as Journal, replica, {
    stateAt: (sequence) => Uint8Array.of(sequence),
    onStable: (sequence) => void calls.push(`keep batches from ${sequence}`),
    afterTrim: () => {},
  });
  const stable: CoreRecord = {
    kind: 'stable',
    certificate: { ...genesis, sequence: 64, tip: digest, state: digest },
  };
  compactor.append(stable);
  compactor.trim();
  compactor.trim();
  // A crash may cut the journal off behind any record, so the checkpoint follows the batches that it keeps.
  t.strictSame(calls, ['keep batches from 64', 'append 64', 'append 64', 'trim 63']);
});
