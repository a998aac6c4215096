/** Everything around a page: search, the state of the connection, notices, and the curl lines. */
import {
  button,
  card,
  command,
  frame,
  icon,
  notice,
  searchInput,
  type Tone,
} from '../api/pages/layout.ts';
import { type Child, element, h, link, makeVisible, prose } from '../api/pages/markup.ts';
import { messageOf } from '../base/attempt.ts';
import {
  baseUrl,
  getToken,
  hasCode,
  networkCommand,
  ordererUrl,
  RequestError,
  rateLimit,
  unreachable,
} from './api.ts';
import { onSubmitted } from './dom.ts';
import { formatClock } from './format.ts';
import type { Monitor, Status } from './monitor.ts';
import type { Ordering } from './ordering.ts';
import { drawError, loadingNote, noChannelCodes, type Page, signInCodes } from './page.ts';
import { drawChannels } from './pages/channels.ts';
import { searchUrl } from './pages/search.ts';
import { drawWarnings } from './parts/host.ts';

type Shell = {
  readonly page: Page;
  readonly path: string;
  readonly monitor: Monitor;
  /** Why the last poll failed. */
  readonly failure: unknown;
  readonly isPaused: boolean;
  readonly onPause: () => void;
  readonly onToken: (token: string | undefined) => void;
};

export function drawShell(shell: Shell) {
  const { page, path, monitor } = shell;
  const { title, aside, content } = drawContent(shell);
  const { chain, cluster } = monitor.status ?? {};
  const source = chain && cluster && `Channel ${chain.channel}, as orderer ${cluster.self} sees it`;
  const body = frame(
    { root: '', section: page.section, tools: drawTools(shell), footer: source },
    element('div.notices', { role: 'status' }, drawNotices(page, monitor, shell.failure)),
    h('div.page-head', element('h1', { tabindex: -1 }, title), aside),
    element('div.page', { key: path }, content),
  );
  return { title: makeVisible(`${title} · Verbatim`), body };
}

function drawContent({ page, monitor, failure, isPaused, onToken }: Shell) {
  if (hasCode(failure, ...signInCodes)) {
    return { title: 'Sign in', content: drawSignIn(failure, onToken) };
  }
  if (hasCode(failure, ...noChannelCodes) && monitor.channels !== undefined) {
    return { title: 'Channels', content: drawChannels(monitor.channels) };
  }
  try {
    const title = page.getTitle();
    if (monitor.status === undefined)
      return { title, content: failure === undefined && loadingNote };
    const isOutdated = isPaused || failure !== undefined;
    const status: Status = isOutdated
      ? { ...monitor.status, ordering: { kind: 'unknown' } }
      : monitor.status;
    const commands = page.getCommands();
    const content = [
      h('div.stack', page.draw(status)),
      commands.length > 0 && card('The same data with curl', undefined, commands.map(command)),
    ];
    return { title, aside: page.drawAside?.(status), content };
  } catch (error) {
    // A faulty orderer may respond with any JSON.
    return { title: 'Unexpected response', content: h('div.card', drawError(error)) };
  }
}

function drawTools(shell: Shell): Child {
  const { monitor, failure, isPaused, onPause, onToken } = shell;
  const channel = monitor.status?.chain?.channel;
  const onsubmit = onSubmitted((text, field) => {
    if (text.trim() === '') return;
    field.value = '';
    location.hash = searchUrl(text);
  });
  const [tone, state] = describeState(shell);
  const label = `${state}: ${isPaused ? 'resume' : 'pause'} the updates`;
  return [
    element(
      'form.search',
      { role: 'search', onsubmit },
      icon('M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5L14 14'),
      element('input', {
        id: 'search',
        placeholder: 'Number, time, hash or id',
        'aria-label': 'Search for a block by number, time or hash, a transaction id, or a creator',
        ...searchInput,
      }),
      element('kbd', { 'aria-hidden': 'true' }, '/'),
    ),
    channel !== undefined &&
      element(
        'a.channel',
        { href: '#/channels', 'aria-label': `Channel ${channel}: choose another one` },
        h('span', `${channel}`),
        icon('M4 6.5l4 4 4-4'),
      ),
    !hasCode(failure, ...signInCodes) &&
      element(
        'button.live',
        { type: 'button', title: label, 'aria-label': label, onclick: onPause },
        h(`span.dot.${tone}`),
        h('span.wide', state),
        icon(isPaused ? 'M5 3.5v9L12 8z' : 'M6 4v8M10 4v8'),
      ),
    getToken() !== undefined && button('Sign out', () => onToken(undefined)),
  ];
}

/** Green only while the page is up to date, and transactions are being ordered. */
function describeState({ monitor, failure, isPaused }: Shell): readonly [Tone, string] {
  if (isPaused) return ['plain', 'Paused'];
  if (hasCode(failure, ...noChannelCodes)) return ['plain', 'No channel'];
  if (failure !== undefined) return ['bad', 'Offline'];
  return monitor.status ? orderingStates[monitor.status.ordering.kind] : ['plain', 'Connecting'];
}

const orderingStates: Readonly<Record<Ordering['kind'], readonly [Tone, string]>> = {
  working: ['good', 'Live'],
  changing: ['warning', 'View change'],
  'not-ready': ['warning', 'Not ready'],
  stopped: ['bad', 'Stopped'],
  unknown: ['plain', 'Following'],
};

/** The time for which every page shows a new view. */
const newViewNoticeMs = 30_000;

/**
 * The notices above every page. They are in a live region: a screen reader announces each one when it appears or
 * changes. `failure`: why the last poll failed.
 */
function drawNotices(page: Page, monitor: Monitor, failure: unknown): Child {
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
    status && drawWarnings(status.cluster),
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

/** The form for a bearer token, shown if the orderer requires the role `reader`. */
function drawSignIn(problem: RequestError, onToken: (token: string) => void): Child {
  const onsubmit = onSubmitted((text) => onToken(text.trim().replace(/^bearer +/i, '')));
  const isLoopback = /^(localhost|.*\.localhost|127\.[\d.]+|\[::1\])$/.test(location.hostname);
  const isRejected = getToken() !== undefined || problem.code === 'not-a-reader';
  return element(
    'form.sign-in',
    { onsubmit },
    card(
      'This orderer needs a token',
      undefined,
      isRejected
        ? element('p.notice.bad', { role: 'alert' }, prose(problem.message))
        : h('p.note', prose(problem.message)),
      element('label', { for: 'token' }, 'Token'),
      h(
        'div.field',
        element('input', {
          id: 'token',
          type: 'password',
          required: true,
          // Other characters cannot be sent in a header.
          pattern: '\\s*[ -~]+\\s*',
          autocomplete: 'off',
          'aria-describedby': 'token-help',
        }),
        element('button.primary', { type: 'submit' }, 'Sign in'),
      ),
      element(
        'p.note',
        { id: 'token-help' },
        'This tab keeps it until you sign out or close the tab. An operator creates one with:',
      ),
      command(`${networkCommand} clients add viewer --role reader`),
      location.protocol === 'http:' &&
        !isLoopback &&
        h(
          'p.notice.warning',
          'This connection is not encrypted: the token can be read on its way.',
        ),
    ),
  );
}
