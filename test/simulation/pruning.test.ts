/** Orderers that prune their ledgers, each by a retention of its own. */
import t from 'tap';
import { decodeBlocksResponse, encodeBlocksResponse } from '../../orderer/catch-up/peer-source.ts';
import type { WireMessage } from './byzantine/interceptor.ts';
import { type AttackSetup, isFrame } from './byzantine/messages.ts';
import { changeKey, reconfigure } from './reconfigure.ts';
import { quietProfile } from './run-profile.ts';
import { Scenario } from './scenario.ts';
import { simulate } from './simulate.ts';

const settings = {
  pruning: 'allowed',
  window: 8,
  checkpointInterval: 4,
  depth: 4,
  blockEnvelopesMax: 10,
  duplicateWindow: 10,
} as const;

async function order(scenario: Scenario, blocks: number): Promise<void> {
  for (let i = 0; i < blocks; i++) {
    scenario.submitToAll(0);
    await scenario.advance(25);
  }
}

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
  ['crash', 3],
] as const) {
  for (const isWiped of [false, true]) {
    const who = isWiped ? 'an orderer with an empty disk' : 'a lagging orderer';
    t.test(
      `pruning: ${who} skips the blocks that the others have pruned in ${faultModel}`,
      async (t) => {
        const retentionBytes = [0, 25_000, 0, 0];
        const scenario = await Scenario.start({
          profile: { faultModel, n, settings, retentionBytes },
        });
        const lagging = scenario.orderers[n - 1]!;
        await order(scenario, 5);
        lagging.kill();
        lagging.mayHaveAmnesia = isWiped;
        if (isWiped) lagging.storage.wipe();
        await order(scenario, 60);
        const [first, second] = scenario.orderers.map(({ servedStore }) => servedStore?.oldest);
        t.ok(first! > second! && second! > 6, `they begin at the blocks ${first} and ${second}`);
        await scenario.recover();
        t.ok(scenario.cluster.eventCounts.get('pruned blocks skipped'));
        t.ok(lagging.servedStore!.oldest >= second!);
      },
    );
  }
}

t.test('pruning: an orderer that has lost its ledger accuses no peer of a new key', async (t) => {
  // Slow writes keep the skip open while the state transfer fetches the blocks after it.
  const scenario = await Scenario.start({
    profile: { settings, retentionBytes: [0, 0, 0, 0], ledgerMs: 100 },
  });
  const { cluster, orderers } = scenario;
  for (const victim of orderers) {
    await order(scenario, 40);
    // The journal has this config, and only the skip brings the one before it.
    changeKey(cluster, victim.id / 4);
    await scenario.advance(1000);
    victim.kill();
    victim.storage.wipe('ledger/');
    await scenario.startAndWait(victim.id);
    await scenario.waitUntil('it has caught up', () => !scenario.channelOf(victim.id).isCatchingUp);
  }
  await scenario.recover();
  t.equal(scenario.channelOf(0).config.sequence, 4);
  t.ok(cluster.eventCounts.get('pruned blocks skipped'));
});

t.test(
  'pruning: an origin that was cut off does not repeat what the others have pruned',
  async (t) => {
    const scenario = await Scenario.start({ profile: { settings, retentionBytes: [0, 0, 0, 0] } });
    scenario.submitToAll(3);
    await scenario.waitUntil(
      'its batch is proposed',
      () => scenario.replicaOf(1).accepted > 0,
      0.05,
    );
    const [pending] = scenario.channelOf(3).pool.sealedBatches;
    for (const peer of [0, 1, 2]) scenario.cluster.disconnect(3, peer, 2000);
    scenario.orderers[3]!.freeze(2000);
    await order(scenario, 60);
    await scenario.waitUntil('its client is answered', () => pending!.progress === 'certified');
    t.strictSame([...pending!.rejections.values()], ['pruned']);
    await scenario.recover();
  },
);

t.test(
  'pruning: a liar that sends single blocks does not keep an orderer from skipping',
  async (t) => {
    const drip = (setup: AttackSetup) => ({
      transformSent(to: number, message: WireMessage) {
        if (!isFrame(message, 'blocksResponse')) return [message];
        const { from, blocks } = decodeBlocksResponse(message.bytes)!;
        const isNext = from === scenario.heightOf(to);
        const bytes = encodeBlocksResponse(from, blocks.slice(0, isNext ? 1 : 0));
        setup.schedule(isNext ? 500 : 0, () => setup.send(to, { ...message, bytes }));
        return [];
      },
    });
    const scenario: Scenario = await Scenario.start({
      profile: { settings, retentionBytes: [0, 0, 0, 2 ** 40], honestMs: 0 },
      attacks: new Map([[3, drip]]),
    });
    scenario.orderers[2]!.kill();
    await order(scenario, 60);
    await scenario.startAndWait(2);
    await scenario.advance(3000);
    t.equal(scenario.heightOf(2), scenario.height);
  },
);

for (const hardened of [false, true]) {
  t.test(
    `pruning: two of three order in hybrid behind pruned blocks (hardened: ${hardened})`,
    async (t) => {
      const scenario = await Scenario.start({
        profile: {
          faultModel: 'hybrid',
          n: 3,
          settings: { ...settings, hardened },
          retentionBytes: [0, 0, 0],
        },
      });
      scenario.orderers[2]!.kill();
      await order(scenario, 50);
      scenario.orderers[1]!.kill();
      await scenario.startAndWait(2);
      await order(scenario, 1);
      await scenario.waitUntilCertified();
      t.ok(scenario.cluster.eventCounts.get('pruned blocks skipped'));
    },
  );
}

/** `reconfigure` lowers this window to 8 if its dice are 0. */
const largeWindow = { ...settings, window: 256, checkpointInterval: 64, batchEnvelopesMax: 5 };

t.test('pruning: a lowered window frees the journal without further blocks', async (t) => {
  const scenario = await Scenario.start({ profile: { settings: largeWindow } });
  await order(scenario, 20);
  const journalBytes = () => scenario.channelOf(1).services.journal.statistics().bytes;
  const before = journalBytes();
  reconfigure(scenario.cluster, 0);
  await scenario.advance(1_000);
  t.equal(scenario.channelOf(1).config.settings.window, 8);
  t.ok(journalBytes() < before / 4, `${journalBytes()} of ${before} bytes`);
  await scenario.recover();
});

t.test('pruning: no vote is lost if the power fails while journals start over', async (t) => {
  let changedRuns = 0;
  for (let afterMs = 20; afterMs < 260; afterMs += 30) {
    const incident = { ordererId: 0, durationMs: 100, dice: 0 };
    const { failures, eventCounts } = await simulate(BigInt(afterMs), {
      profile: {
        ...quietProfile,
        settings: largeWindow,
        byzantine: new Map([[3, 'B1']]),
        incidents: [
          { ...incident, atMs: 400, fault: 'reconfigure' },
          { ...incident, atMs: 400 + afterMs, fault: 'powerCut' },
        ],
      },
    });
    t.strictSame(failures, [], `${afterMs} ms after the config update`);
    if (eventCounts.has('config in force')) changedRuns++;
  }
  t.ok(changedRuns > 4);
});
