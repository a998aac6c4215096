/** When sessions end while the orderers are slow, on a simulated clock. */
import t, { type Test } from 'tap';
import { SessionKeeper, sweepIntervalMs } from '../../coordination/gateway/session-keeper.ts';
import { addSession } from '../../coordination/state/sessions.ts';
import { createState } from '../../coordination/state/state.ts';

type Scenario = { readonly delayMs: number; readonly everyMs: number; readonly heardAtMs?: number };

/** When gateway 1 ends a session of `gateway` that has a timeout of 8 s; undefined if it lasts. */
function findExpiryMs(t: Test, gateway: number, scenario: Scenario): number | undefined {
  let [nowMs, isExpired] = [0, false];
  const clock = t.capture(performance, 'now', () => nowMs);
  const state = createState();
  Object.assign(addSession(state, 1, ''), { gateway, timeoutMs: 8_000 });
  const record = { creator: '', lastBundle: 1, lastBlock: 1, partial: '' };
  state.gateways.set(gateway, record);
  const submit = (): void => {
    isExpired = true;
  };
  const sequencer = { gateway: 1, waitingMs: 0, confirmedAtMs: 0, heartbeat() {}, submit };
  const keeper = new SessionKeeper(state, sequencer as never, new Map());
  while (!isExpired && nowMs < 40_000) {
    nowMs += sweepIntervalMs;
    if (nowMs === scenario.heardAtMs) {
      if (gateway === 1) keeper.markAlive(1, nowMs);
      else record.lastBundle++;
    }
    if (nowMs % scenario.everyMs === 0) keeper.onDelay(scenario.delayMs);
    keeper.sweep();
  }
  clock.restore();
  return isExpired ? nowMs : undefined;
}

for (const [owner, gateway] of Object.entries({ own: 1, other: 2 }))
  t.test(`session keeper: short delays restart a timeout once (${owner} gateway)`, (t) => {
    const expiryMs = (scenario: Scenario) => findExpiryMs(t, gateway, scenario);
    const short = { delayMs: 1_200, everyMs: 7_000 };
    t.equal(expiryMs(short), 7_000 + 8_000 + 200);
    t.equal(expiryMs({ ...short, heardAtMs: 15_000 }), 21_000 + 8_000 + 200, 'in each silence');
    t.equal(expiryMs({ delayMs: 1_500, everyMs: 1_500 }), 13_000, 'also if all bundles are slow');
    t.equal(expiryMs({ ...short, delayMs: 2_000 }), undefined, 'a long pause always restarts it');
    t.end();
  });
