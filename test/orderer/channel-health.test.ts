import t, { type Test } from 'tap';
import { HealthWatch } from '../../orderer/host/channels/channel-health.ts';

const check = (name: string, pass: boolean) => ({ name, pass, observed: '' });

function watch(t: Test) {
  const clock = { ms: 0 };
  t.capture(performance, 'now', () => clock.ms);
  return { clock, health: new HealthWatch() };
}

t.test('channel health: a standstill lasts from a failed check until the next block', async (t) => {
  const { clock, health } = watch(t);
  health.onChecks([check('quorum', true), check('agreement', false)]);
  clock.ms = 2_000;
  t.match(health, { standstillMs: 2_000, blockedMs: 0 }, 'a transaction may end a view change');
  health.onChecks([check('quorum', false)]);
  clock.ms = 5_000;
  t.match(health, { standstillMs: 5_000, blockedMs: 3_000 });
  health.onBlock();
  clock.ms = 6_000;
  t.match(health, { standstillMs: 1_000, blockedMs: 1_000 });
  health.onChecks([check('quorum', true)]);
  t.match(health, { standstillMs: 0, blockedMs: 0 });
});

t.test(
  'channel health: a thread that is silent, has failed or copies blocks is not ready',
  async (t) => {
    const { clock, health } = watch(t);
    t.match(health.checks, [{ pass: false, observed: 'inactive' }]);
    health.onChecks([check('quorum', true)]);
    clock.ms = 20_000;
    t.match(health, { standstillMs: 20_000, checks: [{ pass: false, observed: 'no response' }] });
    health.onFailure('the disk is full');
    clock.ms = 60_000;
    t.match(health, { standstillMs: 40_000, checks: [{ pass: false, hint: 'the disk is full' }] });
    health.onOnboarding();
    clock.ms = 600_000;
    t.match(health, { standstillMs: 0, checks: [{ pass: false, observed: 'onboarding' }] });
  },
);
