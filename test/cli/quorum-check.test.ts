/** The check before a change of the channel, with the reports of orderers as its input. */
import t from 'tap';
import type { ClusterJson, MemberJson } from '../../api/json-types.ts';
import { findVoters } from '../../cli/channel/quorum-check.ts';

/** Orderer `id` reports four members, which vote except for the changes. */
function responder(id: number, changes: Readonly<Record<number, Partial<MemberJson>>> = {}) {
  const members = [1, 2, 3, 4].map((id) => ({
    id,
    connected: true,
    role: 'backup',
    notReady: [],
    ...changes[id],
  }));
  return { id, url: '', cluster: { members } as unknown as ClusterJson };
}

t.test('quorum check: a member that is connected but does not vote does not count', async (t) => {
  t.strictSame(findVoters([responder(1)]), [1, 2, 3, 4]);
  const causes: Partial<MemberJson>[] = [
    { connected: false },
    { role: 'recovering' },
    { role: 'changing' },
    { lacksCounter: true },
    { notReady: ['It lags behind: its height is 3 of 90.'] },
  ];
  for (const cause of causes) t.strictSame(findVoters([responder(1, { 4: cause })]), [1, 2, 3]);
  const conflict = { notReady: ['The check history fails (another block 7).'] };
  t.strictSame(findVoters([responder(1), responder(4, { 4: conflict })]), [1, 2, 3]);
});
