/** A liar shows several chains in turn, to leave the correct orderers on different ones after a restart. */
import t from 'tap';
import { toBase64 } from '../../base/text.ts';
import type { Answer } from '../../orderer/restart/steps.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import { changeAnswer, changeState, forgeBlock, ignore, reportInstead } from './restart-lies.ts';
import { interruptRestart, restoreAll } from './restored-scenario.ts';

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
  await t.rejects(administrator.restart(), /Consenter 3 .*not stopped copying/);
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
    await t.rejects(administrator.restart(), /Consenter 2 .*blocks outside/);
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
