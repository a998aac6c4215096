/** An operator's restart keeps what an intact orderer has answered, or stops and names it. */
import t from 'tap';
import { parseBlock } from '../../ledger/block.ts';
import { operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { type FaultModelName, faultModelNames } from '../../ledger/fault-model.ts';
import { auditBlock } from '../../ledger/verify/audit.ts';
import { approveBlocks } from '../../orderer/restart/block-keeper.ts';
import type { Member } from '../../orderer/restart/operator/survey-types.ts';
import { planRestart } from '../../orderer/restart/restart-plan.ts';
import { isFrame } from './byzantine/messages.ts';
import { SimulatedAdministrator, transactionsIn } from './operator-restart.ts';
import type { Attack } from './pbft/messages.ts';
import { switchFastPath } from './reconfigure.ts';
import {
  changeAnswer,
  changeState,
  type Forgery,
  forgeBlock,
  ignore,
  refuse,
  reportInstead,
  withWrongSignature,
} from './restart-lies.ts';
import { startChannel as start } from './restart-scenario.ts';

for (const faultModel of faultModelNames) {
  for (const [intact, role] of ['has answered', 'has only voted for'].entries()) {
    t.test(`restart, ${faultModel}: keeps what the one intact orderer ${role}`, async (t) => {
      const { answer, killAllAndKeep, expectKept } = await start(faultModel);
      await answer(0, 'certified');
      await answer(0, 'decided');
      killAllAndKeep(intact);
      await expectKept(t);
    });
  }
}

t.test('restart: keeps a config that only a journal has, and follows it', async (t) => {
  const { scenario, killAllAndKeep, expectKept } = await start('byzantine');
  switchFastPath(scenario.cluster);
  const isDecided = () => scenario.channelOf(0).state.chain.lastConfigBlock > 0;
  await scenario.waitUntil('the config is decided', isDecided, 0.1);
  killAllAndKeep(0);
  await expectKept(t);
  t.match(scenario.channelOf(1).config, { block: 3, settings: { fastPath: false } });
});

t.test('restart: leaves out a stale batch, as the orderers did when they answered', async (t) => {
  const settings = { batchEnvelopesMax: 1, blockEnvelopesMax: 2, duplicateWindow: 2 };
  const { scenario, answer, killAllAndKeep, expectKept } = await start('byzantine', { settings });
  const { cluster, clients } = scenario;
  const list = encodeList([clients.createEnvelope()]);
  for (const peer of [0, 1, 2]) cluster.disconnect(3, peer, 1_000);
  const options = { wait: 'decided', timeoutMs: 0 } as const;
  const [late] = [3, 0].map((id) => scenario.channelOf(id).admission.submit(list, options));
  for (let count = 0; count < 4; count++) await answer(0, 'certified');
  const { pending } = (await late)!.runs[0]!;
  await scenario.waitUntil('the second copy is decided', () => pending.hasDuplicates, 0.1);
  await answer(0, 'decided');
  killAllAndKeep(0);
  await expectKept(t);
});

/** A primary that was cut off has voted for a block alone, and the next one has answered another. */
async function voteInTwoViews(faultModel: FaultModelName) {
  const started = await start(faultModel, { n: 5 });
  const { scenario, answer, killAllAndKeep } = started;
  for (const peer of [1, 2, 3, 4]) scenario.cluster.disconnect(0, peer, 10_000);
  scenario.submit(0);
  await answer(1, 'decided');
  killAllAndKeep(0, 1);
  return started;
}

t.test('restart, crash: of two votes for one place, that of the later view is kept', async (t) => {
  const { scenario, expectKept } = await voteInTwoViews('crash');
  // Otherwise it would change its vote before the restart.
  for (const peer of [1, 2, 3, 4]) scenario.cluster.disconnect(0, peer, 2_000);
  await expectKept(t);
});

t.test(
  'restart, hybrid: of two proposals in a journal, that of the later view is kept',
  async (t) => {
    await (await voteInTwoViews('hybrid')).expectKept(t);
  },
);

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  t.test(`restart, ${faultModel}: a rival of a block that is not proved stops it`, async (t) => {
    const { scenario, administrator, answer, killAllAndKeep, lastAnswer } = await start(faultModel);
    const { cluster, clients, orderers } = scenario;
    await answer(0, 'decided');
    killAllAndKeep(1);
    const forge = () => forgeBlock(orderers[0]!, [clients.createEnvelope()]);
    administrator.lies.set(0, reportInstead(forge));
    // A power cut may leave the signatures on the disk.
    administrator.lies.set(
      1,
      changeAnswer('report', ({ report }) => ({
        report: { blocks: report!.blocks.map(({ block, rank }) => ({ block, rank })) },
      })),
    );
    // In `hybrid`, it may learn the decision from the counters' reports, and would be a second witness.
    administrator.lies.set(
      2,
      changeAnswer('report', () => ({ report: { blocks: [] } })),
    );
    const plan = await administrator.restart();
    const why = /another block in/;
    t.match(plan, { next: 'stop', kept: { length: 0 }, losses: [{ why }, { id: 2, why }] });
    t.ok(transactionsIn(cluster, plan).has(lastAnswer()));
    t.match(scenario.replicaOf(1), { recovering: false }, 'nothing was changed');
    t.match(await administrator.restart([1]), { next: 'restart', losses: { length: 1 } });
    await scenario.recover();
  });
}

t.test('restart: stops and names the blocks if too few are left to sign them', async (t) => {
  const { scenario, answer, killAllAndKeep, lastAnswer } = await start('byzantine');
  await answer(0, 'decided');
  killAllAndKeep(0);
  const { cluster, orderers } = scenario;
  const plan = await new SimulatedAdministrator(cluster, orderers.slice(0, 2)).restart();
  t.match(plan, { next: 'stop', losses: [{ why: /of 3 consenters.* 2 are left/ }] });
  t.ok(transactionsIn(cluster, plan).has(lastAnswer()));
});

t.test('restart: stops if an orderer does not report its journal', async (t) => {
  const { administrator, killAllAndKeep } = await start('byzantine');
  killAllAndKeep(0);
  administrator.lies.set(0, ignore('report'));
  t.match(await administrator.restart(), { next: 'stop', losses: [{ id: 1, why: /no response/ }] });
  t.match(await administrator.restart('all'), { next: 'restart' });
});

t.test('restart: a block of a liar is refused unless an orderer could vote for it', async (t) => {
  const { scenario, administrator, answer, killAllAndKeep } = await start('byzantine', {
    writers: 'listed',
  });
  const { cluster, clients, orderers } = scenario;
  await answer(0, 'decided');
  killAllAndKeep(0);
  const stopped = await administrator.findStoppedChannel();
  const { config } = stopped;
  const [stored] = await administrator.during(scenario.channelOf(0).services.store.blocks(1, 1, 1));
  const restartBlock = operatorRestartBlock(cluster.keys, config, stored!, []);
  const envelope = clients.createEnvelope();
  const forgeries: [RegExp, Uint8Array[], Forgery?][] = [
    [/invalid signature/, [withWrongSignature(envelope)]],
    [/does not admit/, [envelope, Uint8Array.of(1, 2, 3)]],
    [/does not admit/, [envelope, ...parseBlock(restartBlock)!.data]],
    [/config is not valid/, [...parseBlock(restartBlock)!.data], { isConfig: true }],
    [/does not follow block 1/, [envelope], { isConfig: true }],
    [/repeats a transaction/, [...parseBlock(stored!)!.data]],
    [/repeats a transaction/, [envelope, envelope]],
    [/is empty/, []],
    [/larger than a block/, Array.from({ length: 101 }, () => envelope)],
    [/its sequence/, [envelope], { sequence: 1 }],
    [/its sequence/, [envelope], { sequence: 2 ** 52 }],
    [/time is before/, [envelope], { timeMs: 1 }],
    [/time is ahead/, [envelope], { timeMs: 2 ** 50 }],
  ];
  for (const [why, data, forgery] of forgeries) {
    const lie = reportInstead(() => forgeBlock(orderers[3]!, data, forgery));
    administrator.lies.set(3, lie);
    const plan = await administrator.during(planRestart(stopped, []));
    t.match(plan, { mayGoOn: true, kept: { length: 1 }, disregarded: [{ id: 4, why }] }, `${why}`);
  }
  await administrator.restart();
  await scenario.recover();
});

t.test('restart: an orderer signs only what the administrator has approved for it', async (t) => {
  const { scenario, administrator, answer, killAllAndKeep } = await start('crash');
  const { keys, client, signers } = scenario.cluster;
  await answer(0, 'decided');
  const { restart: earlier } = scenario.orderers[0]!.epochs!;
  killAllAndKeep(0);
  const stopped = await administrator.findStoppedChannel();
  const { kept } = await administrator.during(planRestart(stopped, []));
  const { keeper, challenge } = scenario.orderers[0]!.epochs!.restart;
  const scope = { epoch: stopped.config.hash, challenge };
  for (const approval of [
    approveBlocks(keys, signers[0]!, kept, scope),
    approveBlocks(keys, client, kept, { ...scope, challenge: earlier.challenge }),
    approveBlocks(keys, client, kept, { ...scope, epoch: new Uint8Array(32) }),
    approveBlocks(keys, client, [], scope),
  ]) {
    const verdict = await administrator.during(keeper.signIfApproved(kept, [approval]));
    t.match(verdict, { why: /0 administrators/, signatures: { length: 0 } });
  }
  t.notOk(scenario.replicaOf(0).recovering);
});

t.test('restart: an orderer signs no voted block while a quorum votes', async (t) => {
  const { scenario, administrator } = await start('crash');
  const orderer = scenario.orderers[0]!;
  const block = await forgeBlock(orderer, [scenario.clients.createEnvelope()]);
  const verdict = await administrator.during(orderer.epochs!.restart.keeper.sign([block]));
  t.match(verdict, { why: /a quorum .*is voting/, signatures: { length: 0 } });
});

t.test(
  'restart: after an interruption, keeps the block that a liar has got certified',
  async (t) => {
    const { scenario, administrator, killAllAndKeep } = await start('byzantine');
    const { orderers, clients } = scenario;
    const forge = () => forgeBlock(orderers[3]!, [clients.createEnvelope()]);
    killAllAndKeep(0);
    administrator.lies.set(3, reportInstead(forge));
    const stopped = await administrator.findStoppedChannel();
    const { kept } = await administrator.during(planRestart(stopped, []));
    for (const { ask } of stopped.peers) {
      await administrator.during(ask({ kind: 'abstain' }));
      await administrator.during(ask({ kind: 'sign', blocks: kept }));
    }
    killAllAndKeep(0, 1, 2, 3);
    const [{ ask }] = (await administrator.findStoppedChannel()).peers as [Member];
    const blocks = [await administrator.during(forge())];
    t.match(await administrator.during(ask({ kind: 'sign', blocks })), {
      why: /has signed another block/,
    });
    t.match(await administrator.restart(), { next: 'restart' });
    await scenario.recover();
    const [stored] = await administrator.during(
      scenario.channelOf(1).services.store.blocks(2, 1, 1),
    );
    t.same(parseBlock(Buffer.from(stored!))!.header, parseBlock(Buffer.from(kept[0]!))!.header);
  },
);

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  t.test(`restart, ${faultModel}: the announcement gives a liar no valid block`, async (t) => {
    const { scenario, administrator, killAllAndKeep } = await start(faultModel);
    killAllAndKeep(1);
    let announced: Uint8Array | undefined;
    const { config } = await administrator.findStoppedChannel();
    administrator.lies.set(0, (step, truthful) => {
      if (step.kind === 'announce') announced = step.blocks![0];
      return truthful();
    });
    await administrator.restart();
    t.match(auditBlock(scenario.cluster.keys, config, announced!), /signatures/);
    await scenario.recover();
  });

  t.test(
    `restart, ${faultModel}: a signed block that only a liar has got keeps its number`,
    async (t) => {
      const { scenario, administrator, killAllAndKeep } = await start(faultModel);
      const { orderers, clients } = scenario;
      killAllAndKeep(1);
      for (const { id } of orderers) administrator.lies.set(id, ignore('append'));
      await t.rejects(administrator.restart(), /has not stored/);
      const { signed } = administrator;
      killAllAndKeep(...orderers.map(({ id }) => id));
      await administrator.findStoppedChannel();
      t.ok(
        scenario.replicaOf(1).recovering,
        'the intact orderer votes no more, also after a power cut',
      );
      administrator.lies.clear();
      administrator.lies.set(
        0,
        reportInstead(() => forgeBlock(orderers[0]!, [clients.createEnvelope()])),
      );
      await administrator.restart();
      await scenario.recover();
      const [stored] = await administrator.during(
        scenario.channelOf(1).services.store.blocks(2, 1, 1),
      );
      t.ok(Buffer.from(stored!).equals(signed!));
      t.ok(
        scenario.channelOf(1).config.block > 2,
        'its epoch may have been used, so another follows',
      );
    },
  );

  t.test(
    `restart, ${faultModel}: without hardened, no block is certified that one orderer refuses`,
    async (t) => {
      const { scenario, administrator, killAllAndKeep } = await start(faultModel, {
        settings: { hardened: false },
      });
      const { orderers, clients } = scenario;
      killAllAndKeep(1);
      administrator.lies.set(
        0,
        reportInstead(() => forgeBlock(orderers[0]!, [clients.createEnvelope()])),
      );
      // The liar has voted with it meanwhile, or has given it a certified block.
      administrator.lies.set(1, refuse('sign'));
      await t.rejects(administrator.restart(), /Consenter 2 has not signed/);
      t.equal(scenario.heightOf(0), 2);
    },
  );
}

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  for (const moment of ['report', 'announce'] as const) {
    const name = `a liar that completes a quorum during its ${moment} displaces no answer`;
    t.test(`restart, ${faultModel}: ${name}`, async (t) => {
      let isHiding = false;
      const hideSignatures: Attack = () => ({
        transformSent: (_, sent) => (isHiding && isFrame(sent, 'blockSignature') ? [] : [sent]),
      });
      const { scenario, administrator } = await start(faultModel, {}, hideSignatures);
      const { cluster, clients, orderers } = scenario;
      const [, ...others] = orderers.map(({ id }) => id);
      const pass = (ms: number) =>
        new Promise<void>((resolve) => cluster.eventQueue.schedule(ms, resolve));
      let answersDuringLie: number | undefined;
      const voteOnce = async (): Promise<void> => {
        if (isHiding) return;
        isHiding = true;
        await pass(20);
        for (const peer of others.slice(0, -1)) cluster.epochNetworks.connect(0, peer);
        const answersBefore = cluster.checker.answeredPlaces.length;
        void clients.submitOne(orderers[1]!, 'decided');
        await pass(150);
        answersDuringLie = cluster.checker.answeredPlaces.length - answersBefore;
        for (const peer of others) cluster.epochNetworks.disconnect(0, peer);
        // Until the others have noticed that no quorum votes.
        await pass(500);
      };
      for (const peer of others) cluster.epochNetworks.disconnect(0, peer);
      const wiped = orderers.at(-1)!;
      wiped.kill(false);
      wiped.mayHaveAmnesia = true;
      wiped.storage.wipe();
      wiped.start();
      // Otherwise the block would be certified with the request for a new epoch.
      for (const peer of others.slice(0, -1)) cluster.epochNetworks.disconnect(wiped.id, peer);
      administrator.lies.set(0, async (step, truthful) => {
        if (step.kind === moment) await voteOnce();
        return changeState({ isRecovering: true })(step, truthful);
      });
      t.match(await administrator.restart(), { next: 'restart', losses: { length: 0 } });
      t.equal(answersDuringLie, moment === 'report' ? 1 : 0, 'no quorum votes after the reports');
      await scenario.recover();
    });
  }
}

t.test('restart: the block is durable when the administrator forgets it', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await start('byzantine');
  killAllAndKeep(0);
  await administrator.restart();
  for (const { channel } of scenario.orderers) t.equal(channel!.services.store.durableHeight, 3);
});

t.test(
  'restart: an orderer that has stopped voting names no place that is only decided',
  async (t) => {
    const { scenario, administrator } = await start('byzantine');
    scenario.orderers[3]!.isAbstaining = true;
    const { admission } = scenario.channelOf(3);
    const list = encodeList([scenario.clients.createEnvelope()]);
    const submitted = admission.submit(list, { wait: 'decided', timeoutMs: 60_000 });
    scenario.channelOf(3).abstain();
    t.match((await administrator.during(submitted))?.item(0), { status: 'certified' });
  },
);

t.test('restart: a gap stops it if more orderers report one than may lie', async (t) => {
  const { administrator, killAllAndKeep } = await start('byzantine');
  killAllAndKeep(0, 1);
  const report = { blocks: [], doubt: { why: 'a gap', transactions: [] } };
  for (const id of [0, 1])
    administrator.lies.set(
      id,
      changeAnswer('report', () => ({ report })),
    );
  t.match(await administrator.restart([1]), { next: 'stop', losses: [{ id: 1 }, { id: 2 }] });
  administrator.lies.delete(0);
  t.match(await administrator.restart(), { next: 'restart', disregarded: [{ id: 2 }] });
  t.match(administrator.printed.join(), /consenter 2 .*a gap. Nothing proves/);
});

t.test('restart: no block is kept beyond the end of a report that has more', async (t) => {
  const { administrator, answer, killAllAndKeep, expectKept } = await start('byzantine');
  for (let count = 0; count < 2; count++) await answer(0, 'decided');
  killAllAndKeep(0, 1);
  administrator.lies.set(
    1,
    changeAnswer('report', ({ report }) => ({
      report: { blocks: report!.blocks.slice(0, 1), hasMore: true },
    })),
  );
  const stopped = await administrator.findStoppedChannel();
  t.equal(
    (await administrator.during(stopped.peers[0]!.ask({ kind: 'report' }))).report!.blocks.length,
    2,
  );
  const plan = await administrator.during(planRestart(stopped, []));
  t.match(plan, { kept: { length: 1 }, losses: { length: 0 } });
  await expectKept(t);
});

t.test('restart: a client is not told that a displaced block is certified', async (t) => {
  const { scenario, administrator } = await start('crash');
  const { cluster, clients, orderers } = scenario;
  const { admission } = scenario.channelOf(1);
  const submitted = admission.submit(encodeList([clients.createEnvelope()]), {
    wait: 'decided',
    timeoutMs: 0,
  });
  await scenario.waitUntil(
    'it is decided',
    () => scenario.channelOf(1).state.chain.height > 2,
    0.01,
  );
  for (const orderer of [orderers[0]!, orderers[2]!]) {
    orderer.kill(false);
    orderer.mayHaveAmnesia = true;
    orderer.storage.wipe();
  }
  // The checker knows no accepted loss.
  for (const { id } of orderers) cluster.faultyIds.add(id);
  const { pending } = (await submitted)!.runs[0]!;
  let epochAtAnswer: number | undefined;
  pending.whenReached('certified', () => {
    epochAtAnswer = scenario.channelOf(1).config.block;
  });
  for (const orderer of orderers) orderer.start();
  for (const { id } of orderers)
    administrator.lies.set(
      id,
      changeAnswer('report', () => ({ report: { blocks: [] } })),
    );
  await administrator.restart();
  await scenario.waitUntil('it is ordered again', () => epochAtAnswer !== undefined);
  t.equal(epochAtAnswer, 2, 'in the epoch of the restart block');
});

for (const faultModel of faultModelNames) {
  t.test(`start, ${faultModel}: a ledger that is ahead of the journal is an alarm`, async (t) => {
    const { scenario, answer } = await start(faultModel);
    const orderer = scenario.orderers[0]!;
    // The blocks are not on this disk, so they stay.
    const restore = orderer.storage.disk.snapshot();
    await answer(0, 'certified');
    await scenario.advance(500);
    for (const each of scenario.orderers) each.kill();
    restore('image');
    orderer.mayHaveAmnesia = true;
    orderer.start();
    await scenario.waitUntil('it has started', () => orderer.channel !== undefined);
    t.ok(scenario.replicaOf(0).recovering);
  });
}
