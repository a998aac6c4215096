/** Shows one orderer as the orderer that serves the page sees it. */
import type { ClusterJson, MemberJson } from '../../api/formats/json-types.ts';
import { badge, facts, list, notice, type Tone } from '../../api/pages/layout.ts';
import { type Child, h, prose } from '../../api/pages/markup.ts';
import { formatCount, plural } from '../format.ts';
import type { Status } from '../monitor.ts';

const roleTones: Readonly<Record<MemberJson['role'], Tone>> = {
  primary: 'accent',
  backup: 'plain',
  changing: 'warning',
  recovering: 'warning',
  unreachable: 'bad',
};

export function drawRole({ role, lacksCounter }: MemberJson): Child {
  if (lacksCounter) return badge('bad', 'no counter');
  return badge(roleTones[role] ?? 'plain', role === 'changing' ? 'changing view' : role);
}

/** How many more orderers may fail. While there is a notice about the ordering, that says more. */
export function drawTolerance({ cluster, ordering }: Status): Child {
  const { members, n, quorum, role } = cluster;
  if (role === 'following') {
    return h(
      'p.state',
      h('span.dot.plain'),
      'This orderer is not a consenter. It follows the chain.',
    );
  }
  const voting = members.filter(
    ({ role, lacksCounter }) => role !== 'unreachable' && role !== 'recovering' && !lacksCounter,
  ).length;
  const spare = voting - quorum;
  if (spare >= 0 && ordering.kind !== 'working') return undefined;
  const [tone, margin] =
    spare < 0
      ? ['bad', `No quorum: ${quorum} are needed.`]
      : spare === 0
        ? ['warning', 'One more failure stops the ordering.']
        : ['good', `${spare} may fail.`];
  return h('p.state', h(`span.dot.${tone}`), `${voting} of ${n} orderers take part. ${margin}`);
}

const describeSuspicion = ({ reason, count }: MemberJson['suspicions'][number]): string =>
  `${formatCount(count)} × ${reason}`;

export function drawMember(
  member: MemberJson,
  { self }: ClusterJson,
  evidenceCount: number,
): Child {
  const { id, role, connected, isSuspected, suspicions, notReady } = member;
  const last = (text: Child) => (connected ? text : [text, h('span.note', ' last known')]);
  return h(
    `section.card.member.${roleTones[role] ?? 'plain'}`,
    h(
      'div.card-head',
      h('h2', `Orderer ${id}`, id === self && h('span.note', ' this one')),
      drawRole(member),
    ),
    h('p.note.address', member.endpoint),
    facts(
      ['View', last(member.view)],
      ['Height', last(formatCount(member.height))],
      ['Lag', plural(member.lag, 'block')],
      ['Provider', member.provider || '–'],
      ['Version', member.version || 'unknown'],
      ['MSP', member.mspId || '–'],
      ['Suspicions', suspicions.length === 0 ? 'none' : list(suspicions, describeSuspicion)],
    ),
    isSuspected && notice('warning', 'Suspected.', `Orderer ${self} asks for another primary.`),
    evidenceCount > 0 &&
      notice(
        'bad',
        'Reported as faulty.',
        'This orderer lists evidence against it, which the page does not verify.',
      ),
    notReady.length > 0 &&
      h(
        'div.notice.bad',
        h('strong', id === self ? 'Not ready' : `Not ready, says orderer ${self}`),
        list(notReady, (reason) => prose(`${reason}`)),
      ),
  );
}
