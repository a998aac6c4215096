/** Batches that a Byzantine orderer withholds or equivocates. */
import t from 'tap';
import type { Reference } from '../../orderer/consensus/types.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { equivocateBatches, resealBatch } from './byzantine/forged-ids.ts';
import type { WireMessage } from './byzantine/interceptor.ts';
import { forgeProposals } from './byzantine/proposals.ts';
import type { Attack } from './pbft/messages.ts';
import { Scenario } from './scenario.ts';

const isPayloadResponse = (message: WireMessage): boolean =>
  message.lane === 'frame' && message.kind === frameKinds.payloadResponse;

/** Follows the protocol, but omits some messages. */
const omitting =
  (shouldOmit: (to: number, message: WireMessage) => boolean): Attack =>
  () => ({ transformSent: (to, message) => (shouldOmit(to, message) ? [] : [message]) });

t.test('payload: two batches with one ID delay no other origin (S1)', async (t) => {
  const scenario = await Scenario.start({ attacks: new Map([[3, equivocateBatches]]) });
  for (let i = 0; i < 10; i++) {
    for (const ordererId of [0, 1, 3]) scenario.submit(ordererId, 4);
    await scenario.advance(20);
  }
  await scenario.waitUntilCertified();
  t.equal(scenario.view, 0);
  t.ok(
    scenario.cluster.eventCounts.get('payload fetched'),
    'orderers with the other batch fetched this one',
  );
  await scenario.recover();
});

t.test(
  'payload: a primary that sends a different batch to each peer is replaced (S2)',
  async (t) => {
    const attack: Attack = (setup) => ({
      transformSent(to, message) {
        if (isPayloadResponse(message)) return [];
        return message.lane === 'payload'
          ? [resealBatch(setup, message, { count: 10 - to })]
          : [message];
      },
    });
    const scenario = await Scenario.start({ attacks: new Map([[0, attack]]) });
    scenario.submit(0, 10);
    scenario.submit(1, 1);
    await scenario.waitUntilCertified();
    t.ok(scenario.view > 0);
    await scenario.recover();
  },
);

t.test(
  'payload: an origin that restarts uses new batch IDs, and is not reported as faulty (S3)',
  async (t) => {
    const scenario = await Scenario.start();
    const [, , origin] = scenario.orderers;
    for (let restart = 0; restart < 4; restart++) {
      scenario.submit(2, 5);
      await scenario.advance(3 * restart);
      origin!.kill();
      await scenario.advance(30);
      origin!.start();
      await scenario.advance(100);
    }
    await scenario.recover();
    t.equal(scenario.view, 0);
  },
);

t.test(
  'payload: a batch that f + 1 orderers hold reaches all others after its origin has crashed (S5)',
  async (t) => {
    const scenario = await Scenario.start({
      attacks: new Map([
        [
          0,
          omitting(
            (to, message) => to === 3 && (message.lane === 'payload' || isPayloadResponse(message)),
          ),
        ],
      ]),
    });
    scenario.submit(0, 5);
    await scenario.waitUntil(
      'the batch is decided at replica 1',
      () => scenario.replicaOf(1).decided > 0,
    );
    scenario.orderers[0]!.kill();
    await scenario.waitUntil(
      'the batch is decided at replica 3',
      () => scenario.replicaOf(3).decided > 0,
    );
    await scenario.recover();
    t.ok(scenario.height > 1);
  },
);

t.test(
  'payload: a batch that only one correct orderer holds is ordered without a view change (S4, M51)',
  async (t) => {
    const attack = omitting(
      (to, message) => (to !== 1 && message.lane === 'payload') || isPayloadResponse(message),
    );
    for (const writers of ['anyone', 'listed'] as const) {
      const scenario = await Scenario.start({
        profile: { writers },
        attacks: new Map([[3, attack]]),
      });
      scenario.submit(3, 5);
      await scenario.waitUntil('the batch is ordered', () => scenario.height > 1);
      t.equal(scenario.view, 0);
      await scenario.recover();
    }
  },
);

t.test(
  'payload: if an orderer verifies no batches, others verify them instead (S14)',
  async (t) => {
    const attack = omitting(
      (_to, message) => message.lane === 'register' && message.bytes[2] === 3,
    );
    const scenario = await Scenario.start({
      profile: { writers: 'listed' },
      attacks: new Map([[1, attack]]),
    });
    for (let i = 0; i < 20; i++) {
      scenario.submit(0, 4);
      await scenario.advance(20);
    }
    await scenario.waitUntilCertified();
    t.equal(scenario.view, 0);
    await scenario.recover();
  },
);

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['byzantine', 7],
  ['hybrid', 3],
  ['hybrid', 5],
] as const) {
  t.test(`payload: slow verifiers cost the primary no view (${faultModel}, ${n})`, async (t) => {
    const scenario = await Scenario.start({
      profile: { n, writers: 'listed', checkMs: 800, faultModel },
    });
    let answers = 0;
    for (let round = 0; round < 10; round++) {
      // New envelopes only: repetitions could leave a batch of one, which waits for no verifier.
      for (const orderer of scenario.orderers)
        void scenario.clients.submitAndWait(orderer, 4).then(() => answers++);
      await scenario.advance(200);
    }
    await scenario.waitUntil('all lists are answered', () => answers === 10 * n);
    t.ok(scenario.height > 5);
    t.equal(scenario.view, 0);
  });
}

t.test('payload: a digest that is proposed under a used number suppresses no batch', async (t) => {
  let used: Reference | undefined;
  const proposeAliases: Attack = (setup) =>
    forgeProposals(setup, (proposal) => {
      used ??= proposal.references[0];
      const references = proposal.references.map(({ digest }) => ({ ...used!, digest }));
      return proposal.sequence === 1 ? proposal : { ...proposal, references };
    });
  const scenario = await Scenario.start({ attacks: new Map([[0, proposeAliases]]) });
  for (const height of [2, 3]) {
    scenario.submit(2);
    await scenario.waitUntil('the batch is ordered', () => scenario.heightOf(2) === height);
  }
  t.ok(scenario.view > 0, 'the primary was replaced');
});
