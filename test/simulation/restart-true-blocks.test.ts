/** A restart judges a voted block as the assembly does, so it calls no block invalid that a quorum has decided. */
import t from 'tap';
import { fromBase64, toBase64 } from '../../base/text.ts';
import { parseBlock } from '../../ledger/block.ts';
import { encodeList, serializedIdentity } from '../../ledger/envelope.ts';
import { unknownIndex } from '../../ledger/types.ts';
import { configUpdate } from '../../ledger/updates/update.ts';
import { checkBlocks } from '../../orderer/restart/block-check.ts';
import { planRestart } from '../../orderer/restart/restart-plan.ts';
import { changeAnswer, forgeBlock } from './restart-lies.ts';
import { startChannel } from './restart-scenario.ts';

const settings = {
  pruning: 'allowed',
  window: 16,
  checkpointInterval: 4,
  depth: 4,
  blockEnvelopesMax: 10,
  duplicateWindow: 10,
} as const;

/** Each block has one envelope, so the horizon lies six blocks below the duplicate window. Orderer 0 prunes. */
async function startLongChain(pruning: 'allowed' | 'forbidden' = 'allowed') {
  const channel = await startChannel('byzantine', {
    settings: { ...settings, pruning },
    ...(pruning === 'allowed' && { retentionBytes: [0] }),
  });
  const { scenario, administrator, answer } = channel;
  for (let count = 0; count < 60; count++) await answer(1, 'certified');
  await scenario.advance(1_000);
  async function envelopesOf(number: number): Promise<Uint8Array[]> {
    const { store } = scenario.channelOf(1).services;
    return [...parseBlock((await administrator.during(store.blocks(number, 1, 1)))[0]!)!.data];
  }
  async function check(data: Uint8Array[], isConfig = false) {
    const block = await administrator.during(forgeBlock(scenario.orderers[1]!, data, { isConfig }));
    return administrator.during(checkBlocks(scenario.channelOf(1), [block]));
  }
  return { ...channel, envelopesOf, check };
}

t.test('restart: a block is invalid if no proposal could have so many bytes', async (t) => {
  const sizes = { envelopeBytesMax: 9_000, batchBytesMax: 20_000, blockBytesPreferred: 30_000 };
  const { scenario, administrator } = await startChannel('byzantine', { settings: sizes });
  async function check(length: number) {
    const data = Array.from({ length }, () => scenario.clients.createEnvelope(8_000));
    const block = await administrator.during(forgeBlock(scenario.orderers[1]!, data));
    return administrator.during(checkBlocks(scenario.channelOf(1), [block]));
  }
  t.strictSame(await check(3), { accepted: 1 });
  t.match(await check(4), { accepted: 0, isInvalid: true, why: /larger/ });
});

for (const wait of ['decided', 'certified'] as const) {
  t.test(
    `restart: keeps a ${wait} block after one that repeats a forgotten envelope`,
    async (t) => {
      const { scenario, answer, envelopesOf, killAllAndKeep, expectKept } = await startLongChain();
      const { cluster, height } = scenario;
      const old = await envelopesOf(1);
      cluster.checker.envelopeChecker.onRequest(0, old[0]!);
      void scenario
        .channelOf(0)
        .admission.submit(encodeList(old), { wait: 'admitted', timeoutMs: 0 });
      const isDecided = () => scenario.channelOf(1).state.chain.height > height;
      await scenario.waitUntil('it is decided', isDecided, 0.1);
      await answer(1, wait);
      killAllAndKeep(1);
      await expectKept(t);
    },
  );
}

for (const pruning of ['allowed', 'forbidden'] as const) {
  t.test(`restart: searches as far back as the assembly (pruning: ${pruning})`, async (t) => {
    const { scenario, envelopesOf, check } = await startLongChain(pruning);
    const isRefused = async (distance: number) =>
      (await check(await envelopesOf(scenario.height - distance))).isInvalid === true;
    for (const distance of [1, 10, 11, 16]) t.ok(await isRefused(distance), `${distance} blocks`);
    t.equal(await isRefused(17), pruning === 'forbidden');
  });
}

t.test('restart: an orderer that cannot search its ledger calls no block invalid', async (t) => {
  const { scenario, check } = await startLongChain();
  const { store } = scenario.channelOf(1).services;
  const [block, { transaction }] = [scenario.height - 12, store];
  const refusal = { accepted: 0, why: /damaged/, isInvalid: false };
  store.transaction = async () => ({ block, index: unknownIndex });
  t.match(await check([scenario.clients.createEnvelope()]), refusal);
  Object.assign(store, { transaction, unindexedBlocks: () => new Set([block]) });
  t.match(await check([scenario.clients.createEnvelope()]), refusal);
});

t.test('restart: a config with a hazard is not signed, and not called invalid', async (t) => {
  const { scenario, check } = await startLongChain();
  const { keys, client } = scenario.cluster;
  const administrator = {
    identity: serializedIdentity('ClientMSP', client.publicKeyPem),
    signer: client,
  };
  const change = { settings: { window: 4, checkpointInterval: 2 } };
  const options = { timestampMs: 0, nonce: new Uint8Array(24) };
  const { configBlock } = scenario.channelOf(1).epoch;
  const update = configUpdate(keys, configBlock, change, [administrator], options);
  t.match(await check([update], true), { accepted: 0, why: /at least 8/, isInvalid: false });
});

t.test('restart: a signed successor proves a block that seems invalid', async (t) => {
  const { scenario, administrator, answer, crashAllAndKeep } = await startChannel('byzantine');
  // After this pause, the slow clocks are not behind the ledger.
  await scenario.advance(10_000);
  for (let count = 0; count < 2; count++) await answer(1, 'certified');
  crashAllAndKeep(1);
  const stopped = await administrator.findStoppedChannel();
  (scenario.cluster.profile.clocks as number[]).fill(-10_000, 2);
  async function planWith(replace: (block: Uint8Array) => Promise<Uint8Array> | Uint8Array) {
    const lie = changeAnswer('report', async ({ report }) => {
      const [first, second] = report!.blocks;
      const block = toBase64(await replace(fromBase64(first!.block)!));
      return { report: { blocks: [{ block, rank: 0 }, second!] } };
    });
    administrator.lies.set(1, lie);
    return administrator.during(planRestart(stopped, []));
  }
  t.match(await planWith((block) => block), { mayGoOn: false, losses: [{ id: 2, why: /clock/ }] });
  const forged = await planWith(() => forgeBlock(scenario.orderers[1]!, []));
  t.match(forged, { mayGoOn: true, disregarded: [{ id: 2 }] }, 'but none that it does not follow');
});
