/** M211–M229: each lets the two-phase protocol fork the chain. */
import type { Mutant } from './mutant.ts';

const core = 'orderer/consensus/two-phase';

export const twoPhaseForks: readonly Mutant[] = [
  {
    id: 'M211',
    bug: 'decide: votes of different views add up',
    file: `${core}/deciding`,
    was: 'other.votedView === view && other.sequence >= sequence)\n                votes++;\n        if (votes < quorum)\n            continue;\n        const voters = reports.filter((other) => other.votedView === view &&',
    becomes:
      'other.sequence >= sequence) votes++; if (votes < quorum) continue; const voters = reports.filter((other) =>',
  },
  {
    id: 'M212',
    bug: 'proof: its reports may be of different views',
    file: `${core}/reports`,
    was: 'votedView === reports[0]?.votedView',
    becomes: 'true',
  },
  {
    id: 'M213',
    bug: 'proof: one replica may be in it twice',
    file: `${core}/reports`,
    was: 'replica > (reports[index - 1]?.replica ?? -1)',
    becomes: 'true',
  },
  {
    id: 'M214',
    bug: 'proof: needs no quorum',
    file: `${core}/reports`,
    was: 'reports.length < quorum',
    becomes: 'reports.length < 1',
  },
  {
    id: 'M215',
    bug: 'proof: decides up to the highest of its sequences',
    file: `${core}/deciding`,
    was: 'b.sequence < a.sequence ? b : a',
    becomes: 'b.sequence > a.sequence ? b : a',
  },
  {
    id: 'M216',
    bug: 'decide: a backup signs the block with its vote, whatever the quorum',
    file: `${core}/deciding`,
    was: 'if (votes < quorum)',
    becomes: 'if (votes < Math.min(2, quorum))',
  },
  {
    id: 'M217',
    bug: 'vote: for a sequence above a config in the same chain',
    file: `${core}/completeness`,
    was: "link.proposal.content === 'config' && sequence < vote.sequence",
    becomes: 'false',
  },
  {
    id: 'M218',
    bug: 'vote: for a sequence above the config that has ended the epoch',
    file: `${core}/completeness`,
    was: ' && !isBlockedByConfig(state, decided + 1)',
    becomes: '',
  },
  {
    id: 'M219',
    bug: 'propose: above an undecided config',
    file: `${core}/completeness`,
    was: "assignedView === state.view && proposal.content === 'config'",
    becomes: 'false',
  },
  {
    id: 'M220',
    bug: "crash: the early proposal counts as the primary's vote",
    file: `${core}/proposals`,
    was: "recordVote(state, { replica: from, view, votedView: view, sequence, head, signature: '' });",
    becomes:
      "recordVote(state, state.reports[from] = { replica: from, view, votedView: view, sequence, head, signature: '' });",
  },
  {
    id: 'M221',
    bug: 'crash: a restarted primary proposes in its view',
    file: `${core}/restore`,
    was: 'state.restoredView = state.view;',
    becomes:
      'state.restoredView = -1; state.proposed = state.own.sequence; state.proposedHead = state.own.head;',
  },
  {
    id: 'M222',
    bug: 'crash: a proposal overtakes the record of its view',
    file: `${core}/wire/records`,
    was: "changesView: ({ kind }) => kind === 'view'",
    becomes: 'changesView: () => false',
  },
  {
    id: 'M223',
    bug: 'crash: the first proposal of the epoch overtakes its record',
    file: `${core}/proposals`,
    was: 'const isEarly = mayProposeEarly(state);',
    becomes: 'const isEarly = true;',
  },
  {
    id: 'M224',
    bug: 'crash: a vote is sent without a record',
    file: `${core}/counter-calls`,
    was: 'changesView || config.localCounter !== undefined',
    becomes: 'changesView',
  },
  {
    id: 'M225',
    bug: 'crash: a restart forgets the last report',
    file: `${core}/restore`,
    was: 'recordOwnReport(state, own);',
    becomes: ';',
  },
  {
    id: 'M226',
    bug: 'crash: a trim of the journal loses the last report',
    file: `${core}/restore`,
    was: "[{ kind: 'view', report: state.own }, ...suspicionRecords(state)]",
    becomes: '[]',
  },
  {
    id: 'M227',
    bug: 'crash: an old copy of the journal is not detected',
    file: `${core}/reports`,
    was: 'peer.lastVoted = Math.max(peer.lastVoted, sequence);',
    becomes: ';',
  },
  {
    id: 'M228',
    bug: 'hybrid: the signature of a report is not verified',
    file: `${core}/reports`,
    was: 'reports.every(config.isAuthentic)',
    becomes: 'true',
  },
  {
    id: 'M229',
    bug: 'hybrid: only the first report of a proof is verified',
    file: `${core}/reports`,
    was: 'reports.every(config.isAuthentic)',
    becomes: 'config.isAuthentic(reports[0])',
  },
];
