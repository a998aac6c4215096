/**
 * The notices above every page. They are in a live region: a screen reader announces each one when it
 * appears or changes.
 */

import { notice } from '../api/pages/layout.ts';
import { type Child, h, link, prose } from '../api/pages/markup.ts';
import { messageOf } from '../base/attempt.ts';
import { baseUrl, hasCode, ordererUrl, RequestError, rateLimit, unreachable } from './api.ts';
import { formatClock } from './format.ts';
import type { Monitor } from './monitor.ts';
import { type Page, signInCodes } from './page.ts';
import { findWarnings } from './parts/host.ts';

/** The time for which every page shows a new view. */
const newViewNoticeMs = 30_000;

/** `failure`: why the last poll failed. */
export function drawNotices(page: Page, monitor: Monitor, failure: unknown): Child {
  if (hasCode(failure, ...signInCodes)) return undefined;
  // An orderer without a default channel shows the list of its channels, which is no failure.
  if (hasCode(failure, 'no-such-channel') && baseUrl.href === ordererUrl.href) return undefined;
  const { status, updatedAtMs } = monitor;
  const details = page.section !== 'orderers' && [' ', link('#/orderers', 'See the orderers')];
  const age = status && ` The page shows the state of ${formatClock(updatedAtMs)} UTC.`;
  const failureTitle = failure instanceof RequestError ? failure.title : 'Unexpected response';
  return [
    failure !== undefined &&
      notice(
        'bad',
        `${failureTitle}.`,
        prose(messageOf(failure)),
        age,
        hasCode(failure, unreachable) && ' Trying again …',
      ),
    drawOrdering(monitor, details),
    performance.now() < rateLimit.shownUntilMs &&
      notice(
        'warning',
        'Rate limit reached.',
        'The page waits as the orderer asks, and is updated less often.',
      ),
    status?.chain?.catchingUp === true &&
      status.ordering.kind !== 'stopped' &&
      notice('warning', 'This orderer is catching up.', 'Other orderers have newer blocks.'),
    status &&
      findWarnings(status.cluster).map(({ tone, title, text }) => notice(tone, title, prose(text))),
  ];
}

function drawOrdering({ status, changes, updatedAtMs }: Monitor, details: Child): Child {
  if (status === undefined) return undefined;
  const { ordering, chain } = status;
  if (ordering.kind === 'stopped') {
    return h(
      'div.notice.bad.stopped',
      h('strong', `Ordering has stopped${ordering.isLocal ? ' at this orderer' : ''}`),
      h('p', prose(ordering.cause)),
      h('p', prose(ordering.remedy), details),
    );
  }
  if (ordering.kind === 'changing')
    return notice(
      'warning',
      'View change under way.',
      'The orderers replace the primary.',
      details,
    );
  if (ordering.kind === 'not-ready' && chain.catchingUp !== true)
    return notice('warning', 'This orderer is not ready.', prose(ordering.cause), details);
  const newView = changes.find(({ isNewView }) => isNewView);
  const isRecent = newView !== undefined && updatedAtMs - newView.timeMs < newViewNoticeMs;
  return isRecent && notice('accent', 'View change.', newView.text, details);
}
