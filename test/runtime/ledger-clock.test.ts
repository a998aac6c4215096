import t from 'tap';
import { createLedgerClock } from '../../orderer/runtime/ledger-clock.ts';

t.test('ledger clock: a slow local clock continues from the newest block', async (t) => {
  let clock = 1_000;
  const ledgerClock = createLedgerClock(() => clock);
  t.equal(ledgerClock(600_000), 600_000);
  clock += 10_000;
  t.equal(ledgerClock(600_000), 610_000, 'without a new block');
  t.equal(ledgerClock(605_000), 605_000, 'corrected by a block');
  clock -= 5_000;
  t.equal(ledgerClock(605_000), 605_000, 'never goes back');
});

t.test('ledger clock: a fast local clock is used as it is', async (t) => {
  t.equal(createLedgerClock(() => 2_000)(1_000), 2_000);
});
