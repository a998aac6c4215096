/** Everything around a page: search, the state of the connection, notices, and the curl lines. */
import { card, command, frame, icon, type Tone } from '../layout.ts';
import { type Child, element, h, link, makeVisible, prose } from '../markup.ts';
import { getToken, hasCode, RequestError, rateLimit, unreachable } from './api.ts';
import { onSubmitted } from './dom.ts';
import { formatClock } from './format.ts';
import type { Monitor } from './monitor.ts';
import { describeError, drawError, type Page, signInCodes } from './page.ts';
import { searchUrl } from './pages/search.ts';
import { drawSignIn } from './parts/sign-in.ts';

export type Shell = {
  readonly page: Page;
  readonly path: string;
  readonly monitor: Monitor;
  /** Why the last poll failed. */
  readonly failure: unknown;
  readonly isPaused: boolean;
  readonly onPause: () => void;
  readonly onToken: (token: string | undefined) => void;
};

/** The time for which every page shows a new view. */
const newViewNoticeMs = 30_000;

type Content = { readonly title: string; readonly aside?: Child; readonly content: Child };

export function drawShell(shell: Shell): { readonly title: string; readonly body: Child } {
  const { page, path, monitor } = shell;
  const { title, aside, content } = drawContent(shell);
  const { chain, cluster } = monitor.status ?? {};
  const source = chain && cluster && `Channel ${chain.channel}, as orderer ${cluster.self} sees it`;
  const body = frame(
    { root: '', section: page.section, tools: drawTools(shell), footer: source },
    element('div.notices', { role: 'status' }, drawNotices(shell)),
    h('div.page-head', element('h1', { tabindex: -1 }, title), aside),
    element('div.page', { key: path }, content),
  );
  return { title: makeVisible(`${title} · Verbatim`), body };
}

function drawContent({ page, monitor: { status }, failure, onToken }: Shell): Content {
  if (hasCode(failure, ...signInCodes)) {
    return { title: 'Sign in', content: drawSignIn(failure, onToken) };
  }
  try {
    const title = page.getTitle();
    if (status === undefined) {
      const waiting = failure === undefined && h('p.placeholder', 'Loading …');
      return { title, content: waiting };
    }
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

function drawTools({ failure, isPaused, onPause, onToken }: Shell): Child {
  const onsubmit = onSubmitted((text, field) => {
    if (text.trim() === '') return;
    field.value = '';
    location.hash = searchUrl(text);
  });
  const [tone, state] = isPaused
    ? ['plain', 'Paused']
    : failure === undefined
      ? ['good', 'Live']
      : ['bad', 'Offline'];
  const label = `${state}: ${isPaused ? 'resume' : 'pause'} the updates`;
  return [
    element(
      'form.search',
      { role: 'search', onsubmit },
      icon('M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5L14 14'),
      element('input', {
        id: 'search',
        type: 'search',
        placeholder: 'Number, hash or id',
        'aria-label': 'Search for a block number, a block hash or a transaction id',
        'aria-keyshortcuts': '/',
        autocomplete: 'off',
        autocapitalize: 'off',
        spellcheck: 'false',
      }),
      element('kbd', { 'aria-hidden': 'true' }, '/'),
    ),
    !hasCode(failure, ...signInCodes) &&
      element(
        'button.live',
        { type: 'button', title: label, 'aria-label': label, onclick: onPause },
        h(`span.dot.${tone}`),
        h('span.wide', state),
        icon(isPaused ? 'M5 3.5v9L12 8z' : 'M6 4v8M10 4v8'),
      ),
    getToken() !== undefined &&
      element('button.sign-out', { type: 'button', onclick: () => onToken(undefined) }, 'Sign out'),
  ];
}

/** They are in a live region: a screen reader announces each one when it appears or changes. */
function drawNotices({ page, monitor, failure }: Shell): Child {
  if (hasCode(failure, ...signInCodes)) return undefined;
  const { status, changes, updatedAtMs } = monitor;
  const newView = changes.find(({ isNewView }) => isNewView);
  const isChanging = status?.cluster?.role === 'changing';
  const details = page.section !== 'orderers' && [' ', link('#/orderers', 'See the orderers')];
  const age = status && ` The page shows the state of ${formatClock(updatedAtMs)} UTC.`;
  const failureTitle = failure instanceof RequestError ? failure.title : 'Unexpected response';
  return [
    failure !== undefined &&
      notice(
        'bad',
        `${failureTitle}.`,
        prose(describeError(failure)),
        age,
        hasCode(failure, unreachable) && ' Trying again …',
      ),
    performance.now() < rateLimit.shownUntilMs &&
      notice(
        'warning',
        'Rate limit reached.',
        'The page waits as the orderer asks, and is updated less often.',
      ),
    status?.chain?.catchingUp === true &&
      notice('warning', 'This orderer is catching up.', 'Other orderers have newer blocks.'),
    isChanging
      ? notice('warning', 'View change under way.', 'The orderers replace the primary.', details)
      : newView !== undefined &&
        updatedAtMs - newView.timeMs < newViewNoticeMs &&
        notice('accent', 'View change.', newView.text, details),
  ];
}

function notice(tone: Tone, title: string, ...text: readonly Child[]): Child {
  return h(`p.notice.${tone}`, h('strong', title), ' ', text);
}
