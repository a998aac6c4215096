/** Maps the fragment of the URL to a page. The path stays the same, so that any proxy prefix works. */

import { h, link } from '../api/pages/markup.ts';
import { attempt } from '../base/attempt.ts';
import { isBlockNumber, isDigest, readTime } from './format.ts';
import { emptyState, type Page, type PageContext } from './page.ts';
import { createBlockPage } from './pages/block.ts';
import { createChannelsPage } from './pages/channels.ts';
import { createCreatorPage } from './pages/creator.ts';
import { createOrderersPage } from './pages/orderers.ts';
import { createOverviewPage } from './pages/overview.ts';
import { createSearchPage } from './pages/search.ts';
import { createTransactionPage } from './pages/transaction.ts';

export function readPlace() {
  const [path = '', query = ''] = location.hash.replace(/^#\/?/, '').split('?', 2);
  return { path, query: new URLSearchParams(query) };
}

export function createPage(path: string, context: PageContext): Page {
  const [, section = '', name = ''] = /^([^/]*)\/?(.*)$/.exec(path) ?? [];
  if (path === '') return createOverviewPage(context);
  if (path === 'orderers') return createOrderersPage(context);
  if (path === 'channels') return createChannelsPage(context);
  if (section === 'creators' && name !== '') return createCreatorPage(decode(name), context);
  if (section === 'search') return createSearchPage(decode(name), context);
  if (section === 'transactions' && isDigest(name)) return createTransactionPage(name, context);
  const isBlockName =
    isBlockNumber(name) || isDigest(name) || ['latest', 'oldest', readTime(name)].includes(name);
  return section === 'blocks' && isBlockName ? createBlockPage(name, context) : unknownPage;
}

function decode(text: string): string {
  return attempt(() => decodeURIComponent(text)) ?? text;
}

const unknownPage: Page = {
  getTitle: () => 'Page not found',
  refresh: async () => {},
  draw: () =>
    h(
      'div.card',
      emptyState(
        'The dashboard has no page at this address',
        h('p', link('#/', 'Go to the overview')),
      ),
    ),
  getCommands: () => [],
};
