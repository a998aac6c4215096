/** The check before a change of the channel, with the reports of orderers as its input. */
import t from 'tap';
import type { ClusterJson, MemberJson } from '../../api/formats/json-types.ts';
import { findVoters as findVotersIn, requireQuorum } from '../../cli/channel/quorum-check.ts';
import type { Responder } from '../../cli/client/responders.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';

/** Orderer `id` reports four members, which vote except for the changes. */
function responder(id: number, changes: Readonly<Record<number, Partial<MemberJson>>> = {}) {
  const members = [1, 2, 3, 4].map((id) => ({
    id,
    connected: true,
    role: 'backup',
    notReady: [],
    notReadyCodes: [],
    ...changes[id],
  }));
  return { id, url: '', cluster: { members } as unknown as ClusterJson };
}

function findVoters(responders: readonly Responder[], model: FaultModelName = 'byzantine', n = 4) {
  const consenters = [1, 2, 3, 4].slice(0, n).map((id) => ({ id }));
  return findVotersIn(responders, { consenters, faultModel: faultModelOf(model, n) });
}

const failing = (code: string, text = 'A reason.') => ({ notReady: [text], notReadyCodes: [code] });

t.test('quorum check: a member that is connected but does not vote does not count', async (t) => {
  t.strictSame(findVoters([responder(1)]), [1, 2, 3, 4]);
  const causes: Partial<MemberJson>[] = [
    { connected: false },
    { role: 'recovering' },
    { role: 'changing' },
    { lacksCounter: true },
    failing('lag'),
  ];
  for (const cause of causes) t.strictSame(findVoters([responder(1, { 4: cause })]), [1, 2, 3]);
  t.strictSame(findVoters([responder(1), responder(4, { 4: failing('history') })]), [1, 2, 3]);
});

const down = { connected: false };

t.test('quorum check: a liar can neither add a voter nor hide one', async (t) => {
  const correct = (changes: Record<number, Partial<MemberJson>>) => [
    responder(1, changes),
    responder(3, changes),
  ];
  t.strictSame(findVoters([responder(2), ...correct({ 4: down })]), [1, 2, 3]);
  t.strictSame(findVoters([responder(2, { 3: down }), ...correct({ 4: down })]), [1, 2, 3]);
  t.strictSame(findVoters([responder(2), responder(1, { 3: down, 4: down })]), [1, 2]);
  t.strictSame(findVoters([responder(2, { 3: { id: 1 }, 4: { id: 9 } })]), [1, 2]);
  const denying = responder(2, { 1: down, 3: down });
  t.strictSame(findVoters([denying, ...correct({})], 'hybrid', 3), [1, 2, 3]);
});

t.test('quorum check: an orderer that is cut off is no witness of itself', async (t) => {
  const cutOff = responder(4, { 1: down, 2: down, 3: down });
  const others = [1, 3].map((id) => responder(id, { 4: down }));
  t.strictSame(findVoters([cutOff, responder(2), ...others]), [1, 2, 3]);
  t.strictSame(findVoters([cutOff, ...others], 'crash'), [1, 2, 3]);
});

t.test('quorum check: the code of a reason decides, and not its sentence', async (t) => {
  const votersWith = (reason: Partial<MemberJson>) => findVoters([responder(1, { 4: reason })]);
  t.strictSame(votersWith(failing('lag', 'It lags behind the quorum.')), [1, 2, 3]);
  t.strictSame(votersWith(failing('quorum', 'Too few vote.')), [1, 2, 3, 4]);
  t.strictSame(votersWith(failing('progress', 'Nothing is ordered.')), [1, 2, 3, 4]);
});

t.test(
  'quorum check: each reason of an earlier version counts, because it has no code',
  async (t) => {
    const earlier = (...notReady: string[]) => ({ notReady, notReadyCodes: undefined }) as never;
    t.strictSame(findVoters([responder(1, { 4: earlier() })]), [1, 2, 3, 4]);
    t.strictSame(findVoters([responder(1, { 4: earlier('A reason.') })]), [1, 2, 3]);
    t.strictSame(findVoters([responder(1), responder(4, { 4: earlier('A reason.') })]), [1, 2, 3]);
  },
);

t.test('quorum check: needs a quorum before the change, and one after it', async (t) => {
  const check = (before: number, after: number) =>
    requireQuorum({
      before: faultModelOf('crash', 5),
      after: faultModelOf('byzantine', 5),
      timeoutMs: 0,
      count: async () => ({ before, after, remedies: ['Start 5.'] }),
    });
  await t.resolves(check(3, 4));
  await t.rejects(check(2, 4), /2 of 5 .*on the change.* 3 .*Start 5/);
  await t.rejects(check(3, 3), /3 of 5 .*sure to vote.* 4 /);
});
