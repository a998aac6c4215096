/** Whole orderers in the fault models `hybrid` and `crash`, and changes between all three models. */
import t from 'tap';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import { type Attack, isFrame } from './byzantine/messages.ts';
import { verifyReceipts } from './receipts.ts';
import { reconfigure, submitChange, submitFaultModel } from './reconfigure.ts';
import { Scenario } from './scenario.ts';
import { stayInOldEpoch } from './two-phase/splits.ts';

const twoPhaseModels = ['hybrid', 'crash'] as const;

const start = (faultModel: FaultModelName, n = 3): Promise<Scenario> =>
  Scenario.start({ profile: { faultModel, n } });

const countOf = ({ cluster }: Scenario, event: string): number =>
  cluster.eventCounts.get(event) ?? 0;

async function order(scenario: Scenario, ordererId: number): Promise<void> {
  scenario.submit(ordererId);
  await scenario.advance(1);
  await scenario.waitUntilCertified();
}

t.test(
  'fault models: each changes to each other under load, and old receipts stay valid',
  async (t) => {
    const scenario = await start('byzantine', 5);
    const changes = ['hybrid', 'crash', 'byzantine', 'crash', 'hybrid', 'byzantine'] as const;
    for (const faultModel of changes) {
      submitFaultModel(scenario.cluster, faultModel);
      for (let i = 0; i < 20; i++) {
        scenario.submit(i % 5, 2);
        await scenario.advance(2);
      }
      await scenario.waitUntil(`${faultModel} is in force`, () =>
        scenario.orderers.every(({ channel }) => channel?.config.faultModel.name === faultModel),
      );
      await order(scenario, 0);
    }
    await scenario.recover();
    verifyReceipts(scenario.cluster);
    t.strictSame(scenario.cluster.failures, []);
    t.ok(countOf(scenario, 'receipt verified') > changes.length);
  },
);

for (const faultModel of twoPhaseModels) {
  t.test(
    `${faultModel}: five orderers order without the first two primaries, and not without three`,
    async (t) => {
      const scenario = await start(faultModel, 5);
      for (const id of [0, 1]) scenario.orderers[id]!.kill(false);
      await order(scenario, 4);
      scenario.orderers[2]!.kill(false);
      const { height } = scenario;
      await scenario.advance(200);
      scenario.submit(4);
      await scenario.advance(1000);
      t.equal(scenario.clients.uncertifiedEnvelopes, 1);
      await scenario.recover();
      t.ok(scenario.height > height);
    },
  );
}

t.test(
  'hybrid: the chain of the last vote stays in the journal until the counter has moved on',
  async (t) => {
    const scenario = await start('hybrid');
    const { cluster, orderers } = scenario;
    await order(scenario, 0);
    // Orderer 0 alone votes for its proposal, and the next view orders another one in its place.
    for (const peer of [1, 2]) cluster.epochNetworks.disconnect(0, peer);
    scenario.submit(0);
    await scenario.advance(50);
    scenario.submit(1);
    await scenario.waitUntil('the next view has begun', () => scenario.replicaOf(2).view > 0, 1);
    orderers[2]!.kill();
    // It journals the other chain, and loses power before its counter has voted for that.
    orderers[0]!.counter.freeze(500);
    cluster.epochNetworks.connect(0, 1);
    await scenario.advance(400);
    orderers[0]!.kill(false);
    await scenario.recover();
    t.equal(countOf(scenario, 'counter renewed'), 0);
  },
);

t.test(
  'hybrid: an idle orderer finds the next epoch, while a Byzantine one stays with it in the old one (B51)',
  async (t) => {
    const scenario = await Scenario.start({
      profile: { faultModel: 'hybrid', n: 3, byzantine: new Map([[1, 'B51']]) },
      attacks: new Map([[1, (setup) => stayInOldEpoch(setup, 2)]]),
    });
    const { cluster } = scenario;
    cluster.stallLink(0, 2, 60_000);
    reconfigure(cluster, 0);
    await scenario.waitUntil(
      'orderer 0 is in the next epoch',
      () => scenario.channelOf(0).config.block > 0,
    );
    t.equal(scenario.channelOf(2).config.block, 0);
    await scenario.recoverWithoutClients();
    await scenario.recover();
    t.strictSame(
      [0, 1, 2].map((id) => scenario.channelOf(id).config.block),
      [1, 0, 1],
    );
  },
);

for (const faultModel of twoPhaseModels) {
  t.test(
    `${faultModel}: an orderer whose disk returns to an earlier state votes again only in a new epoch`,
    async (t) => {
      const scenario = await start(faultModel);
      const [primary, restored] = [scenario.orderers[0]!, scenario.orderers[1]!];
      await order(scenario, 0);
      const restore = restored.storage.snapshot();
      // Only the primary and the restored orderer know of these votes, and neither has signed a block.
      scenario.cluster.epochNetworks.disconnect(0, 2);
      scenario.cluster.epochNetworks.disconnect(1, 2);
      scenario.submit(0);
      await scenario.waitUntil(
        'the primary has decided',
        () => primary.channel!.consensus.decided === 2,
        0.1,
      );
      scenario.cluster.faultyIds.add(1);
      restored.kill();
      restore('image');
      restored.start();
      await scenario.waitUntil(
        'it is recovering',
        () => restored.channel?.consensus.recovering === true,
      );
      // From here on it is held to all invariants again.
      scenario.cluster.faultyIds.delete(1);
      scenario.cluster.checker.onAmnesia(1);
      restored.mayHaveAmnesia = true;
      await scenario.recover();
      await scenario.waitUntil('it has recovered', () => !restored.mayHaveAmnesia);
      t.ok(scenario.channelOf(1).config.block > 0);
    },
  );
}

for (const faultModel of [...twoPhaseModels, 'byzantine'] as const) {
  t.test(
    `${faultModel}: a restarted orderer journals each decision whose block it may sign`,
    async (t) => {
      const n = faultModel === 'byzantine' ? 4 : 3;
      const scenario = await Scenario.start({ profile: { faultModel, n } });
      const [, silent, restarted] = scenario.orderers;
      restarted!.kill();
      await order(scenario, 0);
      // The check for an old copy waits for this orderer.
      silent!.kill();
      restarted!.start();
      await scenario.waitUntil(
        'it has decided',
        () => (restarted!.channel?.consensus.decided ?? 0) > 0,
        1,
      );
      const { decided, lastJournalled } = scenario.replicaOf(2);
      t.ok(lastJournalled >= decided, 'so the next start finds no forgotten block');
    },
  );
}

for (const faultModel of twoPhaseModels) {
  t.test(
    `${faultModel}: a primary whose clock is ahead orders with one backup, and not at its own time`,
    async (t) => {
      const scenario = await Scenario.start({
        profile: { faultModel, n: 3, clocks: [0, 700_000, 0] },
      });
      // After their restart, the two have never heard the clock of orderer 0.
      for (const orderer of scenario.orderers) orderer.kill();
      for (const orderer of scenario.orderers.slice(1)) orderer.start();
      await scenario.waitUntil('the two vote', () =>
        [1, 2].every(
          (id) => scenario.orderers[id]!.channel?.consensus.isAwaitingPeerHistory === false,
        ),
      );
      await order(scenario, 2);
      const { agreedTime, clock, view } = scenario.channelOf(2).protocolState as SharedState;
      t.equal(view, 1);
      t.ok(agreedTime <= clock);
    },
  );
}

t.test('crash: a backup whose clock is behind votes when the quorum needs it', async (t) => {
  const scenario = await Scenario.start({
    profile: { faultModel: 'crash', n: 3, clocks: [0, 0, -700_000] },
  });
  await order(scenario, 0);
  scenario.orderers[1]!.kill();
  await order(scenario, 0);
  t.equal(scenario.height, 3);
});

t.test(
  'byzantine: orderers that lack the end of an epoch get it from one that has left (B51)',
  async (t) => {
    // The liar signs the config block for orderer 1 alone, stays connected, and tells orderer 3 nothing.
    const stayBehind: Attack = () => ({
      transformSent: (to, message) =>
        to === 3 || (to === 2 && isFrame(message, 'blockSignature')) ? [] : [message],
      shouldDeliver: (_from, message) => !isFrame(message, 'blockSignature'),
    });
    const scenario = await Scenario.start({ attacks: new Map([[0, stayBehind]]) });
    const { cluster, orderers } = scenario;
    for (const peer of [1, 2]) cluster.epochNetworks.disconnect(3, peer);
    submitChange(cluster, () => ({ settings: { depth: 3 } }), 0, [orderers[1]!]);
    await scenario.advance(50);
    orderers[0]!.epochs!.tick = () => {};
    const configBlocks = () => [1, 2, 3].map((id) => scenario.channelOf(id).config.block);
    await scenario.waitUntil('orderer 1 is in the next epoch', () => configBlocks()[0] === 1, 1);
    t.strictSame(configBlocks(), [1, 0, 0]);
    for (const peer of [1, 2]) cluster.epochNetworks.connect(3, peer);
    await scenario.advance(500);
    t.strictSame(configBlocks(), [1, 1, 1]);
  },
);
