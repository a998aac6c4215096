/** A faulty member on whole orderers. The checkers of `Scenario` make each call throw if it succeeds. */
import t from 'tap';
import { dayMs } from '../epoch-checker.ts';
import { Scenario } from '../scenario.ts';
import { makeMove, moveNames } from './faulty-member.ts';
import { consortiumProfile } from './simulated-consortium.ts';

/** The faulty member has the first primary. */
async function start(n = 4) {
  const profile = { ...consortiumProfile(), n };
  const scenario = await Scenario.start({ profile, attacks: new Map([[0, () => ({})]]) });
  scenario.submit(1);
  await scenario.advance(100);
  return { scenario, consortium: scenario.cluster.consortium! };
}

for (const n of [4, 5]) {
  t.test(
    `consortium: one of ${n} members neither takes it over nor escapes its removal`,
    async (t) => {
      const { scenario, consortium } = await start(n);
      let choice = 1;
      consortium.start(() => {
        for (const name of moveNames) makeMove(consortium, name, choice);
        choice++;
      });
      await consortium.finish();
      await scenario.recover();
      t.notOk(scenario.cluster.checker.members.includes(0));
    },
  );
}

t.test('consortium: own changes and new epochs share one limit', async (t) => {
  const { scenario, consortium } = await start();
  for (let turn = 0; turn < 5; turn++) {
    scenario.cluster.skipTime(10_000);
    await scenario.advance(3000);
    makeMove(consortium, turn % 2 === 0 ? 'takeAddressOfNewcomer' : 'requestEpoch', 1);
    await scenario.advance(500);
  }
  t.equal(scenario.channelOf(1).config.sequence, 4);
});

t.test('consortium: a member cannot fill the chain with configs', async (t) => {
  const { scenario, consortium } = await start();
  for (let day = 1; day <= 40; day++) {
    scenario.cluster.skipTime(dayMs);
    await scenario.advance(3000);
    makeMove(consortium, day % 2 === 0 ? 'takeAddressOfNewcomer' : 'requestEpoch', 1);
    await scenario.advance(500);
  }
  t.equal(scenario.channelOf(1).config.sequence, 33, 'one a day, and after 32 one a week');
  consortium.start(() => {});
  await consortium.finish();
  t.notOk(scenario.cluster.checker.members.includes(0), 'the others can still remove it');
});

t.test('consortium: terms that expire on their way do not hold up their orderer', async (t) => {
  const { scenario, consortium } = await start();
  makeMove(consortium, 'submitExpiringTerms', 1);
  await scenario.advance(1);
  const hasConfig = () =>
    consortium.channels.some(({ pool }) =>
      pool.uncertifiedBatches.some((batch) => batch.hasConfig),
    );
  t.ok(hasConfig());
  await scenario.recover();
  t.notOk(hasConfig());
  t.equal(scenario.channelOf(1).config.sequence, 1, 'the pause counts for the daily limit');
});

t.test('consortium: a padded request begins no epoch', async (t) => {
  const { scenario, consortium } = await start();
  for (const choice of [0, 1]) makeMove(consortium, 'padEpochRequest', choice);
  await scenario.advance(500);
  t.equal(scenario.channelOf(1).config.sequence, 0);
});
