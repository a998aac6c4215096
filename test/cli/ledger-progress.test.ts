import { appendFileSync } from 'node:fs';
import t from 'tap';
import { findLedgerProgress, logFileIn } from '../../cli/machine/launch.ts';
import { readyTimeoutMs, watchState } from '../../cli/supervisor/orderer-state.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('supervisor: waits for a start as long as the log shows a migration going on', async (t) => {
  const folder = await makeTempFolder(t);
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  const printed = t.capture(console, 'error').args;
  const isReached = watchState(1, { timeoutMs: 60_000 });
  const pollAfter = (ms: number): boolean => {
    nowMs += ms;
    return isReached({ state: 'unreachable', why: '', ledgerProgress: findLedgerProgress(folder) });
  };
  t.notOk(pollAfter(0), 'there is no log yet');
  for (const done of [1, 2, 3]) {
    appendFileSync(logFileIn(folder), `{"note":"indexing: ${done} of 9 blocks"}\n`);
    t.notOk(pollAfter(50_000));
  }
  t.strictSame(printed().at(-1), ['Orderer 1 opens its ledger, indexing: 3 of 9 blocks']);
  t.throws(() => pollAfter(60_000), /is not ready after 60 s/);
});

t.test('supervisor: the message of a timeout ends with one full stop', async (t) => {
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  const isReached = watchState(1, { timeoutMs: 60_000 });
  nowMs = 61_000;
  t.throws(() => isReached({ state: 'unreachable', why: 'Nothing listens there.' }), {
    message: /60 s: Nothing listens there\.$/,
  });
});

t.test('start: many orderers on few cores get more time', async (t) => {
  t.equal(readyTimeoutMs(7, 2), 60_000);
  t.equal(readyTimeoutMs(31, 16), 60_000);
  t.equal(readyTimeoutMs(31, 2), 240_000);
});
