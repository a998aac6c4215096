/** At which ticks blocks without demand are signed. */
import t from 'tap';
import { SigningPace } from '../../orderer/blocks/signing-pace.ts';

/** The ticks, of twelve, that sign if each follows this number of blocks of this size. */
function signingTicks(blocks: number, bytes: number, viewTimeoutTicks = 15): number[] {
  const pace = new SigningPace({ window: 256, viewTimeoutTicks });
  return [...Array(12).keys()].filter(() => {
    for (let block = 0; block < blocks; block++) pace.onBlock(bytes);
    return pace.tick(1);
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

t.test('signing pace: missed ticks and a config block shorten the interval', async (t) => {
  const pace = new SigningPace({ window: 256, viewTimeoutTicks: 15 });
  const signsAfterBlock = (ticksPassed: number): boolean => {
    pace.onBlock(300);
    return pace.tick(ticksPassed);
  };
  t.same([1, 3, 2, 1].map(signsAfterBlock), [true, false, true, false]);
  pace.endInterval();
  t.ok(signsAfterBlock(1));
});
