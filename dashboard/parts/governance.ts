/** The members of a consortium, and the changes of the config with who approved each. */
import { type Column, card, table } from '../../api/pages/layout.ts';
import { type Child, h, link, prose } from '../../api/pages/markup.ts';
import { formatCount, shorten } from '../format.ts';
import type { Governance } from '../ledger/trusted-configs.ts';

const memberColumns: readonly Column<Governance['members'][number]>[] = [
  ['Member', ({ name }) => name],
  ['Orderer', ({ orderer }) => orderer],
  ['Address', ({ address }) => address],
  ['Key', ({ key }) => h('code', shorten(key)), '.wide'],
];

export const drawMembers = ({ members, quorum }: Governance): Child =>
  members.length > 0 &&
  card(
    'Members',
    h('span.note', `${quorum} of ${members.length} decide`),
    table('Members', memberColumns, members),
  );

const historyColumns: readonly Column<Governance['history'][number]>[] = [
  ['Block', ({ block }) => link(`#/blocks/${block}`, formatCount(block))],
  [
    'Change',
    ({ summary, changes }) =>
      h(
        'div.sentences',
        summary,
        changes.map((line) => h('p.note', line)),
      ),
  ],
  ['Date', ({ timeMs }) => timeMs > 0 && new Date(timeMs).toJSON()?.slice(0, 10), '.wide'],
];

export const drawHistory = ({ history, isPasted }: Governance): Child => [
  table('History', historyColumns, history),
  h(
    'p.note',
    prose(
      `The signatures were verified from ${isPasted ? 'what you pasted on the page of a block' : 'the block 0 of this orderer'}. \`verbatim status --history\` asks all orderers, and lists all changes.`,
    ),
  ),
];
