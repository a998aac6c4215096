/** Batches that leave before their origin has signed them, when that origin fails or lies. */
import t from 'tap';
import { withholdBatchSignatures } from './byzantine/batches.ts';
import { Scenario } from './scenario.ts';

t.test('late signatures: an origin that withholds them ends one view at most (B54)', async (t) => {
  const scenario = await Scenario.start({ attacks: new Map([[3, withholdBatchSignatures]]) });
  for (let round = 0; round < 20; round++) {
    for (const ordererId of [3, 2]) scenario.submit(ordererId);
    await scenario.advance(300);
  }
  await scenario.waitUntilCertified();
  t.equal(scenario.view, 1);
});

t.test(
  'late signatures: the batch of an origin that was suspended before it signed is ordered',
  async (t) => {
    const scenario = await Scenario.start();
    await scenario.advance(200);
    scenario.orderers[0]!.freeze(100);
    scenario.submit(3);
    await scenario.advance(3);
    scenario.orderers[3]!.freeze(300);
    await scenario.waitUntilCertified();
    t.ok(scenario.cluster.eventCounts.get('payload fetched'), 'the backups had dropped it');
    await scenario.recover();
  },
);

t.test(
  'late signatures: an origin that reaches only the primary causes no view change',
  async (t) => {
    const scenario = await Scenario.start({
      attacks: new Map([
        [3, () => ({ transformSent: (to, message) => (to === 0 ? [message] : []) })],
      ]),
    });
    await scenario.advance(200);
    scenario.submit(3);
    await scenario.waitUntil('the batch is ordered', () => scenario.height > 1);
    t.equal(scenario.view, 0);
  },
);
