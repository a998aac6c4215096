/** What grows with the number of orderers, and orderers that are far apart. */
import t from 'tap';
import { countCosts } from './costs.ts';
import { submitOneByOne } from './lone-transactions.ts';
import { Scenario } from './scenario.ts';

const viewChangeFrame = 9;

t.test('costs: the messages and verifications of an orderer are linear in n', async (t) => {
  const n = 16;
  const { decision, viewChange } = await countCosts(n, 'byzantine');
  t.ok(decision.messages <= 2.2 * n, `${decision.messages} messages for a decision`);
  t.ok(decision.verifications <= 0.7 * n, `${decision.verifications} verifications for it`);
  t.ok(viewChange.verifications <= 3.5 * n, `${viewChange.verifications} for a view change`);
});

t.test('costs: an orderer that missed a view change needs few rounds and frames', async (t) => {
  const n = 22;
  const scenario = await Scenario.start({ profile: { n } });
  // After a stable checkpoint, each view-change has a quorum of signatures.
  await submitOneByOne(scenario, 9, 'certified', [2]);
  await scenario.advance(200);
  const [orderer] = scenario.orderers;
  orderer!.kill();
  await submitOneByOne(scenario, 1, 'certified', [2]);
  orderer!.start();
  await scenario.waitUntil('it has started', () => orderer!.channel !== undefined, 1);
  const startMs = scenario.now;
  const received = t.capture(orderer!.channel!, 'onFrame', orderer!.channel!.onFrame);
  await scenario.waitUntil('it has entered the view', () => scenario.replicaOf(0).view > 0, 10);
  const viewChanges = received().filter(({ args }) => args[1] === viewChangeFrame).length;
  t.ok(scenario.now - startMs <= 500, `${scenario.now - startMs} ms of simulated time`);
  t.ok(viewChanges > 0 && viewChanges <= 4 * n, `${viewChanges} view-changes`);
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
