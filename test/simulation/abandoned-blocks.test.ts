/** A liar has kept blocks that a restart has abandoned, and offers them to a restored orderer. */
import t from 'tap';
import { toBase64, toHex } from '../../base/text.ts';
import { ChannelRestart } from '../../cli/restart/channel-restart.ts';
import { ChainWait } from '../../cli/restart/common-chain.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import type { Answer } from '../../orderer/restart/steps.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import { changeAnswer, changeState, forgeBlock, ignore, reportInstead } from './restart-lies.ts';
import { startChannel } from './restart-scenario.ts';
import type { ProfileOverrides } from './run-profile.ts';

/** All orderers are restored to block 1. Orderer 0 has a copy of its folder with `count` later blocks. */
async function restoreAll(
  faultModel: FaultModelName,
  count: number,
  changes: ProfileOverrides = {},
) {
  const started = await startChannel(faultModel, changes);
  const { scenario, answer } = started;
  const { cluster, orderers } = scenario;
  const backups = orderers.map(({ storage }) => storage.snapshot());
  for (let block = 0; block < count; block++) await answer(0, 'certified');
  await scenario.advance(500);
  const [abandoned] = await started.administrator.during(
    scenario.channelOf(0).services.store.blocks(2, 1, 1),
  );
  const laterBackups = orderers.map(({ storage }) => storage.snapshot());
  // The checker knows no abandoned blocks, so these tests compare the ledgers.
  for (const { id } of orderers) cluster.faultyIds.add(id);
  async function restore(...ids: number[]): Promise<void> {
    for (const id of ids) orderers[id]!.kill();
    for (const id of ids) backups[id]!('files');
    for (const id of ids) await scenario.startAndWait(id);
  }
  await restore(...orderers.map(({ id }) => id));
  return {
    ...started,
    restore,
    laterBackups,
    abandoned: abandoned!,
    tipOf: (id: number) => toHex(scenario.channelOf(id).services.store.tip),
    async bringBackCopy(): Promise<void> {
      orderers[0]!.kill();
      laterBackups[0]!('image');
      await scenario.startAndWait(0);
    },
  };
}

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  for (const [count, way] of [
    [3, 'its decisions'],
    [20, 'a checkpoint'],
  ] as const) {
    t.test(
      `restored orderer, ${faultModel}: takes no block from a liar that shows ${way}`,
      async (t) => {
        const { scenario, bringBackCopy, abandoned, administrator } = await restoreAll(
          faultModel,
          count,
        );
        await bringBackCopy();
        await scenario.advance(2_000);
        t.equal(scenario.heightOf(1), 2);
        scenario.orderers[1]!.kill();
        await scenario.startAndWait(1);
        await scenario.advance(2_000);
        t.equal(scenario.heightOf(1), 2, 'also after a second start');
        const appended = scenario.orderers[1]!.epochs!.restart.appendIfPromised(abandoned);
        t.match(await administrator.during(appended), /not announced/, 'or with a token');
      },
    );
  }

  t.test(
    `restart, ${faultModel}: prefers the chain of an earlier restart to a longer one`,
    async (t) => {
      const { scenario, administrator, answer, restore, bringBackCopy, tipOf } = await restoreAll(
        faultModel,
        8,
      );
      const { orderers, clients } = scenario;
      // So the chains part before the restart block.
      administrator.lies.set(
        0,
        reportInstead(() => forgeBlock(orderers[0]!, [clients.createEnvelope()])),
      );
      await administrator.restart();
      administrator.lies.clear();
      await scenario.advance(500);
      await answer(1, 'certified');
      await scenario.advance(500);
      const tip = tipOf(1);
      await bringBackCopy();
      await restore(...orderers.slice(2).map(({ id }) => id));
      await t.rejects(administrator.restart(), /Consenter 1 has certified blocks outside/);
      t.match(await administrator.during(administrator.open([1]).surveyor.survey()), { tip });
      t.match(await administrator.restart('all'), { next: 'restart' });
      t.equal(tipOf(2), tipOf(1));
    },
  );
}

t.test(
  'restored orderer: follows the two that have the restart block, and not the liar',
  async (t) => {
    const { scenario, bringBackCopy, tipOf } = await restoreAll('byzantine', 3);
    const { cluster, orderers } = scenario;
    orderers[3]!.kill();
    await new SimulatedAdministrator(cluster, orderers.slice(0, 3)).restart();
    await bringBackCopy();
    await scenario.startAndWait(3);
    await scenario.waitUntil('it has a further block', () => scenario.heightOf(3) > 2);
    t.equal(tipOf(3), tipOf(1));
  },
);

t.test('restart: two restarts from one backup begin different epochs', async (t) => {
  const { scenario, administrator, restore } = await restoreAll('byzantine', 1);
  const findEpoch = async () => {
    await scenario.waitUntil('it votes', () => !scenario.replicaOf(1).recovering);
    return toHex(scenario.channelOf(1).config.hash);
  };
  // The orderers take the block, and the command does not learn that.
  for (const { id } of scenario.orderers)
    administrator.lies.set(id, (step, truthful) =>
      truthful().then((answer) => ignore('append')(step, async () => answer)),
    );
  await t.rejects(administrator.restart(), /unfinished/);
  const first = await findEpoch();
  administrator.lies.clear();
  await restore(0, 1, 2, 3);
  await administrator.restart();
  t.not(await findEpoch(), first);
  t.equal(administrator.signed, undefined);
});

t.test(
  'restored orderer: skips to the blocks of one pruned source only in a restart',
  async (t) => {
    const settings = {
      pruning: 'allowed',
      window: 8,
      checkpointInterval: 4,
      depth: 4,
      blockEnvelopesMax: 10,
      duplicateWindow: 10,
    } as const;
    const { scenario, administrator, bringBackCopy } = await restoreAll('byzantine', 50, {
      settings,
      retentionBytes: [0, 0, 0, 0],
    });
    await bringBackCopy();
    await scenario.advance(4_000);
    t.ok(scenario.channelOf(0).services.store.oldest > 2);
    t.equal(scenario.heightOf(1), 2);
    t.match(await administrator.restart(), { next: 'restart' });
    t.equal(scenario.heightOf(1), 53);
  },
);

t.test('restart: backups of an abandoned chain do not outvote the intact orderer', async (t) => {
  const { scenario, administrator, answer, restore, laterBackups } = await restoreAll(
    'byzantine',
    3,
  );
  await administrator.restart();
  await scenario.advance(500);
  await answer(1, 'certified');
  await scenario.advance(500);
  for (const id of [0, 2, 3]) scenario.orderers[id]!.kill();
  for (const id of [0, 2, 3]) laterBackups[id]!('files');
  for (const id of [0, 2, 3]) await scenario.startAndWait(id);
  await t.rejects(administrator.restart(), /Consenter 2 has certified blocks outside/);
  await restore(0, 2, 3);
  t.match(await administrator.restart(), { next: 'restart', losses: { length: 0 } });
});

t.test('restart: the chain of an earlier operator comes before a longer one', async (t) => {
  const { scenario, administrator, restore, bringBackCopy, tipOf } = await restoreAll(
    'byzantine',
    3,
  );
  const { cluster, orderers } = scenario;
  await administrator.restart();
  await scenario.advance(500);
  await bringBackCopy();
  await restore(2, 3);
  // The operator of the intact orderer 1 has begun. The next one reaches only the liar and orderer 2.
  const givenEnd = { height: scenario.heightOf(1), tip: tipOf(1) };
  const next = new SimulatedAdministrator(cluster, [orderers[0]!, orderers[2]!]);
  new ChainWait(next.open().surveyor, { print() {}, givenEnd }).wait().catch(() => {});
  await scenario.waitUntil('it has a further block', () => scenario.heightOf(2) > 2);
  t.equal(tipOf(2), givenEnd.tip);
});

/** The orderers expect the restart block, and only the administrator's file and a liar have its signature. */
async function interruptRestart(administrator: SimulatedAdministrator): Promise<Uint8Array> {
  for (const id of [0, 1, 2, 3]) administrator.lies.set(id, ignore('append'));
  await administrator.restart().catch(() => {});
  administrator.lies.clear();
  return administrator.signed!;
}

t.test('restart: a longer chain does not displace the block of an interrupted one', async (t) => {
  const { scenario, administrator, restore, bringBackCopy, tipOf } = await restoreAll('hybrid', 3);
  const signed = await interruptRestart(administrator);
  await bringBackCopy();
  // Now only orderer 1 expects the block.
  await restore(2);
  await t.rejects(administrator.restart(), /Consenter 1 has certified blocks outside/);
  t.match(await administrator.restart([1]), { next: 'restart', losses: { length: 0 } });
  await administrator.during(scenario.orderers[1]!.epochs!.restart.appendIfPromised(signed));
  t.strictSame([tipOf(2), scenario.heightOf(2)], [tipOf(1), 4]);
  t.match(administrator.printed.join(), 'consenter 1 has abandoned blocks');
});

t.test('restart: the outdated record of an interrupted one displaces no later chain', async (t) => {
  const { scenario, administrator, restore, tipOf } = await restoreAll('byzantine', 1);
  await interruptRestart(administrator);
  // This command runs in another folder.
  await new SimulatedAdministrator(scenario.cluster).restart();
  await scenario.advance(500);
  const survey = (...accepted: number[]) =>
    administrator.during(administrator.open(accepted).surveyor.survey());
  for (const id of [0, 1]) scenario.orderers[id]!.kill();
  await restore(2, 3);
  await scenario.startAndWait(1);
  await t.rejects(survey(), /Consenter 2 has .* remove signed-restart.block/);
  t.match(await survey(2), { height: 2 });
  await scenario.startAndWait(0);
  t.match([await survey(), scenario.heightOf(2)], [{ tip: tipOf(1) }, 2]);
});

t.test('restart: a dry run lets no orderer copy blocks, and foresees no false loss', async (t) => {
  const { scenario, administrator, bringBackCopy } = await restoreAll('byzantine', 3);
  const { orderers, clients } = scenario;
  await bringBackCopy();
  const forge = () => forgeBlock(orderers[0]!, [clients.createEnvelope()]);
  administrator.lies.set(0, reportInstead(forge));
  const restart = new ChannelRestart(administrator.open().surveyor, { print() {}, isDryRun: true });
  const chain = (await administrator.during(restart.findChain()))!;
  t.match(await administrator.during(restart.plan(chain)), { kept: { length: 1 }, mayGoOn: true });
  t.strictSame([chain.height, scenario.heightOf(1)], [5, 2]);
  administrator.lies.set(
    0,
    reportInstead(async () => Uint8Array.of(1, 2, 3)),
  );
  t.match(await administrator.during(restart.plan(chain)), {
    kept: { length: 0 },
    disregarded: [{ why: /malformed/ }],
  });
});

for (const downMs of [10, 3_000]) {
  t.test(
    `restart: certifies no kept block without the signature of an orderer that was down for ${downMs} ms`,
    async (t) => {
      const { scenario, administrator } = await restoreAll('hybrid', 1);
      const { cluster, orderers, clients } = scenario;
      const forge = reportInstead(() => forgeBlock(orderers[0]!, [clients.createEnvelope()]));
      administrator.lies.set(0, forge);
      administrator.relays.set(2, (request, { kind }) => {
        if (kind === 'sign') {
          administrator.relays.delete(2);
          orderers[2]!.kill(true);
          cluster.eventQueue.schedule(downMs, () => orderers[2]!.start());
        }
        return administrator.send(2, request);
      });
      let hasSigned: boolean | undefined;
      administrator.lies.set(1, (step, truthful) => {
        if (step.kind === 'append')
          hasSigned ??= orderers[2]!.epochs?.restart.promisedHash(2) !== undefined;
        return truthful();
      });
      await administrator.restart().catch(({ message }) => t.match(message, /does not answer/));
      t.not(hasSigned, false);
    },
  );
}

/** The liar serves its blocks only while `isServing`, and shows them only while `isShowing`. */
function holdBack({ scenario, administrator, tipOf }: Awaited<ReturnType<typeof restoreAll>>) {
  const liar = { isServing: false, isShowing: true };
  const get = () => (liar.isServing ? scenario.channelOf(0).services.store : undefined);
  Object.defineProperty(scenario.orderers[0], 'servedStore', { get });
  const hide = changeState({ height: 2, tip: tipOf(1) });
  administrator.lies.set(0, (step, truthful) =>
    liar.isShowing ? truthful() : hide(step, truthful),
  );
  return liar;
}

t.test('restart: a liar that takes its chain back counts as withholding it', async (t) => {
  const restored = await restoreAll('hybrid', 3);
  const { scenario, administrator, bringBackCopy } = restored;
  await bringBackCopy();
  const liar = holdBack(restored);
  administrator.relays.set(1, (request, { tip }) => {
    if (tip) liar.isShowing = false;
    return administrator.send(1, request);
  });
  await t.rejects(administrator.restart(), /withholds .* --accept-loss 1\./);
  // The next command must revoke the orders of this one.
  administrator.lies.set(2, ignore('follow'));
  await t.rejects(administrator.restart(), /Consenter 3 has not stopped copying/);
  administrator.lies.delete(2);
  await administrator.findStoppedChannel();
  liar.isServing = true;
  await scenario.advance(10_000);
  t.strictSame(
    [1, 2].map((id) => scenario.heightOf(id)),
    [2, 2],
  );
});

/** After a second restore of all, the liar has two chains: one of 3 blocks, and the longer one of the first restart. */
async function restoreTwice(hasKeptBlock: boolean) {
  const restored = await restoreAll('hybrid', 1);
  const { scenario, administrator, answer, restore, bringBackCopy } = restored;
  const { orderers, clients } = scenario;
  const forge = () => forgeBlock(orderers[0]!, [clients.createEnvelope()]);
  if (hasKeptBlock) administrator.lies.set(0, reportInstead(forge));
  await administrator.restart();
  administrator.lies.clear();
  await scenario.advance(500);
  await answer(1, 'certified');
  await scenario.advance(500);
  const second = orderers[0]!.storage.snapshot();
  await restore(0, 1, 2);
  await bringBackCopy();
  function showSecondChain(): void {
    orderers[0]!.kill();
    second('image');
    orderers[0]!.start();
  }
  return { ...restored, showSecondChain };
}

for (const place of ['restart', 'kept']) {
  t.test(`restart: a liar cannot split it with chains that part at a ${place} block`, async (t) => {
    const { scenario, administrator, restore, abandoned, showSecondChain, tipOf } =
      await restoreTwice(place === 'kept');
    const { orderers } = scenario;
    // Orderer 2 is slow to copy the first chain. Orderer 1 gets it just before the next order ends that.
    let firstTip: string | undefined;
    for (const id of [1, 2])
      administrator.lies.set(id, async ({ kind, tip }, truthful) => {
        if (kind !== 'follow' || !(tip || firstTip)) return truthful();
        if (firstTip === undefined) showSecondChain();
        firstTip ??= tip;
        if (tip === firstTip) return {};
        if (id === 1) await orderers[1]!.epochs!.restart.append([abandoned]);
        return truthful();
      });
    await t.rejects(administrator.restart(), /Consenter 2 has certified blocks outside/);
    t.strictSame(
      [1, 2].map((id) => scenario.heightOf(id)),
      [3, 2],
    );
    administrator.lies.clear();
    if (place === 'kept') {
      const forged = toBase64(await administrator.during(forgeBlock(orderers[1]!, [])));
      const splice = ({ blocks }: Answer) => ({ blocks: blocks!.with(3, forged) });
      administrator.lies.set(0, changeAnswer('headers', splice));
      await t.rejects(administrator.restart(), /withholds/, 'false headers do not join them');
      administrator.lies.clear();
    }
    await restore(1);
    t.match(await administrator.restart(), { next: 'restart' });
    t.equal(tipOf(2), tipOf(1));
  });
}

t.test('restart: ends although a liar shows two chains of one length in turn', async (t) => {
  const restored = await restoreTwice(true);
  const { scenario, administrator, abandoned, showSecondChain } = restored;
  showSecondChain();
  await scenario.advance(500);
  holdBack(restored);
  let isFirst = false;
  administrator.lies.set(0, async (step, truthful) => {
    if (step.kind === 'state') isFirst = !isFirst;
    if (step.kind === 'block' && isFirst) return { blocks: [toBase64(abandoned)] };
    return changeState({ height: 3 })(step, truthful);
  });
  t.match(await administrator.restart([1]), { next: 'restart' });
});

t.test('restart: a liar cannot split it with the kept block of an interrupted one', async (t) => {
  const restored = await restoreAll('hybrid', 3);
  const { scenario, administrator, bringBackCopy } = restored;
  const { orderers, clients } = scenario;
  const forge = () => forgeBlock(orderers[0]!, [clients.createEnvelope()]);
  // Orderer 2 lags, so it does not sign. Only the liar gets the certificate.
  const liar = holdBack(restored);
  administrator.lies.set(0, reportInstead(forge));
  administrator.lies.set(1, ignore('append'));
  administrator.lies.set(2, changeState({ isConfigInForce: false }));
  await t.rejects(administrator.restart(), /not stored the blocks/);
  administrator.lies.clear();
  const [kept] = await administrator.during(scenario.channelOf(0).services.store.blocks(2, 1, 1));
  const withKeptBlock = orderers[0]!.storage.snapshot();
  await bringBackCopy();
  // The next command chooses the longer chain. The liar serves it only until orderer 2 has it.
  const { store } = scenario.channelOf(2).services;
  const append = store.append.bind(store);
  store.append = (block) => {
    liar.isServing = false;
    return append(block);
  };
  liar.isServing = true;
  const next = administrator.open();
  next.findChain().catch(() => {});
  await scenario.waitUntil('orderer 2 has the longer chain', () => scenario.heightOf(2) > 2);
  orderers[0]!.kill();
  withKeptBlock('image');
  await scenario.startAndWait(0);
  liar.isServing = true;
  await scenario.advance(10_000);
  t.equal(scenario.heightOf(1), 2);
  await administrator.during(orderers[1]!.epochs!.restart.appendIfPromised(kept!));
  t.equal(scenario.heightOf(1), 2, 'also with a token');
});

t.test('restart: a later command revokes the announcement of an interrupted one', async (t) => {
  const { scenario, administrator } = await restoreAll('hybrid', 1);
  const { cluster, orderers } = scenario;
  const signed = await interruptRestart(administrator);
  // As in Fabric, the next command has no record of the signed block. So it might choose another chain.
  await new SimulatedAdministrator(cluster).findStoppedChannel();
  await administrator.during(orderers[0]!.epochs!.restart.append([signed]));
  await scenario.advance(5_000);
  t.equal(scenario.heightOf(1), 2);
  await administrator.during(orderers[1]!.epochs!.restart.appendIfPromised(signed));
  t.equal(scenario.heightOf(1), 2, 'also with a token');
});

t.test('restored orderer: fetches the announced block from a single orderer', async (t) => {
  const { scenario, administrator, tipOf } = await restoreAll('hybrid', 1);
  const signed = await interruptRestart(administrator);
  await administrator.during(scenario.orderers[0]!.epochs!.restart.appendIfPromised(signed));
  await scenario.waitUntil('it has a further block', () => scenario.heightOf(1) > 2);
  t.equal(tipOf(1), tipOf(0));
});
