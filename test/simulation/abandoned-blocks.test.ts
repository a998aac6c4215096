/** A liar has kept blocks that a restart has abandoned, and offers them to a restored orderer. */
import t from 'tap';
import { toHex } from '../../base/text.ts';
import { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import { ChainWait } from '../../orderer/restart/operator/common-chain.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import { forgeBlock, ignore, reportInstead } from './restart-lies.ts';
import { interruptRestart, restoreAll } from './restored-scenario.ts';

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
      await t.rejects(administrator.restart(), /Consenter 1 .*blocks outside/);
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
  await t.rejects(administrator.restart(), /Consenter 2 .*blocks outside/);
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

t.test('restart: a longer chain does not displace the block of an interrupted one', async (t) => {
  const { scenario, administrator, restore, bringBackCopy, tipOf } = await restoreAll('hybrid', 3);
  const signed = await interruptRestart(administrator);
  await bringBackCopy();
  // Now only orderer 1 expects the block.
  await restore(2);
  await t.rejects(administrator.restart(), /Consenter 1 .*blocks outside/);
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
