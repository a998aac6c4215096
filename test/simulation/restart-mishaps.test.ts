/** A restart goes on without an orderer that may be a liar. So no mishap may make a correct one look like that. */
import t from 'tap';
import { toBase64 } from '../../base/text.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { unknownIndex } from '../../ledger/types.ts';
import { addSignatures, decodeSignatures } from '../../orderer/restart/certify-blocks.ts';
import { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import { Contact, type Line, pause } from '../../orderer/restart/operator/contact.ts';
import { Surveyor } from '../../orderer/restart/operator/survey.ts';
import { planRestart } from '../../orderer/restart/restart-plan.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import { submitChange, switchHardened } from './reconfigure.ts';
import {
  changeAnswer,
  changeState,
  forgeBlock,
  reportInstead,
  restartLies,
} from './restart-lies.ts';
import { startChannel } from './restart-scenario.ts';

/** Only the journal of orderer 1 has the last answer, and block 1 of its ledger is damaged. */
async function damageIntactOrderer() {
  const { scenario, administrator, answer, crashAllAndKeep, expectKept } = await startChannel(
    'byzantine',
    { settings: { checkpointInterval: 4, window: 8, depth: 4 } },
  );
  // After a checkpoint, the journal no longer has block 1.
  for (let count = 0; count < 5; count++) await answer(1, 'certified');
  await scenario.advance(500);
  await answer(1, 'certified');
  crashAllAndKeep(1);
  await administrator.findStoppedChannel();
  /** Returns the function that repairs the block. */
  function damage(id: number) {
    const { store } = scenario.channelOf(id).services;
    const { block, blocks } = store;
    store.block = async (number) => (number === 1 ? { kind: 'damaged', why: '' } : block(number));
    store.blocks = async (from, ...rest) => (from <= 1 ? [] : blocks(from, ...rest));
    return () => void Object.assign(store, { block, blocks });
  }
  return { scenario, administrator, expectKept, damage, repair: damage(1) };
}

t.test('restart: waits for the repair of a ledger, and stops if nobody has a copy', async (t) => {
  const { scenario, administrator, expectKept, damage, repair } = await damageIntactOrderer();
  // As if the journal repeated a transaction, so that its blocks depend on the ledger.
  administrator.lies.set(
    1,
    changeAnswer('report', ({ report }) => ({
      report: { ...report!, ...(report!.isLedgerUnreadable && { blocks: [] }) },
    })),
  );
  const otherRepairs = [2, 3].map(damage);
  t.match(await administrator.restart(), { next: 'stop', losses: [{ id: 2, why: /damaged/ }] });
  for (const each of otherRepairs) each();
  scenario.cluster.eventQueue.schedule(5_000, repair);
  await expectKept(t);
});

t.test('restart: an orderer with a damaged ledger still reports its answer', async (t) => {
  const { administrator } = await damageIntactOrderer();
  const plan = await administrator.during(
    planRestart(await administrator.findStoppedChannel(), []),
  );
  t.match(plan, { kept: { length: 1 }, mayGoOn: true, repairing: [2] });
});

t.test('restart: a report ends although the search for a repetition meets damage', async (t) => {
  const { scenario, administrator, answer, crashAllAndKeep } = await startChannel('byzantine', {
    settings: { blockEnvelopesMax: 10, duplicateWindow: 10 },
  });
  for (let count = 0; count < 12; count++) await answer(1, 'certified');
  await scenario.advance(500);
  await answer(1, 'certified');
  crashAllAndKeep(1);
  const { peers } = await administrator.findStoppedChannel();
  const { store } = scenario.channelOf(1).services;
  store.transaction = async () => ({ block: 1, index: unknownIndex });
  const { report } = await administrator.during(peers[1]!.ask({ kind: 'report' }));
  t.match(report, { isLedgerUnreadable: true, blocks: { length: 1 } });
});

t.test(
  'restart: is finished if the orderers have begun the epoch before they answer',
  async (t) => {
    const { scenario, administrator, killAllAndKeep } = await startChannel('byzantine');
    killAllAndKeep(1);
    // Their first answers are lost, and the command repeats an order for the epoch that has ended.
    for (const id of [1, 2])
      administrator.relays.set(id, async (request, { kind }) => {
        const answer = await administrator.send(id, request);
        if (kind !== 'append') return answer;
        administrator.relays.delete(id);
        throw new Error('the connection is closed');
      });
    t.match(await administrator.restart(), { next: 'restart' });
    await scenario.recover();
  },
);

for (const isProved of [true, false]) {
  t.test(
    `restart: a liar and a slow clock drop no ${isProved ? 'proved' : 'unproved'} block`,
    async (t) => {
      const { scenario, administrator, answer, crashAllAndKeep, expectKept } =
        await startChannel('byzantine');
      const { cluster, orderers, clients } = scenario;
      // After this pause, the slow clock is not behind the ledger.
      if (isProved) await scenario.advance(10_000);
      else
        administrator.lies.set(
          1,
          changeAnswer('report', ({ report }) => ({
            report: { blocks: report!.blocks.map(({ block, rank }) => ({ block, rank })) },
          })),
        );
      await answer(1, 'certified');
      crashAllAndKeep(1);
      const clocks = cluster.profile.clocks as number[];
      clocks[2] = -10_000;
      administrator.lies.set(0, restartLies['calls every block invalid']!(orderers[0]!, clients));
      t.match(await administrator.restart(), { next: 'stop', losses: [{ id: 2, why: /clock/ }] });
      clocks[2] = 0;
      await expectKept(t);
    },
  );
}

t.test('restart: an orderer that has just started again abstains before its report', async (t) => {
  const { scenario, administrator, crashAllAndKeep } = await startChannel('hybrid');
  const { cluster, orderers } = scenario;
  crashAllAndKeep(1);
  let [hasCrashed, mayVote] = [false, true];
  administrator.relays.set(1, async (request, { kind }) => {
    if (kind === 'abstain' && !hasCrashed) {
      hasCrashed = true;
      orderers[1]!.kill(true);
      cluster.eventQueue.schedule(10, () => orderers[1]!.start());
    }
    const answer = await administrator.send(1, request);
    mayVote = answer.report?.mayVote ?? mayVote;
    return answer;
  });
  t.match(await administrator.restart(), { next: 'restart' });
  t.notOk(mayVote);
});

t.test('restart: a ledger that grows during the reports is not left behind', async (t) => {
  const { scenario, administrator, crashAllAndKeep } = await startChannel('hybrid');
  const { orderers, clients } = scenario;
  crashAllAndKeep(1);
  const forge = () => forgeBlock(orderers[0]!, [clients.createEnvelope()]);
  administrator.lies.set(0, reportInstead(forge));
  // An interrupted command has given only the liar the certificate of a kept block.
  const stopped = await administrator.findStoppedChannel();
  const { kept } = await administrator.during(planRestart(stopped, []));
  const signatures = [];
  for (const { ask } of stopped.peers.slice(0, 2)) {
    await administrator.during(ask({ kind: 'abstain' }));
    const { verdict } = await administrator.during(ask({ kind: 'sign', blocks: kept }));
    signatures.push(...decodeSignatures(verdict!.signatures));
  }
  const { bytes } = addSignatures(stopped.config, parseBlock(kept[0]!)!, signatures);
  let reports = 0;
  administrator.lies.set(0, async (step, truthful) => {
    if (step.kind !== 'report') return truthful();
    if (++reports === 2) await orderers[1]!.epochs!.restart.append([bytes]);
    return { report: { blocks: [] } };
  });
  t.match(await administrator.restart(), { next: 'restart' });
  await scenario.recover();
});

t.test('restart: a block that no request can carry does not stop it', async (t) => {
  const { scenario, administrator, crashAllAndKeep } = await startChannel('byzantine');
  crashAllAndKeep(1);
  const stopped = await administrator.findStoppedChannel();
  const block = encodeBlock({
    ...parseBlock(await administrator.during(forgeBlock(scenario.orderers[0]!, [])))!,
    data: [new Uint8Array(25 << 20)],
  });
  const report = { blocks: [{ block: Buffer.from(block).toString('base64'), rank: 0 }] };
  for (const id of [1, 2, 3])
    administrator.lies.set(id, (step, truthful) =>
      step.kind === 'check' ? Promise.reject(new Error('the body is too large')) : truthful(),
    );
  const peers = [{ id: 1, ask: async () => ({ report }) }, ...stopped.peers.slice(1)];
  t.ok((await administrator.during(planRestart({ ...stopped, peers }, []))).mayGoOn);
});

t.test('restart: goes on if a liar claims to have its votes, and does not use them', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await startChannel('byzantine');
  killAllAndKeep(1, 2);
  administrator.lies.set(0, changeState({ isRecovering: false }));
  t.match(await administrator.restart(), { next: 'restart' });
  await scenario.recover();
});

for (const isHardened of [true, false]) {
  const when = isHardened ? 'after' : 'before';
  t.test(
    `restart: ${when} the switch to hardened, an unsigned answer displaces no signed one`,
    async (t) => {
      const { scenario, administrator, answer } = await startChannel('byzantine', {
        settings: { hardened: false },
      });
      const { cluster } = scenario;
      if (isHardened) switchHardened(cluster);
      await scenario.advance(1_000);
      await answer(1, 'certified');
      await scenario.advance(500);
      const { surveyor } = administrator.open();
      const { members, height } = await administrator.during(surveyor.survey());
      const pretended: Line = {
        address: 'liar',
        send: async () => undefined,
        askEarlierVersion: async () => ({
          state: { ...members[1]!.state, height: 1 },
          blocks: [toBase64(cluster.genesisBlock)],
        }),
      };
      const intact: Line = {
        ...pretended,
        address: 'intact',
        send: (request) => administrator.send(1, request),
      };
      const contacts = [pretended, intact, pretended].map(
        (line) => new Contact(line, surveyor.options, []),
      );
      const found = await administrator.during(new Surveyor(surveyor.options, contacts).survey());
      t.strictSame(
        [found.height, found.config.settings.hardened, found.members[0]!.address],
        [height, isHardened, 'intact'],
      );
    },
  );
}

t.test(
  'restart: keeps the blocks of an intact orderer that its own chain has removed',
  async (t) => {
    const { scenario, administrator, answer, killAllAndKeep } = await startChannel('byzantine', {
      n: 5,
    });
    await answer(4, 'certified');
    submitChange(
      scenario.cluster,
      (_, { consenters }) => ({ consenters: consenters.slice(0, 4) }),
      0,
    );
    await scenario.waitUntil('it is removed', () => scenario.channelOf(4).config.block > 0);
    await scenario.advance(500);
    const height = scenario.heightOf(4);
    killAllAndKeep(4);
    // A real orderer that is no consenter takes its number from its settings.
    administrator.lies.set(4, changeState({ consenter: 5 }));
    t.match(await administrator.restart(), { next: 'restart', losses: { length: 0 } });
    t.equal(scenario.heightOf(0), height + 1);
  },
);

t.test(
  'restart: goes on without a lost orderer on request, although the rest claims to vote',
  async (t) => {
    const { cluster, orderers } = (await startChannel('hybrid')).scenario;
    orderers[2]!.endForGood('dead');
    const administrator = new SimulatedAdministrator(cluster, orderers.slice(0, 2));
    t.match(await administrator.restart(), { next: 'nothing' });
    t.match(await administrator.restart([3]), { next: 'restart' });
  },
);

t.test('restart: a liar that relays cannot use up the serials of another orderer', async (t) => {
  const { administrator, killAllAndKeep } = await startChannel('byzantine');
  killAllAndKeep(1);
  await administrator.findStoppedChannel();
  const { surveyor } = administrator.open();
  administrator.lies.set(0, changeState({ serial: Number.MAX_SAFE_INTEGER - 1 }));
  await administrator.during(surveyor.survey());
  administrator.relays.set(0, (request) => administrator.send(1, request));
  const { members } = await administrator.during(surveyor.survey());
  await administrator.during(members[0]!.ask({ kind: 'abstain' }));
  administrator.relays.clear();
  administrator.lies.clear();
  t.match(await administrator.restart(), { next: 'restart' });
});

t.test(
  'restart: the intact orderer is not blamed for a liar that is slow to stop copying',
  async (t) => {
    const { scenario, administrator, killAllAndKeep } = await startChannel('hybrid');
    killAllAndKeep(1);
    await scenario.advance(3_000);
    const { runtime } = administrator.open().surveyor.options;
    // Also a correct orderer forgets the headers that it has read when its order is revoked.
    let seenHeight = 2;
    administrator.lies.set(0, async (step, truthful) => {
      if (step.kind === 'follow' && !step.tip) {
        seenHeight = 0;
        await pause(runtime, 61_000);
      }
      return changeState({ seenHeight })(step, truthful);
    });
    t.match(await administrator.findStoppedChannel(), { height: 2 });
  },
);

t.test('restart: a liar that takes back its progress hides that of no other orderer', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await startChannel('hybrid');
  killAllAndKeep(1);
  await scenario.advance(3_000);
  const { now } = administrator.open().surveyor.options.runtime;
  const startMs = now();
  // Orderer 2 needs 70 s for the headers. The liar first claims to have read them all, and then none.
  for (const id of [0, 2])
    administrator.lies.set(id, async (step, truthful) => {
      const count = Math.floor((now() - startMs) / 35_000);
      if (step.tip && count < 2) return {};
      return changeState({ seenHeight: id === 2 ? count : count === 0 ? 2 : 0 })(step, truthful);
    });
  t.match(await administrator.findStoppedChannel(), { height: 2 });
});

t.test('restart: an orderer that signs kept blocks follows no earlier order', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await startChannel('hybrid');
  killAllAndKeep(1);
  await administrator.findStoppedChannel();
  const { fetchGuard, restart, channel } = scenario.orderers[2]!.epochs!;
  t.ok(fetchGuard.isNamed(channel.services.store.tip));
  // The command of version 0.4 ends the voting in this way.
  await administrator.during(restart.keeper.sign([]));
  t.notOk(fetchGuard.isNamed(channel.services.store.tip));
});

t.test('restart: goes on without the operator who has completed a kept block', async (t) => {
  const { scenario, administrator, answer, killAllAndKeep } = await startChannel('hybrid');
  await answer(1, 'certified');
  killAllAndKeep(1);
  await administrator.findStoppedChannel();
  let file: readonly Uint8Array[] = [];
  const passedOn = {
    read: (height: number) => file.filter((block) => parseBlock(block)!.header.number >= height),
    requireOpen() {},
    async write(blocks: readonly Uint8Array[]) {
      file = blocks;
    },
  };
  const runAt = (id: number) => {
    const operator = new SimulatedAdministrator(scenario.cluster, [scenario.orderers[id]!]);
    const restart = new ChannelRestart(operator.open().surveyor, { print() {}, passedOn });
    return operator.during(restart.keepVotedBlocks(async () => {}));
  };
  t.equal(await runAt(1), 'passed on');
  // This operator signs no restart block, as when the kept block removes its orderer.
  t.match(await runAt(2), { height: 3 });
  await scenario.advance(5_000);
  t.match(await runAt(1), { height: 3 });
});
