/** The orderers of the channel, the readiness of this one, evidence, and changes as they happen. */

import type { CheckJson, HealthJson } from '../../api/formats/json-types.ts';
import { badge, button, type Column, card, table } from '../../api/pages/layout.ts';
import { type Child, h, link, prose } from '../../api/pages/markup.ts';
import type { Evidence } from '../../ledger/verify/evidence.ts';
import { curlLine, getJson } from '../api.ts';
import { saveFile } from '../dom.ts';
import { formatClock, formatCount, shorten } from '../format.ts';
import type { Governance } from '../ledger/trusted-configs.ts';
import type { Change, Status } from '../monitor.ts';
import { Loaded, loadLedger, type Page, type PageContext } from '../page.ts';
import { drawFaultModel, drawHost, faultModelName } from '../parts/host.ts';
import { drawMember, drawTolerance } from '../parts/member.ts';
import { readTrust } from '../parts/verification.ts';

/** Evidence is rare, and comes with all config blocks. */
const evidenceIntervalMs = 10_000;

export function createOrderersPage({ monitor, signal }: PageContext): Page {
  const health = new Loaded<HealthJson>();
  const evidence = new Loaded<readonly Evidence[]>();
  const governance = new Loaded<Governance>();
  const countEvidence = (id: number) =>
    evidence.value?.filter(({ consenter }) => consenter === id).length ?? 0;
  return {
    section: 'orderers',
    getTitle: () => 'Orderers',
    async refresh(status) {
      const nowMs = performance.now();
      await health.update(`${nowMs}`, status, () => getJson('readyz', signal));
      const period = `${Math.floor(nowMs / evidenceIntervalMs)}`;
      await evidence.update(period, status, () => getJson('v1/evidence', signal));
      await governance.update(status.chain.lastConfigBlock, status, async () =>
        (await loadLedger()).readGovernance(readTrust(status), signal),
      );
    },
    drawAside: drawTolerance,
    draw: (status) => [
      drawSummary(status),
      h(
        'div.members',
        status.cluster.members.map((member) =>
          drawMember(member, status.cluster, countEvidence(member.id)),
        ),
      ),
      governance.value && drawMembers(governance.value),
      h(
        'div.columns',
        card(
          `Readiness of orderer ${status.cluster.self}`,
          health.value &&
            (health.value.status === 'pass'
              ? badge(status.ordering.kind === 'working' ? 'good' : 'plain', 'ready')
              : badge('bad', 'not ready')),
          health.draw(status, ({ checks }) =>
            table('Readiness checks', checkColumns, Object.entries(checks)),
          ),
        ),
        h(
          'div.stack',
          drawFaultModel(status.cluster),
          drawHost(status.cluster),
          drawChanges(monitor.changes),
          card(
            'Evidence',
            undefined,
            evidence.draw(status, (items) => drawEvidence(items, governance.value)),
          ),
        ),
      ),
      card('History', undefined, governance.draw(status, drawHistory)),
    ],
    getCommands: () => ['v1/cluster', 'readyz', 'v1/evidence'].map((path) => curlLine(path)),
  };
}

function drawSummary({ cluster }: Status): Child {
  const { view, primary, role, quorum, n, f, durability, fastPath, strictBlocks } = cluster;
  const model = faultModelName(cluster);
  const figures = [
    ['View', view],
    ['Primary', role === 'changing' ? 'changing …' : `Orderer ${primary}`],
    ['Fault model', model],
    ['Quorum', `${quorum} of ${n}`],
    ['Faults tolerated', f],
    ['Durability', durability],
    ['Fast path', fastPath && model === 'byzantine' ? 'on' : 'off'],
    ['Strict blocks', strictBlocks ? 'on' : 'off'],
    ['Hardened', cluster.hardened ? 'on' : 'off'],
  ] as const;
  return h(
    'dl.card.summary',
    figures.map(([name, value]) => h('div', h('dt', name), h('dd', value))),
  );
}

const checkColumns: readonly Column<readonly [string, CheckJson]>[] = [
  ['Check', ([name]) => name],
  [
    'Observed',
    ([, { status, observed, limit, hint }]) => [
      observed,
      limit !== undefined && h('span.note', ` (limit: ${limit})`),
      status === 'fail' && hint !== undefined && h('p.note', prose(`${hint}`)),
    ],
  ],
  ['Result', ([, { status }]) => badge(status === 'pass' ? 'good' : 'bad', status), '.number'],
];

function drawChanges(changes: readonly Change[]): Child {
  const item = ({ timeMs, tone, text }: Change) =>
    h('li', h(`span.dot.${tone}`), h('span', text), h('time.note', formatClock(timeMs)));
  return card(
    'Changes',
    changes.length > 0 && h('span.note', 'UTC'),
    changes.length === 0
      ? h('p.note', 'No change of view or connection since this tab was opened.')
      : h('ol.rows.changes', changes.map(item)),
  );
}

function drawEvidence(items: readonly Evidence[], governance: Governance | undefined): Child {
  if (items.length === 0)
    return h('p.note', 'No orderer is known to have signed contradictory messages.');
  const onclick = () => saveFile('evidence.json', JSON.stringify(items));
  const ownerOf = (consenter: number, configBlock: string): string => {
    const name = governance?.findMember(consenter, Number(configBlock));
    return name === undefined ? '' : ` of the member ${name}`;
  };
  return [
    items.map(({ consenter, kind, members }) =>
      h(
        'p.notice.bad',
        kind === 'report'
          ? `The counter of orderer ${consenter} signed two contradictory reports. It was copied, rolled back or subverted.`
          : `Orderer ${consenter}${ownerOf(consenter, members?.configBlock)} signed two contradictory statements of the kind ${kind}.`,
      ),
    ),
    h(
      'p.note',
      prose(
        'That is the word of this orderer. `verbatim verify evidence evidence.json` checks the proof offline.',
      ),
    ),
    button('Download evidence', onclick),
  ];
}

const memberColumns: readonly Column<Governance['members'][number]>[] = [
  ['Member', ({ name }) => name],
  ['Orderer', ({ orderer }) => orderer],
  ['Address', ({ address }) => address],
  ['Key', ({ key }) => h('code', shorten(key)), '.wide'],
];

/** The members of a consortium. */
const drawMembers = ({ members, quorum }: Governance): Child =>
  members.length > 0 &&
  card(
    'Members',
    h('span.note', `${quorum} of ${members.length} decide`),
    table('Members', memberColumns, members),
  );

const historyColumns: readonly Column<Governance['history'][number]>[] = [
  ['Block', ({ block }) => link(`#/blocks/${block}`, formatCount(block))],
  ['Change', ({ summary, changes }) => [summary, changes.map((line) => h('p.note', line))]],
  [
    'Date',
    ({ timeMs }) => timeMs > 0 && h('time', new Date(timeMs).toJSON()?.slice(0, 10)),
    '.wide',
  ],
];

/** The changes of the config, with who approved each. */
const drawHistory = ({ history, isPasted }: Governance): Child => [
  table('History', historyColumns, history),
  h(
    'p.note',
    prose(
      `The signatures were verified from ${isPasted ? 'what you pasted on the page of a block' : 'the block 0 of this orderer'}. \`verbatim status --history\` asks all orderers, and lists all changes.`,
    ),
  ),
];
