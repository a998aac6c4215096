/** Limits for how much one Byzantine orderer may slow down the others. */
import t from 'tap';
import { delayProposals, starveOrigin } from './byzantine/proposals.ts';
import { sendSelectively } from './byzantine/selective-sending.ts';
import type { Attack } from './pbft/messages.ts';
import { Scenario } from './scenario.ts';

async function runUnderLoad(attacks: ReadonlyMap<number, Attack>): Promise<Scenario> {
  const scenario = await Scenario.start({ attacks });
  for (let round = 0; round < 40; round++) {
    for (const ordererId of [0, 1, 2, 3]) scenario.submit(ordererId, 2);
    await scenario.advance(10);
  }
  return scenario;
}

t.test('selective sending: at most halves the throughput (H7)', async (t) => {
  const baseline = await runUnderLoad(new Map());
  const attacked = await runUnderLoad(new Map([[0, sendSelectively]]));
  const [baselineEnvelopes, attackedEnvelopes] = [baseline, attacked].map(
    ({ cluster }) => cluster.checker.envelopes,
  );
  t.ok(
    (attackedEnvelopes as number) > (baselineEnvelopes as number) / 2,
    `${attackedEnvelopes} of ${baselineEnvelopes}`,
  );
  await attacked.recover();
});

t.test(
  'slow primary: batches of an origin that it ignores are certified within 2 s (H8, S10)',
  async (t) => {
    const attack: Attack = (setup) => ({ ...delayProposals(setup), ...starveOrigin(setup) });
    const scenario = await runUnderLoad(new Map([[0, attack]]));
    const startMs = scenario.now;
    await scenario.waitUntilCertified();
    t.ok(scenario.now - startMs < 2000, `${scenario.now - startMs} ms`);
    t.ok(scenario.view <= 2, 'at most f + 1 view changes');
    await scenario.recover();
  },
);
