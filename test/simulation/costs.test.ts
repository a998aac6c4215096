/** What grows with the number of orderers, and orderers that are far apart. */
import t from 'tap';
import { countCosts } from './costs.ts';
import { Scenario } from './scenario.ts';

t.test('costs: the messages and verifications of an orderer are linear in n', async (t) => {
  const n = 16;
  const { decision, viewChange } = await countCosts(n, 'byzantine');
  t.ok(decision.messages <= 2.2 * n, `${decision.messages} messages for a decision`);
  t.ok(decision.verifications <= 0.7 * n, `${decision.verifications} verifications for it`);
  t.ok(viewChange.verifications <= 3.5 * n, `${viewChange.verifications} for a view change`);
});

t.test('wide area: round trips above the view timeout end in a stable view', async (t) => {
  const scenario = await Scenario.start({ profile: { sitesMs: [0, 35, 75, 140] } });
  const orderSome = async (): Promise<void> => {
    for (let round = 0; round < 20; round++) {
      scenario.submit(round % 4);
      await scenario.advance(100);
      await scenario.waitUntilCertified();
    }
  };
  await orderSome();
  const { view, height } = scenario;
  await orderSome();
  t.equal(scenario.height, height + 20);
  t.equal(scenario.view, view);
});
