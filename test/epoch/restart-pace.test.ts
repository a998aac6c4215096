/** How often one consenter may end the epoch. */
import t from 'tap';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { findRestartObstacle } from '../../orderer/epoch/restart-pace.ts';

const dayMs = 24 * 60 * 60 * 1000;

/** The config after `current` in which this consenter has restarted. */
function restarted(current: ChannelConfig, id: number, timeMs: number): ChannelConfig {
  const lastRestart = { nonce: Buffer.from(`${timeMs}`), timeMs };
  const consenters = current.consenters.map((each) =>
    each.id === id ? { ...each, lastRestart } : each,
  );
  return { ...current, consenters };
}

/** Consenter 1 asks for a restart every ten seconds. */
function restartForMs(durationMs: number) {
  const configs = [{ consenters: [{ id: 1 }, { id: 2 }] } as unknown as ChannelConfig];
  const seconds: number[] = [];
  for (let timeMs = 0; timeMs < durationMs; timeMs += 10_000) {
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
  t.equal(
    obstacleOf(1, 400_000),
    'consenter 1 was restarted 8 times within a day, and may restart again in 250 s',
  );
  t.equal(obstacleOf(2, 400_000), undefined, 'another consenter does not wait');
  t.equal(
    findRestartObstacle(configs, configs.at(-1)!, 400_000),
    undefined,
    'nor do the administrators',
  );
  t.equal(obstacleOf(1, 400_000 + dayMs), undefined);
});

t.test(
  'restart pace: a consenter that never stops gets fewer than twenty restarts a day',
  async (t) => {
    t.ok(restartForMs(4 * dayMs).seconds.length < 4 * 20);
  },
);
