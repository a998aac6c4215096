/** Orderers that remember far more transactions than their blocks have, and one source for those that lag. */
import t from 'tap';
import { encodeList } from '../../ledger/envelope.ts';
import { frameKinds, logFrameKind } from '../../orderer/encoding/frame-kinds.ts';
import { needsSummary, summaryFileName } from '../../orderer/pruning/summary-file.ts';
import { treeFolderName } from '../../proofs/log/tree-files.ts';
import type { WireMessage } from './byzantine/interceptor.ts';
import { LogChecker } from './log-checker.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import { submitFaultModel, switchFastPath, switchHardened } from './reconfigure.ts';
import { Scenario } from './scenario.ts';

const settings = {
  pruning: 'allowed',
  proofs: true,
  window: 8,
  checkpointInterval: 4,
  depth: 4,
  blockEnvelopesMax: 10,
} as const;
const hybrid = { faultModel: 'hybrid', n: 3, settings, retentionBytes: [0, 0, 0] } as const;

async function order(scenario: Scenario, blocks: number): Promise<void> {
  for (let i = 0; i < blocks; i++) {
    scenario.submitToAll(0);
    await scenario.advance(40);
  }
  await scenario.waitUntilCertified();
  await scenario.advance(500);
}

async function submit(scenario: Scenario, id: number, envelope: Uint8Array) {
  const options = { wait: 'admitted', timeoutMs: 0 } as const;
  const result = scenario.channelOf(id).admission.submit(encodeList([envelope]), options);
  await scenario.advance(50);
  return (await result)!.item(0);
}

/** Block 1 has the payment. */
async function start(options: Parameters<typeof Scenario.start>[0]) {
  const scenario = await Scenario.start(options);
  const payment = scenario.clients.createEnvelope();
  await submit(scenario, 0, payment);
  const oldestOf = (id: number) => scenario.orderers[id]!.servedStore!.oldest;
  return { scenario, oldestOf, repeatAt: (id: number) => submit(scenario, id, payment) };
}

function lose({ orderers }: Scenario, id: number): void {
  orderers[id]!.isLost = true;
  orderers[id]!.endForGood('dead');
}

/** Throws unless each correct consenter proves the newest transaction. */
async function requireProofs(scenario: Scenario): Promise<void> {
  await new LogChecker(scenario.cluster).finish();
  await scenario.advance(0);
}

const remembered = { code: 'pruned', place: { block: 1 } };

for (const change of [undefined, switchFastPath, switchHardened]) {
  t.test(
    `summaries: one source suffices in an idle hybrid channel (then ${change?.name ?? 'no config'})`,
    async (t) => {
      const { scenario, oldestOf, repeatAt } = await start({ profile: hybrid });
      scenario.orderers[2]!.kill();
      await order(scenario, 40);
      t.ok(oldestOf(0) >= 16, 'no block is kept for its IDs');
      if (change !== undefined) t.ok(change(scenario.cluster));
      await scenario.advance(1000);
      t.equal(scenario.channelOf(0).config.block > 0, change !== undefined);
      lose(scenario, 1);
      await scenario.startAndWait(2);
      await scenario.waitUntil('it has all blocks', () => scenario.heightOf(2) === scenario.height);
      await requireProofs(scenario);
      await order(scenario, 2);
      t.match(await repeatAt(2), remembered);
    },
  );
}

t.test('summaries: a chain that was pruned before hardened gets one at once', async (t) => {
  const { scenario, oldestOf } = await start({
    profile: { ...hybrid, settings: { ...settings, hardened: false, duplicateWindow: 10 } },
  });
  await order(scenario, 45);
  t.ok(oldestOf(2) > 0);
  switchHardened(scenario.cluster);
  await scenario.advance(1500);
  lose(scenario, 1);
  const { storage } = scenario.orderers[2]!;
  scenario.orderers[2]!.kill();
  for (const name of [summaryFileName, `${treeFolderName}/head`]) t.ok(storage.disk.corrupt(name));
  await scenario.startAndWait(2);
  await order(scenario, 2);
  await requireProofs(scenario);
});

t.test(
  'summaries: a liar that signs none delays pruning, and stops neither order nor proofs',
  async (t) => {
    const withheld: readonly number[] = [frameKinds.summary, logFrameKind];
    const refuse = () => ({
      transformSent: (_to: number, sent: WireMessage) =>
        sent.lane === 'frame' && withheld.includes(sent.kind) ? [] : [sent],
    });
    const { scenario, oldestOf } = await start({
      profile: { ...hybrid, honestMs: 0 },
      attacks: new Map([[1, refuse]]),
    });
    scenario.orderers[2]!.kill();
    await order(scenario, 40);
    t.equal(oldestOf(0), 0);
    await scenario.startAndWait(2);
    await scenario.waitUntil('the correct ones prune', () => oldestOf(0) > 0 && oldestOf(2) > 0);
    await requireProofs(scenario);
  },
);

t.test('summaries: an orderer with a damaged one fetches it, and remembers the same', async (t) => {
  const { scenario, repeatAt } = await start({ profile: hybrid });
  await order(scenario, 40);
  lose(scenario, 1);
  scenario.orderers[2]!.kill();
  t.ok(scenario.orderers[2]!.storage.disk.corrupt(summaryFileName));
  await scenario.startAndWait(2);
  await order(scenario, 2);
  t.match(await repeatAt(2), remembered);
});

t.test('summaries: three restored orderers and an intact, pruned one restart', async (t) => {
  const { scenario, repeatAt } = await start({
    profile: { settings, retentionBytes: [0, 0, 0, 0] },
  });
  const { cluster, orderers } = scenario;
  await order(scenario, 2);
  const restores = orderers.map(({ storage }) => storage.snapshot());
  await order(scenario, 40);
  for (const id of [1, 2, 3]) {
    orderers[id]!.kill();
    orderers[id]!.mayHaveAmnesia = true;
    restores[id]!('files');
  }
  cluster.endFaults();
  await scenario.advance(5000);
  t.match(await new SimulatedAdministrator(cluster).restart(), { next: 'restart' });
  await scenario.recover();
  await requireProofs(scenario);
  t.match(await repeatAt(3), remembered);
});

for (const pruning of ['allowed', 'forbidden'] as const) {
  t.test(
    `summaries: an old config without liars excuses no proof (pruning ${pruning})`,
    async (t) => {
      const retentionBytes = Array(4).fill(2 ** 40);
      const { scenario, oldestOf } = await start({
        profile: { faultModel: 'crash', n: 4, settings: { ...settings, pruning }, retentionBytes },
      });
      const { cluster, orderers } = scenario;
      orderers[2]!.kill();
      await order(scenario, 3);
      submitFaultModel(cluster, 'byzantine');
      await order(scenario, 10);
      const store = orderers[3]!.servedStore!;
      const block = async (number: number) =>
        number < 3 ? { kind: 'pruned' } : store.block(number);
      const value = { height: store.height, oldest: store.height - 1, block };
      Object.defineProperty(orderers[3], 'servedStore', { value });
      for (const id of [0, 1]) orderers[id]!.kill();
      await scenario.startAndWait(2);
      await scenario.advance(6000);
      t.equal(oldestOf(2), 0);
    },
  );
}

t.test(
  'summaries: without hardened, one is needed until whole blocks have replaced it',
  async (t) => {
    const { scenario, oldestOf } = await start({
      profile: { ...hybrid, settings: { ...settings, duplicateWindow: 30 } },
    });
    const isNeeded = async () =>
      (await Promise.all([needsSummary(scenario.channelOf(0).services), scenario.advance(100)]))[0];
    await order(scenario, 40);
    switchHardened(scenario.cluster);
    await order(scenario, 1);
    t.equal(await isNeeded(), true);
    await order(scenario, 40);
    t.equal(scenario.orderers[0]!.epochs!.summaries.current, undefined);
    t.ok(oldestOf(0) < scenario.channelOf(0).config.block);
    t.equal(await isNeeded(), false);
  },
);

t.test('summaries: an orderer says that it lacks one until another has sent it', async (t) => {
  const { scenario } = await start({ profile: hybrid });
  await order(scenario, 40);
  for (const orderer of scenario.orderers) orderer.kill();
  scenario.orderers[2]!.storage.disk.corrupt(summaryFileName);
  await scenario.startAndWait(2);
  t.equal(scenario.channelOf(2).lacksSummary, true);
  await scenario.startAndWait(0);
  await scenario.waitUntil('it has the summary', () => !scenario.channelOf(2).lacksSummary);
});
