/** Envelopes that come again after they have left the duplicate window. */
import t from 'tap';
import { parseBlock } from '../../ledger/block.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { type PayloadMessage, resealBatch } from './byzantine/forged-ids.ts';
import type { AttackSetup } from './byzantine/messages.ts';
import { submitDuplicateWindow } from './reconfigure.ts';
import { Scenario } from './scenario.ts';

const settings = { batchEnvelopesMax: 5, blockEnvelopesMax: 10, duplicateWindow: 10 };

function submit(scenario: Scenario, ordererId: number, envelopes: readonly Uint8Array[]) {
  const options = { wait: 'certified', timeoutMs: 0, signal: AbortSignal.abort() } as const;
  return scenario.channelOf(ordererId).admission.submit(encodeList(envelopes), options);
}

async function orderBlocks(scenario: Scenario, count: number): Promise<void> {
  for (let left = count; left > 0; left--) {
    const { height } = scenario;
    void submit(
      scenario,
      1,
      [1, 2, 3].map(() => scenario.clients.createEnvelope()),
    );
    await scenario.waitUntil('a further block is certified', () => scenario.height > height, 1);
    // An orderer rejects submissions while too many of its batches are not in its ledger yet.
    await scenario.advance(5);
  }
}

function countCopies(scenario: Scenario, envelope: Uint8Array): number {
  const blocks = scenario.cluster.checker.blocksByEpoch().flatMap((epoch) => epoch.blocks);
  const envelopes = blocks.flatMap((block) => parseBlock(block)!.data);
  return envelopes.filter((each) => equalBytes(each, envelope)).length;
}

/** The last orderer is faulty, and `replay` sends the first batch of the run again as its own. */
async function startWithReplay(profile: Parameters<typeof Scenario.start>[0] & {}, n: number) {
  let liar: AttackSetup;
  let first: PayloadMessage | undefined;
  let number = 0;
  // In `hybrid`, each epoch sets the attack up again. It numbers its batches from 1.
  const attack = (setup: AttackSetup) => {
    [liar, number] = [setup, 0];
    return {
      shouldDeliver(_from: number, message: PayloadMessage | { lane: string }) {
        if ('split' in message) first ??= { ...message, bytes: message.bytes.slice() };
        return true;
      },
    };
  };
  const scenario = await Scenario.start({ ...profile, attacks: new Map([[n - 1, attack]]) });
  // No queue of verifiers is full, because these tests submit each list only once.
  scenario.cluster.areFaultsOver = true;
  function replay(): void {
    const { settings, sequence } = scenario.channelOf(0).config;
    // With `strictBlocks`, this field has the height up to which the origin has searched the ledger.
    const configSequence = settings.strictBlocks ? scenario.height : sequence;
    const header = { origin: n - 1, number: ++number, configSequence };
    for (let peer = 0; peer < n - 1; peer++) liar.send(peer, resealBatch(liar, first!, header));
  }
  return { scenario, replay };
}

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
] as const) {
  t.test(
    `ordered once: a faulty origin cannot repeat an old envelope (${faultModel})`,
    async (t) => {
      const profile = { faultModel, n, writers: 'listed', settings } as const;
      const { scenario, replay } = await startWithReplay({ profile }, n);
      const payment = scenario.clients.createEnvelope();
      void submit(scenario, 1, [payment]);
      await orderBlocks(scenario, 25);
      const { decided } = scenario.replicaOf(1);
      for (let times = 0; times < 3; times++) replay();
      await scenario.advance(300);
      t.ok(scenario.replicaOf(1).decided > decided, 'its batches are decided');
      t.equal(countCopies(scenario, payment), 1);
      t.equal(scenario.view, 0);

      for (const orderer of scenario.orderers.slice(0, -1)) orderer.kill();
      await scenario.recover();
      t.equal(countCopies(scenario, payment), 1, 'also when the decisions are replayed');
    },
  );
}

t.test(
  'ordered once: with pruning allowed, a faulty origin cannot repeat what all orderers keep',
  async (t) => {
    const profile = { settings: { ...settings, pruning: 'allowed' } } as const;
    const { scenario, replay } = await startWithReplay({ profile }, 4);
    const payment = scenario.clients.createEnvelope();
    void submit(scenario, 1, [payment]);
    await orderBlocks(scenario, 12);
    replay();
    await scenario.advance(300);
    t.equal(countCopies(scenario, payment), 1);
  },
);

t.test(
  'ordered once: an enlarged window with two copies is the same in an orderer that has restarted',
  async (t) => {
    const profile = {
      faultModel: 'hybrid',
      n: 3,
      settings: { ...settings, strictBlocks: false },
    } as const;
    const { scenario, replay } = await startWithReplay({ profile }, 3);
    const payment = scenario.clients.createEnvelope();
    void submit(scenario, 1, [payment]);
    await orderBlocks(scenario, 5);
    replay();
    await scenario.advance(300);
    t.equal(countCopies(scenario, payment), 2, 'the first copy had left the window');

    submitDuplicateWindow(scenario.cluster, 30);
    await scenario.advance(300);
    t.equal(scenario.channelOf(1).config.settings.duplicateWindow, 30);
    // The first copy leaves the enlarged window, and the second one stays in it.
    await orderBlocks(scenario, 6);
    scenario.orderers[1]!.kill();
    await scenario.startAndWait(1);
    await scenario.advance(1000);
    const { decided } = scenario.replicaOf(1);
    replay();
    await scenario.advance(300);
    t.ok(scenario.replicaOf(1).decided > decided, 'the batch with the third copy is decided');
    await scenario.recover();
    t.equal(countCopies(scenario, payment), 2);
  },
);

for (const [faultModel, n, pruning] of [
  ['byzantine', 4, 'forbidden'],
  ['byzantine', 4, 'allowed'],
  ['hybrid', 3, 'allowed'],
  ['crash', 3, 'forbidden'],
  ['crash', 3, 'allowed'],
] as const) {
  const title = `ordered once: an origin that was cut off repeats nothing, and loses nothing (${faultModel}, pruning ${pruning})`;
  t.test(title, async (t) => {
    const profile = { faultModel, n, settings: { ...settings, pruning } };
    const scenario = await Scenario.start({ profile });
    const cutOff = n - 1;
    for (let peer = 0; peer < cutOff; peer++) scenario.cluster.disconnect(cutOff, peer, 3000);
    const [repeated, other] = [
      scenario.clients.createEnvelope(),
      scenario.clients.createEnvelope(),
    ];
    const result = (await submit(scenario, cutOff, [repeated, other]))!;
    void submit(scenario, 1, [repeated]);
    await orderBlocks(scenario, 30);
    t.equal(countCopies(scenario, other), 0);

    const [pending] = result.pendingBatches();
    await scenario.waitUntil('its client is answered', () => pending!.progress === 'certified');
    await scenario.advance(300);
    t.strictSame([countCopies(scenario, repeated), countCopies(scenario, other)], [1, 1]);
  });
}
