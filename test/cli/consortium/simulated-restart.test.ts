/** A consortium restarts although one member lies in its answers and in the file. That is the member of orderer 4. */
import t from 'tap';
import { Failure } from '../../../base/failure.ts';
import {
  completeBlock,
  findStatedBlocks,
  withStatement,
} from '../../../cli/consortium/restart-parts.ts';
import { type RestartTerms, readRestart } from '../../../cli/consortium/restart-terms.ts';
import { approvalBytes } from '../../../ledger/consortium/approvals.ts';
import { Contact } from '../../../orderer/restart/operator/contact.ts';
import {
  changeState,
  forgeBlock,
  reportInstead,
  restartLies,
} from '../../simulation/restart-lies.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { startMembers } from './restarting-members.ts';

const [all, correct, withoutLiar] = [[0, 1, 2, 3], [0, 1, 2], { without: [4] }];

const changed = (file: RestartTerms, changes: Partial<RestartTerms['proposal']>) =>
  readRestart(file.crypto, { ...file.proposal, ...changes }, file.chains);

/** The machines of the orderers 2 and 3 are lost, and their members have confirmed that. */
async function loseTwo() {
  const members = await startMembers();
  const cards = [1, 2].map(members.lose);
  return {
    ...members,
    cards,
    file: await members.approve(await members.propose(3, cards), [1, 2]),
  };
}

t.test('restart by file: two lost machines are replaced, and the file is used once', async (t) => {
  const { join, file, turn, approve, apply } = await loseTwo();
  const first = await turn(file, 0);
  t.match(first, { awaited: [4], terms: { proposal: { parts: { length: 0 } } } });
  const { terms, awaited } = await turn((await turn(first.terms, 3)).terms, 0);
  t.strictSame(awaited, []);
  await t.rejects(apply(await approve(terms, [0, 1, 1]), [0]), /needs 3 members/);
  await apply(await approve(terms, correct), [0, 3, 0]);
  await t.rejects(turn(file, 0), /chain restart since/);
  await join();
});

t.test('restart by file: one member stops no other orderer', async (t) => {
  const { scenario, administrator, parties, ...members } = await startMembers();
  const survey = await members.survey();
  administrator.lies.set(3, changeState({ hasStopped: true, hasVotingQuorum: false }));
  await t.rejects(members.turn(members.draft(survey), 0), /no chain restart is needed/);
  const forged = members.draft(
    survey,
    [1, 2].map((id) => members.cardFor(id, `forged ${id}`)),
  );
  const signature = parties[3]!.member.sign(approvalBytes(forged));
  const approvals = parties.map(({ member }) => ({ key: member.publicKeyPem, signature }));
  await t.rejects(members.turn(changed(forged, { approvals }), 0), /party-1 and party-2 must/);
  await t.rejects(members.approve(changed(forged, { approvals }), [0]), /must confirm/);
  const ask = (kind: 'abstain' | 'report', isFromPeer: boolean) => {
    const keys = [parties[3]!.member, parties[3]!.orderer];
    const contact = new Contact(administrator.lineTo(0, isFromPeer), administrator.machine, keys);
    contact.bind(survey.members[0]!.state);
    return administrator.during(contact.ask({ kind }));
  };
  t.match(await ask('abstain', false), { why: /its own key/ }, 'not even with its token');
  t.match(await ask('abstain', true), { why: /only ask/ });
  t.match(await ask('report', true), { why: /has not stopped/ });
  t.notOk(scenario.replicaOf(0).recovering);
  const alone = withStatement(
    members.draft(survey),
    survey,
    { id: 4, signer: parties[3]!.orderer },
    '',
  );
  await t.rejects(members.approve(alone, [0], [1, 2, 3]), /own orderer .*not stopped/);
});

t.test('restart by file: a liar cannot cut the chain, or block the restart', async (t) => {
  const { join, parties, printed, file, turn, goRound, approve, apply } = await loseTwo();
  const { config } = file.chains[0]!;
  const cut = (terms: RestartTerms, id: number) =>
    withStatement(
      terms,
      { config, newestBlock: config.bytes },
      { id, signer: parties[3]!.orderer },
      '',
    );
  await t.rejects(approve(cut(cut(file, 4), 1), [1]), /ended .*main at party-0/);
  t.match(await turn(file, 0), { awaited: [4] });
  const ready = cut(await goRound(file, [0], withoutLiar), 4);
  await t.rejects(approve(ready, [1]), /at party-3/);
  await apply(await approve(ready, correct, [4]), [0, 3]);
  t.match(printed.join('\n'), /Continues main after block 1 .*known only to party-3/s);
  await join();
});

t.test('restart by file: a liar that is left out cannot pass for a voter', async (t) => {
  const { join, lose, propose, goRound, approve, apply } = await startMembers();
  const cards = [lose(1)];
  await t.rejects(propose(0, cards), /no chain restart is needed\.$/);
  await t.rejects(propose(0, [], { without: [2] }), /closes the port/);
  const file = await approve(await propose(0, cards, withoutLiar), [1]);
  await apply(await approve(await goRound(file, [0, 2], withoutLiar), correct, [4]), [0, 2, 3]);
  await join();
});

t.test('restart by file: a member signs one block for each restart', async (t) => {
  const { scenario, stated, killAllAndKeep, propose, turn, goRound, approve, apply } =
    await startMembers();
  killAllAndKeep(0, 3);
  const [file, rival] = [await propose(0), await propose(3)];
  const signed = await approve(await goRound(file, all), [0, 1]);
  await t.rejects(turn(rival, 0), /stopped for an earlier chain restart/);
  for (const record of stated) await record.forget();
  await t.rejects(approve(await goRound(rival, all), [1]), /signed another chain restart/);
  for (const record of stated) await record.forget();
  for (const id of all) await turn(file, id);
  await apply(await approve(signed, [2]), all);
  await scenario.recover();
  await scenario.advance(1_000);
  killAllAndKeep(0, 3);
  await apply(await approve(await goRound(await propose(0), all), correct), all);
  await scenario.recover();
});

t.test('restart by file: the file of an earlier restart does not undo a statement', async (t) => {
  const { scenario, killAllAndKeep, propose, turn, goRound, approve, apply } = await startMembers();
  killAllAndKeep(0, 3);
  const earlier = await approve(await goRound(await propose(0), all), correct);
  await apply(earlier, all);
  await scenario.recover();
  await scenario.advance(1_000);
  killAllAndKeep(0, 3);
  const [file, rival] = [await propose(0), await propose(3)];
  await goRound(file, all);
  await apply(earlier, [0]);
  await t.rejects(turn(rival, 0), /stopped for an earlier chain restart/);
});

t.test('restart by file: a channel that lists the cards already is not stopped', async (t) => {
  const { join, cards, file, propose, goRound, approve, apply } = await loseTwo();
  await apply(await approve(await goRound(file, [0, 3]), correct), [0, 3]);
  await join();
  await t.rejects(propose(0, cards), /no chain restart is needed/);
});

t.test('restart by file: a restored orderer does not vote again in the same epoch', async (t) => {
  const { scenario, join, file, stated, printed, turn, goRound, approve, apply } = await loseTwo();
  const signed = await approve(await goRound(file, [0, 3]), correct);
  const orderer = scenario.orderers[0]!;
  const restore = orderer.storage.snapshot();
  orderer.kill();
  orderer.mayHaveAmnesia = true;
  restore('files');
  await scenario.startAndWait(0);
  await stated[0]!.forget();
  await t.rejects(turn(file, 0), /before its last start/);
  await apply(signed, [0, 3]);
  t.strictSame(
    [0, 3].map((id) => scenario.replicaOf(id).recovering),
    [true, false],
  );
  t.equal(printed.filter((line) => line.includes('has started again')).length, 1);
  await join();
});

t.test('restart by file: the signers read what too few are left to keep', async (t) => {
  const { scenario, answer, lose, propose, approve, goRound, ...members } = await startMembers();
  await answer(0, 'decided');
  for (const id of [0, 3]) scenario.orderers[id]!.kill(false);
  const cards = [1, 2].map(lose);
  for (const id of [0, 3]) await scenario.startAndWait(id);
  const file = await approve(await propose(0, cards), [1, 2]);
  await t.rejects(goRound(file, [0, 3]), /--accept-loss 1/);
  const ready = await goRound(file, [0, 3], { acceptedLosses: [1, 4] });
  const liar = { id: 4, signer: members.parties[3]!.orderer };
  members.printed.length = 0;
  await approve(withStatement(ready, await members.survey(), liar, '\x1b[2J\n'.repeat(999)), [1]);
  t.match(members.printed.join('\n'), `transaction ${members.lastAnswer()}`);
  t.ok(members.printed.length < 99 && !members.printed.join().includes('\x1b'));
});

t.test('restart by file: the signers read what was given up in an earlier turn', async (t) => {
  const { scenario, administrator, turn, printed, ...members } = await startMembers();
  members.killAllAndKeep(1);
  const file = await members.propose(0);
  for (const id of [1, 2, 3]) await turn(file, id);
  const forge = () => forgeBlock(scenario.orderers[3]!, [scenario.clients.createEnvelope()]);
  for (const id of [2, 3]) administrator.lies.set(id, reportInstead(forge));
  await turn(file, 0, { acceptedLosses: [4] });
  administrator.lies.clear();
  await turn(file, 1, withoutLiar);
  const ready = await members.goRound(await members.propose(0), all);
  printed.length = 0;
  await members.approve(ready, [2]);
  t.match(printed.join('\n'), /consenter 4 .*been answered/);
  t.match(printed.join('\n'), /journal of party-3/);
});

for (const name of ['reports a valid block of its own', 'refuses sign']) {
  t.test(`restart by file: keeps each answer although a member ${name}`, async (t) => {
    const { scenario, administrator, answer, goRound, ...members } = await startMembers();
    await answer(1, 'decided');
    await answer(1, 'certified');
    members.crashAllAndKeep(1);
    const file = await members.propose(0);
    for (const id of [0, 2, 3]) await members.turn(file, id);
    administrator.lies.set(3, restartLies[name]!(scenario.orderers[3]!, scenario.clients));
    for (const id of [1, 2, 0, 1])
      await members.turn(file, id).catch((error) => t.type(error, Failure));
    const ready = await goRound(file, correct, withoutLiar);
    await members.apply(await members.approve(ready, correct, [4]), correct);
    t.ok(scenario.cluster.eventCounts.has('voted blocks kept'));
    await scenario.recover();
  });
}

t.test('restart by file: a liar splits neither the tips to copy nor the signers', async (t) => {
  const { scenario, administrator, turn, ...members } = await startMembers();
  members.killAllAndKeep(1);
  const file = await members.propose(0);
  administrator.lies.set(2, changeState({ namedTip: 'f'.repeat(64) }));
  await t.rejects(turn(file, 0), /consenter 3 .*another chain/);
  administrator.lies.clear();
  for (const id of [1, 2, 3]) await turn(file, id);
  const forge = () => forgeBlock(scenario.orderers[3]!, [scenario.clients.createEnvelope()]);
  administrator.lies.set(3, reportInstead(forge));
  await turn(file, 0);
  await t.rejects(turn(file, 1, { acceptedLosses: [1] }), /1 has not accepted .*blocks/);
  const ready = await members.goRound(file, correct, withoutLiar);
  await members.apply(await members.approve(ready, correct, [4]), correct);
  await scenario.recover();
});

t.test('restart by file: a changed byte never makes another block', async (t) => {
  const { file, goRound, approve } = await loseTwo();
  const signed = await approve(await goRound(file, [0, 3]), correct);
  const random = new SeededRandom(1n, 'restart files');
  const damage = (bytes: Uint8Array) => {
    const at = random.below(bytes.length);
    return random.chance(0.2)
      ? bytes.slice(0, at)
      : bytes.with(at, bytes[at]! ^ (1 + random.below(255)));
  };
  const { terms, parts } = signed.proposal;
  for (let count = 0; count < 100; count++) {
    const complete = (each: RestartTerms) => completeBlock(each, each.stopped[0]!);
    t.throws(() => complete(changed(signed, { terms: damage(terms) })), Failure);
    t.strictSame(
      findStatedBlocks(changed(signed, { parts: parts.map(damage) }), signed.stopped[0]!),
      [],
    );
  }
});

t.test('restart by file: the messages lead on after a reboot between two statements', async (t) => {
  const { scenario, stated, killAllAndKeep, propose, turn, goRound, approve, apply } =
    await startMembers();
  killAllAndKeep(0, 3);
  let file = await propose(0);
  // Each turn either stops an orderer, or makes its statement. Orderer 4 is the first that can make one.
  for (const id of all) file = (await turn(file, id)).terms;
  scenario.orderers[0]!.kill();
  await scenario.startAndWait(0);
  await t.rejects(turn(file, 0), /never take part in it.*given up.*consortium propose restart/);
  const next = await propose(0);
  await t.rejects(turn(next, 3), /If it was given up before anyone signed.*remove/);
  for (const record of stated) await record.forget();
  await apply(await approve(await goRound(next, all), correct), all);
  await scenario.recover();
});
