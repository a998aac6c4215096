/** No claim of a liar stops an operator's restart or displaces an answer, and no liar can speak for another orderer. */
import t from 'tap';
import { fromBase64, toBase64 } from '../../base/text.ts';
import {
  type Answer,
  encodeRequest,
  nonceOfAnswer,
  type StepRequest,
} from '../../orderer/restart/steps.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import { switchFastPath } from './reconfigure.ts';
import {
  changeAnswer,
  changeState,
  forgeBlock,
  refuse,
  reportInstead,
  restartLies,
  withOrder,
} from './restart-lies.ts';
import { startChannel } from './restart-scenario.ts';

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  t.test(
    `restart, ${faultModel}: a proved block is kept even if all losses are accepted`,
    async (t) => {
      const { scenario, administrator, answer, crashAllAndKeep } = await startChannel(faultModel);
      await answer(1, 'certified');
      crashAllAndKeep(1);
      const forge = () => forgeBlock(scenario.orderers[0]!, [scenario.clients.createEnvelope()]);
      administrator.lies.set(0, reportInstead(forge));
      t.match(await administrator.restart('all'), { next: 'restart', losses: { length: 0 } });
      await scenario.recover();
    },
  );
}

for (const [wait, sequence] of [
  ['decided', 1_000],
  ['certified', 2],
] as const) {
  t.test(`restart: a liar cannot give a ${wait} block another time or sequence`, async (t) => {
    const { scenario, administrator, answer, crashAllAndKeep, expectKept } =
      await startChannel('byzantine');
    const { timeMs } = scenario.channelOf(0).state;
    for (let count = 0; count < 2; count++) await answer(1, wait);
    crashAllAndKeep(0, 1);
    const change = ({ report }: Answer): Answer => {
      const block = withOrder(fromBase64(report!.blocks[0]!.block)!, {
        sequence,
        ...(wait === 'certified' && { timeMs }),
      });
      return { report: { blocks: [{ block: toBase64(block), rank: 0 }] } };
    };
    administrator.lies.set(0, changeAnswer('report', change));
    const stopped = await administrator.findStoppedChannel();
    const { report } = await administrator.during(stopped.peers[1]!.ask({ kind: 'report' }));
    const { kept } = await administrator.during(administrator.open().plan(stopped));
    t.strictSame(
      kept.map(toBase64),
      report!.blocks.map(({ block }) => block),
    );
    await expectKept(t);
  });
}

t.test('restart: one orderer that claims a voting quorum does not end it', async (t) => {
  const { cluster, orderers } = (await startChannel('byzantine')).scenario;
  for (const lost of orderers.slice(2)) lost.endForGood('dead');
  const administrator = new SimulatedAdministrator(cluster, orderers.slice(0, 2));
  administrator.lies.set(0, changeState({ hasVotingQuorum: true }));
  t.match(await administrator.restart(), { next: 'restart' });
});

t.test('restart: a liar cannot answer for an intact orderer that is down', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await startChannel('byzantine');
  killAllAndKeep(1);
  for (const { id } of scenario.orderers) await scenario.startAndWait(id);
  scenario.orderers[1]!.endForGood('dead');
  const second = new SimulatedAdministrator(scenario.cluster);
  second.lies.set(0, changeState({ consenter: 2 }));
  administrator.relays.set(1, (request) => second.send(0, request));
  t.match(await administrator.during(administrator.open().surveyor.survey()), { missing: [2] });
});

t.test('restart: a liar that relays steps as its own questions gets no refusal', async (t) => {
  const { administrator, answer, crashAllAndKeep, expectKept } = await startChannel('byzantine');
  await answer(1, 'certified');
  crashAllAndKeep(1);
  administrator.relays.set(1, (request) => administrator.send(1, request, true));
  await t.rejects(administrator.restart(), /2 has not stopped/);
  administrator.relays.clear();
  await expectKept(t);
});

for (const kind of ['block', 'report', 'abstain'] as const) {
  t.test(
    `restart: a liar that relays for the intact orderer cannot forge its ${kind}`,
    async (t) => {
      const { scenario, administrator, answer, killAllAndKeep } = await startChannel('byzantine');
      await answer(1, 'certified');
      killAllAndKeep(1);
      const { keys } = scenario.cluster;
      administrator.relays.set(1, async (request, step) => {
        if (step.kind !== kind) return administrator.send(1, request);
        if (kind === 'report')
          return { ...(await administrator.send(1, request)), report: { blocks: [] } };
        // A true answer without content, to another question with the same nonce.
        const { nonce } = step as StepRequest;
        const other = {
          kind: 'block',
          number: 99,
          nonce,
          consenter: 0,
          challenge: '',
          serial: 0,
        } as const;
        return administrator.send(1, encodeRequest(keys, other, []));
      });
      if (kind === 'block') {
        for (const { id } of scenario.orderers) await scenario.startAndWait(id);
        t.match(await administrator.during(administrator.open().surveyor.survey()), {
          missing: [2],
        });
        return;
      }
      const outcome = await administrator.restart().catch((error: Error) => error);
      t.match(
        outcome,
        kind === 'abstain'
          ? { message: /2 has not stopped voting/ }
          : { next: 'stop', losses: [{ id: 2 }] },
      );
      t.notMatch(
        nonceOfAnswer(keys, Uint8Array.of(1), {}),
        /^[0-9a-f]+$/,
        'no reader gets a claim for this nonce',
      );
    },
  );
}

t.test(
  'restart: an order counts only with an approval for this orderer, epoch and start',
  async (t) => {
    const { scenario, administrator } = await startChannel('byzantine');
    const { keys, client, signers } = scenario.cluster;
    const send = (changes: Partial<StepRequest>, signer = client) => {
      const request = {
        kind: 'abstain',
        nonce: '',
        consenter: 2,
        challenge,
        serial: 5,
        ...changes,
      } as const;
      return administrator.during(administrator.send(1, encodeRequest(keys, request, [signer])));
    };
    const readChallenge = async () => (await send({ kind: 'state' })).state!.challenge;
    let challenge = '';
    const ofEarlierStart = await readChallenge();
    scenario.orderers[1]!.kill();
    await scenario.startAndWait(1);
    challenge = await readChallenge();
    for (const kind of ['follow', 'abstain', 'announce', 'append'] as const)
      t.match(await send({ kind }, signers[0]), { why: /0 administrators/ });
    const next = await administrator.during(forgeBlock(scenario.orderers[1]!, []));
    const blocks = [scenario.cluster.genesisBlock, next];
    t.match(await send({ kind: 'append', blocks }, signers[0]), { why: /0 administrators/ });
    t.match(await send({ consenter: 1 }), { why: /another orderer/ });
    t.match(await send({ challenge: ofEarlierStart }), { why: /another orderer/ });
    t.equal((await send({ kind: 'follow', serial: 6 })).why, undefined);
    t.match(await send({}), { why: /overtaken/ });
    switchFastPath(scenario.cluster);
    await scenario.waitUntil('an epoch begins', () => scenario.channelOf(1).config.block > 0);
    t.match(await send({ serial: 7 }), { why: /another orderer, epoch/ });
    t.match(await send({ kind: 'follow', tip: 'ab', serial: 7 }), { why: /epoch/ });
    t.notOk((await send({ kind: 'follow', serial: 7 })).why, 'a revocation holds in each epoch');
    t.notOk(scenario.replicaOf(1).recovering);
    t.match(await administrator.restart(), { next: 'nothing' });
  },
);

t.test(
  'restart: the administrator signs no successor of an older block that a liar shows',
  async (t) => {
    const { scenario, administrator, answer, killAllAndKeep } = await startChannel('byzantine');
    await answer(1, 'certified');
    await scenario.advance(500);
    const older = await administrator.during(scenario.channelOf(0).services.store.blocks(1, 1, 1));
    killAllAndKeep(0, 1);
    administrator.lies.set(
      0,
      changeAnswer('block', () => ({ blocks: older.map(toBase64) })),
    );
    t.match(await administrator.restart(), { next: 'restart' });
    await scenario.recover();
  },
);

t.test('restart: a liar makes no loss of its own block by refusing it', async (t) => {
  const { scenario, administrator, killAllAndKeep } = await startChannel('byzantine');
  killAllAndKeep(1);
  const forge = () => forgeBlock(scenario.orderers[0]!, [scenario.clients.createEnvelope()]);
  administrator.lies.set(0, (step, truthful) =>
    refuse('check')(step, () => reportInstead(forge)(step, truthful)),
  );
  // As if the time of the block were still ahead of this orderer's clock.
  administrator.lies.set(2, refuse('check'));
  t.match(await administrator.restart(), { next: 'restart', losses: { length: 0 } });
});

for (const name of [
  'reports a gap',
  'says that it cannot read its ledger',
  'makes blocks up for ever',
  'calls every block invalid',
  'shows a block without a certificate',
  'refuses abstain',
  'ignores sign',
]) {
  t.test(`restart: keeps each answer although an orderer ${name}`, async (t) => {
    const { scenario, administrator, answer, crashAllAndKeep, expectKept } =
      await startChannel('byzantine');
    await answer(1, 'decided');
    await answer(1, 'certified');
    crashAllAndKeep(1);
    administrator.lies.set(0, restartLies[name]!(scenario.orderers[0]!, scenario.clients));
    await expectKept(t);
  });
}
