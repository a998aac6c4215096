/** How often one consenter may end the epoch. */
import t from 'tap';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import { findRestartObstacle, firstViewOf } from '../../orderer/epoch/restart-pace.ts';

const dayMs = 24 * 60 * 60 * 1000;

/** The config after `current` in which this consenter has restarted. */
function restarted(current: ChannelConfig, id: number, timeMs: number): ChannelConfig {
  const lastRestart = { nonce: Buffer.from(`${timeMs}`), timeMs };
  const consenters = current.consenters.map((each) =>
    each.id === id ? { ...each, lastRestart } : each,
  );
  return { ...current, consenters };
}

/** Consenter 1 asks for a restart again and again. */
function restartForMs(durationMs: number, { stepMs = 10_000, isConsortium = false } = {}) {
  const first = { consenters: [{ id: 1 }, { id: 2 }], ...(isConsortium && { consortium: {} }) };
  const configs = [first as unknown as ChannelConfig];
  const seconds: number[] = [];
  for (let timeMs = 0; timeMs < durationMs; timeMs += stepMs) {
    const next = restarted(configs.at(-1)!, 1, timeMs);
    if (findRestartObstacle(configs, next, timeMs) !== undefined) continue;
    configs.push(next);
    seconds.push(timeMs / 1000);
  }
  return { configs, seconds };
}

t.test('restart pace: after four restarts, the interval of a consenter doubles', async (t) => {
  const { configs, seconds } = restartForMs(400_000);
  t.strictSame(seconds, [0, 10, 20, 30, 50, 90, 170, 330]);
  const obstacleOf = (id: number, timeMs: number) =>
    findRestartObstacle(configs, restarted(configs.at(-1)!, id, timeMs), timeMs);
  t.match(obstacleOf(1, 400_000), /^consenter 1 .* 8 times .* day.* 250 s$/);
  t.equal(obstacleOf(2, 400_000), undefined, 'another consenter does not wait');
  t.equal(
    findRestartObstacle(configs, configs.at(-1)!, 400_000),
    undefined,
    'nor do the administrators',
  );
  t.equal(obstacleOf(1, 400_000 + dayMs), undefined);
});

t.test(
  'restart pace: a consenter that never stops gets at most 16 restarts in any day',
  async (t) => {
    const { seconds } = restartForMs(4 * dayMs);
    const countFrom = (from: number) =>
      seconds.filter((at) => at >= from && at < from + dayMs / 1000).length;
    t.equal(Math.max(...seconds.map(countFrom)), 16);
  },
);

t.test('restart pace: a member of a consortium adds at most 84 configs a year', async (t) => {
  const stepMs = dayMs / 4;
  const { seconds } = restartForMs(2 * 365 * dayMs, { stepMs, isConsortium: true });
  const days = seconds.map((at) => (at * 1000) / dayMs);
  t.strictSame(days.slice(30, 34), [7.5, 7.75, 14.75, 21.75]);
  t.equal(days.filter((day) => day < 365).length, 83);
  t.equal(days.filter((day) => day >= 365).length, 52);
  t.equal(restartForMs(30 * dayMs, { stepMs }).seconds.length, 120, 'an owner has no such limit');
});

t.test(
  'restart pace: the first primary rotates after a restart, where a primary may lie',
  async (t) => {
    const restartMs = 1000;
    const viewOf = (name: FaultModelName, hardened: boolean, timeMs = restartMs) => {
      const consenters = [1, 2, 3, 4].map((id) => ({ id }));
      const config = {
        consenters,
        faultModel: faultModelOf(name, 4),
        settings: { hardened },
        sequence: 7,
      };
      return firstViewOf({
        config: restarted(config as unknown as ChannelConfig, 1, restartMs),
        timeMs,
      });
    };
    t.strictSame([viewOf('byzantine', false), viewOf('hybrid', true)], [7 % 4, 7 % 4]);
    t.strictSame([viewOf('hybrid', false), viewOf('crash', true)], [0, 0]);
    t.equal(viewOf('byzantine', true, restartMs + 1), 0, 'a later config of the administrators');
  },
);
