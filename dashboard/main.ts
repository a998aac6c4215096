/**
 * The dashboard: follows the URL, polls the orderer once a second while the tab is visible, and draws
 * the page. It holds no stream, because a browser has only six HTTP/1.1 connections to an orderer,
 * and an EventSource sends no token. So a view change shorter than a second shows only in its result.
 */
import { flatten } from '../api/pages/markup.ts';
import { hasCode, rateLimit, setToken } from './api.ts';
import { drawChildren } from './dom.ts';
import { isBlockNumber } from './format.ts';
import { Monitor } from './monitor.ts';
import { noChannelCodes, signInCodes } from './page.ts';
import { createPage, readPlace } from './router.ts';
import { drawShell } from './shell.ts';

const pollIntervalMs = 1000;
/** While the orderer cannot be used, the interval doubles up to this. */
const retryIntervalMsMax = 4000;

let monitor = new Monitor();
let visit = openPage();
/** Why the last poll failed. */
let failure: unknown;
let isPaused = false;
let intervalMs = pollIntervalMs;
/** Undefined during a poll. */
let timer: number | undefined;

/** A page from its opening until the user leaves it. `queue` is the end of the refreshes that were requested so far. */
function openPage() {
  const { path } = readPlace();
  const leaving = new AbortController();
  const getNumber = (name: string) => {
    const text = readPlace().query.get(name) ?? '';
    return isBlockNumber(text) ? Number(text) : undefined;
  };
  const page = createPage(path, { monitor, signal: leaving.signal, redraw, getNumber });
  return { path, page, leaving, queue: Promise.resolve() };
}

function redraw(): void {
  const { page, path } = visit;
  const { title, body } = drawShell({ page, path, monitor, failure, isPaused, onPause, onToken });
  if (document.title !== title) document.title = title;
  drawChildren(document.body, flatten(body));
}

function refreshPage(): Promise<void> {
  const { page, leaving } = visit;
  const refreshed = visit.queue.then(async () => {
    if (monitor.status !== undefined && !leaving.signal.aborted) await page.refresh(monitor.status);
  });
  visit.queue = refreshed.catch(() => {}); // reported to the caller
  return refreshed.catch((error) => {
    if (!leaving.signal.aborted) throw error;
  });
}

async function poll(): Promise<void> {
  timer = undefined;
  const startedAtMs = performance.now();
  const isWanted = !document.hidden && !isPaused && !hasCode(failure, ...signInCodes);
  if (isWanted) {
    try {
      const genesis = monitor.status?.chain.genesis;
      await monitor.refresh();
      // The network was created again: nothing that the page has loaded belongs to it.
      if (genesis !== undefined && genesis !== monitor.status?.chain.genesis) reopenPage();
      if (failure === undefined) redraw();
      await refreshPage();
      failure = undefined;
      intervalMs = pollIntervalMs;
    } catch (error) {
      // If the list fails, too, the first failure is the one to show.
      if (hasCode(error, ...noChannelCodes)) await monitor.refreshChannels().catch(() => {});
      failure = error;
      intervalMs = Math.min(2 * intervalMs, retryIntervalMsMax);
    }
  }
  // A slow orderer still gets a pause between two polls.
  const waitMs = Math.max(intervalMs / 2, startedAtMs + intervalMs - performance.now());
  timer = setTimeout(poll, waitMs);
  if (isWanted) redraw();
}

function pollNow(): void {
  if (timer === undefined) return;
  clearTimeout(timer);
  void poll();
}

function reopenPage(): void {
  visit.leaving.abort();
  visit = openPage();
}

function focusTitle(): void {
  document.querySelector('h1')?.focus({ preventScroll: true });
  scrollTo(0, 0);
}

function onPause(): void {
  isPaused = !isPaused;
  redraw();
  pollNow();
}

/** Signs in or out. What was loaded with the previous token is dropped. */
function onToken(token: string | undefined): void {
  setToken(token);
  monitor = new Monitor();
  failure = undefined;
  isPaused = false;
  reopenPage();
  redraw();
  focusTitle();
  pollNow();
}

addEventListener('hashchange', async () => {
  // If only a parameter has changed, the page stays, and the focus on its pager.
  const isNewPage = readPlace().path !== visit.path;
  if (isNewPage) reopenPage();
  redraw();
  if (isNewPage) focusTitle();
  await refreshPage().catch((error) => {
    failure = error;
  });
  redraw();
});

document.addEventListener('visibilitychange', pollNow);
rateLimit.onChange = redraw;
redraw();
void poll();
