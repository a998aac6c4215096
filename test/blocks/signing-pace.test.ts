/** At which ticks blocks without demand are signed. */
import t from 'tap';
import { SigningPace } from '../../orderer/blocks/signing-pace.ts';

/** The ticks, of twelve, that sign if each follows this number of blocks of this size. */
function signingTicks(blocks: number, bytes: number, viewTimeoutTicks = 15): number[] {
  const pace = new SigningPace({ window: 256, viewTimeoutTicks, tickMs: 10 });
  return [...Array(12).keys()].filter((tick) => {
    for (let block = 0; block < blocks; block++) pace.onBlock(bytes);
    return pace.tick(10 * tick);
  });
}

t.test('signing pace: a steady load is signed at once, and then at every fifth tick', async (t) => {
  t.same(signingTicks(0, 300), []);
  t.same(signingTicks(3, 300), [0, 5, 10]);
  t.same(signingTicks(3, 300, 6), [0, 2, 4, 6, 8, 10], 'more often with a short view timeout');
});

t.test('signing pace: many or large blocks do not wait for the end of the interval', async (t) => {
  t.same(signingTicks(11, 300), [0, 3, 5, 8, 10]);
  t.equal(signingTicks(1, 256 * 1024).length, 12);
});

t.test('signing pace: intervals follow the clock, and a config block ends one', async (t) => {
  const pace = new SigningPace({ window: 256, viewTimeoutTicks: 15, tickMs: 10 });
  const signsAfterBlock = (clockMs: number): boolean => {
    pace.onBlock(300);
    return pace.tick(clockMs);
  };
  t.same([1030, 1040, 1049, 1060, 1090, 1120, 1130].filter(signsAfterBlock), [1030, 1049, 1120]);
  t.ok(signsAfterBlock(500), 'after the clock was set back');
  pace.endInterval();
  t.ok(signsAfterBlock(510));
});
