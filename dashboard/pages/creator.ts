/** The transactions of one creator, or of all creators of an MSP, oldest first. */
import type { ListedTransactionJson } from '../../api/formats/json-types.ts';
import { type Column, card, facts, table } from '../../api/pages/layout.ts';
import { type Child, h, link } from '../../api/pages/markup.ts';
import { curlLine, getList } from '../api.ts';
import { formatSize, formatTime, isDigest, shorten } from '../format.ts';
import type { Status } from '../monitor.ts';
import { emptyState, Loaded, type Page, type PageContext } from '../page.ts';
import { blockLink, creatorUrl, drawIdentity, drawPager } from '../parts/values.ts';

const pageLength = 20;

type ListPage = Awaited<ReturnType<typeof getList<ListedTransactionJson>>>;

/** `name`: a fingerprint or an MSP id. */
export function createCreatorPage(name: string, { signal, getNumber }: PageContext): Page {
  const rows = new Loaded<ListPage>();
  const getPath = () => {
    const start = `from=${getNumber('from') ?? 'oldest'}&index=${getNumber('index') ?? 0}`;
    return `v1/transactions?creator=${encodeURIComponent(name)}&${start}&limit=${pageLength}`;
  };

  function draw(status: Status): Child {
    const next = rows.value?.next;
    const pager = drawPager(
      'Pages of transactions',
      ['First', getNumber('from') !== undefined && creatorUrl(name)],
      ['Next', next !== undefined && `${creatorUrl(name)}?from=${next.from}&index=${next.index}`],
    );
    const drawRows = ({ items }: ListPage) =>
      items.length > 0
        ? table('Transactions', columns, items)
        : emptyState(
            'No transactions',
            h('p', 'The blocks of this page have none of this creator.'),
          );
    return [
      h('div.card', facts([isDigest(name) ? 'Fingerprint' : 'MSP', h('code', name)])),
      card('Transactions', pager, rows.draw(status, drawRows)),
    ];
  }

  return {
    getTitle: () => 'Creator',
    refresh: (status) => rows.update(getPath(), status, () => getList(getPath(), signal)),
    draw,
    getCommands: () => [curlLine(getPath())],
  };
}

const columns: readonly Column<ListedTransactionJson>[] = [
  ['Block', ({ block }) => block && blockLink(block.number)],
  ['Id', ({ id }) => link(`#/transactions/${id}`, h('code', shorten(id)))],
  ['Ordered', ({ block }) => (block?.time ? h('time', formatTime(block.time)) : '–'), '.wide'],
  ['Creator', ({ creator }) => drawIdentity(creator), '.wide'],
  ['Size', ({ size }) => formatSize(size), '.number'],
];
