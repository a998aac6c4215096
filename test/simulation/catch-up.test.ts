/** Orderers that were disconnected or suspended while the others continued. */
import t from 'tap';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { floodWithFutureMessages } from './byzantine/floods.ts';
import { withholdPayload } from './byzantine/selective-sending.ts';
import { forwardAll, type InjectedBug } from './injected-bugs.ts';
import type { Attack } from './pbft/messages.ts';
import { reconfigure } from './reconfigure.ts';
import { Scenario } from './scenario.ts';

/** Disconnects one orderer from all others. */
function isolate(scenario: Scenario, ordererId: number, durationMs: number): void {
  for (const { id } of scenario.orderers)
    if (id !== ordererId) scenario.cluster.disconnect(ordererId, id, durationMs);
}

/** Submits envelopes to the other orderers until this many more sequences are decided. */
async function orderBatches(scenario: Scenario, sequences: number): Promise<void> {
  const startSequence = scenario.replicaOf(2).decided;
  const deadline = scenario.now + 20_000;
  while (scenario.replicaOf(2).decided < startSequence + sequences) {
    if (scenario.now > deadline) throw new Error('timeout while waiting: batches are decided');
    for (const ordererId of [0, 1, 2]) scenario.submit(ordererId, 2);
    await scenario.advance(10);
  }
}

t.test(
  'catch-up: a batch that others ordered meanwhile is reported to its client, and ordered once (R11, R5)',
  async (t) => {
    const scenario = await Scenario.start();
    scenario.submit(3, 5);
    // The batch has reached the peers, and their votes are not back yet.
    await scenario.advance(2);
    isolate(scenario, 3, 1000);
    await orderBatches(scenario, 30);
    await scenario.recover();
    t.ok(scenario.cluster.eventCounts.get('state transfer'));
  },
);

t.test(
  'catch-up: an orderer that has caught up needs no second state transfer (R37, R7)',
  async (t) => {
    const scenario = await Scenario.start();
    isolate(scenario, 3, 500);
    await orderBatches(scenario, 30);
    await scenario.waitUntil(
      'orderer 3 has caught up',
      () => scenario.heightOf(3) === scenario.height,
    );
    const transfers = scenario.cluster.eventCounts.get('state transfer');
    await orderBatches(scenario, 30);
    t.equal(scenario.cluster.eventCounts.get('state transfer'), transfers);
    await scenario.recover();
  },
);

t.test('view change: all orderers enter the next view when two links are broken', async (t) => {
  const scenario = await Scenario.start({ profile: { travelMs: 5, syncMs: 20 } });
  for (const id of [0, 1]) scenario.cluster.disconnect(id, id + 2, 600_000);
  scenario.orderers[0]!.kill();
  scenario.orderers[0]!.start();
  for (let round = 0; round < 10; round++) {
    for (const ordererId of [0, 1, 2, 3]) scenario.submit(ordererId);
    await scenario.waitUntilCertified();
  }
  t.ok(scenario.view > 0);
  await scenario.recover();
});

t.test(
  'view change: a primary that was suspended for long joins the next view (H11, R48, T1)',
  async (t) => {
    const hourMs = 3_600_000;
    const scenario = await Scenario.start({ profile: { clocks: [0, hourMs, -hourMs, 0] } });
    scenario.submit(1);
    await scenario.waitUntilCertified();
    scenario.orderers[0]!.freeze(20_000);
    await orderBatches(scenario, 10);
    await scenario.advance(20_000);
    t.ok(scenario.view > 0);
    await scenario.advance(1000);
    t.equal(scenario.replicaOf(0).view, scenario.view);
    await scenario.recover();
  },
);

t.test(
  'catch-up: succeeds under a flood of messages for future views and sequences (H13, R60)',
  async (t) => {
    const scenario = await Scenario.start({ attacks: new Map([[1, floodWithFutureMessages]]) });
    isolate(scenario, 3, 300);
    await orderBatches(scenario, 30);
    await scenario.waitUntil(
      'orderer 3 has caught up',
      () => scenario.heightOf(3) === scenario.height,
    );
    t.ok(scenario.now < 5000);
    await scenario.recover();
  },
);

t.test(
  'payload: a Byzantine origin withholds batches while their holders crash (H14, R54, R57)',
  async (t) => {
    const attack: Attack = withholdPayload;
    const scenario = await Scenario.start({ attacks: new Map([[0, attack]]) });
    for (let round = 0; round < 6; round++) {
      const restarted = scenario.orderers[1 + (round % 3)]!;
      for (const ordererId of [0, 1, 2, 3]) scenario.submit(ordererId, 5);
      await scenario.advance(10 * round);
      restarted.kill();
      await scenario.advance(100);
      restarted.start();
      await scenario.advance(100);
    }
    await scenario.recover();
    t.ok(scenario.height > 1);
  },
);

t.test(
  'catch-up: after repair of a corrupt config block, no peer is banned for later blocks',
  async (t) => {
    const scenario = await Scenario.start();
    const [, restarted, , amnesiac] = scenario.orderers;
    await orderBatches(scenario, 3);
    // The orderer that lost its votes asks for a new epoch.
    amnesiac!.kill();
    amnesiac!.mayHaveAmnesia = true;
    amnesiac!.storage.disk.corrupt('journal/segment');
    amnesiac!.start();
    await scenario.waitUntil(
      'another config is in force',
      () => scenario.channelOf(1).config.block > 0,
    );
    const { block } = scenario.channelOf(1).config;
    await orderBatches(scenario, 3);
    restarted!.kill();
    restarted!.storage.blockTable.corrupt(block, 0.5);
    await orderBatches(scenario, 30);
    restarted!.start();
    await scenario.recover();
    t.ok(scenario.cluster.eventCounts.get('block repaired'));
    t.notOk(scenario.cluster.eventCounts.get('ban'));
  },
);

t.test(
  'catch-up: an orderer with the blocks of a new config, but without its state, continues (U4)',
  async (t) => {
    let lostStates = 0;
    const injectedBug: InjectedBug = {
      wrapReceiver: (channel, config) => ({
        ...forwardAll(channel),
        // By the time of a second request, peers that have the state have entered the next epoch.
        onFrame: (peer, kind, bytes) => {
          if (kind === frameKinds.stateResponse && config.sequence === 0) lostStates++;
          else channel.onFrame(peer, kind, bytes);
        },
      }),
    };
    const scenario = await Scenario.start({ injectedBug });
    isolate(scenario, 3, 1000);
    await orderBatches(scenario, 40);
    await scenario.waitUntil('a state is lost', () => lostStates > 0);
    reconfigure(scenario.cluster, 0);
    await scenario.waitUntil(
      'orderer 3 is in the next epoch',
      () => scenario.channelOf(3).config.sequence === 1,
    );
    await scenario.recover();
    t.equal(scenario.heightOf(3), scenario.height);
  },
);
