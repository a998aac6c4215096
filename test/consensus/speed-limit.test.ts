import t from 'tap';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { initialSharedState } from '../../orderer/consensus/shared/initial-state.ts';
import {
  beginSpeedLimit,
  isWithinSpeedLimit,
  refillSpeedLimit,
  useSpeedLimit,
} from '../../orderer/consensus/shared/speed-limit.ts';
import { genesis } from './fixtures.ts';

/** The full blocks that pass a replica with the default channel settings in 4.5 s, if up to 1,000 are offered. */
function countBlocks(tickMs: number, viewTimeoutMs: number, self = 0): number {
  const timers = {
    tickMs,
    viewTimeoutTicks: viewTimeoutMs / tickMs,
    paceTicks: 3,
    statusTicks: 10,
  };
  const config = { ...defaultSettings, ...faultModelOf('byzantine', 4), ...timers, self };
  const state = initialSharedState(config, genesis);
  beginSpeedLimit(state);
  state.decided = state.speedLimit.above;
  for (let ms = 0; ms < 4_500; ms += tickMs) {
    while (state.decided < 1_000 && isWithinSpeedLimit(state, state.decided + 1)) {
      state.decided++;
      useSpeedLimit(state, config.blockEnvelopesMax);
    }
    refillSpeedLimit(state, 1);
  }
  return state.decided - state.speedLimit.above;
}

t.test(
  'speed limit: a duplicate window passes in 450 ms, whatever the own settings are',
  async (t) => {
    const windowsOf = (blocks: number) =>
      Math.round((blocks * defaultSettings.blockEnvelopesMax) / defaultSettings.duplicateWindow);
    t.equal(windowsOf(countBlocks(10, 150)), 10);
    t.equal(windowsOf(countBlocks(10, 600_000)), 10);
    t.equal(windowsOf(countBlocks(1, 150)), 10);
    t.equal(windowsOf(countBlocks(10, 150, 1)), 10, 'also at a backup');
  },
);
