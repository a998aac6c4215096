/** The newest blocks, or the blocks from the number in the URL downwards. */
import type { BlockJson } from '../../api/formats/json-types.ts';
import { badge, type Column, card, command, table } from '../../api/pages/layout.ts';
import { type Child, element, h, link } from '../../api/pages/markup.ts';
import { curlLine, getJson } from '../api.ts';
import { formatAge, formatCount, formatSize, formatTime, shorten } from '../format.ts';
import type { Status } from '../monitor.ts';
import { emptyState, Loaded, type PageContext } from '../page.ts';
import { drawPager } from './values.ts';

const pageLength = 10;

const rangePath = (from: number | undefined, limit: number): string =>
  `v1/blocks?order=desc${from === undefined ? '' : `&from=${from}`}&limit=${limit}&transactions=none`;

export function createBlockList({ signal, getNumber }: PageContext) {
  const blocks = new Loaded<readonly BlockJson[]>();
  let isLive = false;

  async function loadNewest(newest: number): Promise<readonly BlockJson[]> {
    const known = (isLive && blocks.value) || [];
    const missing = newest - Number(known[0]?.number ?? Number.NEGATIVE_INFINITY);
    const limit = missing > 0 ? Math.min(pageLength, missing) : pageLength;
    const added = await getJson<BlockJson[]>(rangePath(newest, limit), signal);
    const isConnected = added.at(-1)?.previousHash === known[0]?.hash;
    return [...added, ...(isConnected ? known : [])].slice(0, pageLength);
  }

  async function refresh(status: Status): Promise<void> {
    const from = getNumber('from');
    const newest = Number(status.chain.height) - 1;
    if (from !== undefined) {
      const path = rangePath(Math.min(from, newest), pageLength);
      await blocks.update(path, status, () => getJson(path, signal));
    } else if (!isLive || !isInUse()) {
      await blocks.update(`${newest}`, status, () => loadNewest(newest));
    }
    isLive = from === undefined;
  }

  function draw(status: Status): Child {
    const { height, oldest } = status.chain;
    const first = Number(blocks.value?.[0]?.number);
    const last = Number(blocks.value?.at(-1)?.number);
    const newer = first + pageLength < Number(height) - 1 ? `#/?from=${first + pageLength}` : '#/';
    const isPast = getNumber('from') !== undefined;
    const pager = drawPager(
      'Pages of blocks',
      ['Newest', isPast && '#/'],
      ['Newer', isPast && newer],
      ['Older', last > Number(oldest) && `#/?from=${last - 1}`],
    );
    const drawRows = (rows: readonly BlockJson[]) =>
      element('div', { id: 'blocks' }, table('Blocks', columns, rows));
    return card(
      isPast ? 'Blocks' : 'Newest blocks',
      pager,
      blocks.draw(status, drawRows),
      oldest !== '0' &&
        last <= Number(oldest) &&
        h('p.note', `This orderer has pruned the blocks below ${formatCount(oldest)}.`),
      height === '1' && drawFirstStep(),
    );
  }

  return { refresh, draw, getCommand: () => curlLine(rangePath(getNumber('from'), pageLength)) };
}

/** True while a link of the list has the pointer or the focus. The rows are not updated then. */
function isInUse(): boolean {
  return (
    document.querySelector('#blocks a:focus-visible') !== null ||
    (matchMedia('(hover: hover)').matches && document.querySelector('#blocks a:hover') !== null)
  );
}

const columns: readonly Column<BlockJson>[] = [
  [
    'Block',
    ({ number, kind }) => [
      link(`#/blocks/${number}`, formatCount(number)),
      kind === 'config' && [' ', badge('accent', number === '0' ? 'genesis' : 'config')],
    ],
  ],
  [
    'Age',
    ({ time }) =>
      time === null
        ? '–'
        : element('time', { datetime: time, title: formatTime(time) }, formatAge(time)),
  ],
  ['Transactions', ({ count }) => formatCount(count), '.number'],
  ['Size', ({ bytes }) => formatSize(bytes), '.number.wide'],
  ['Signatures', ({ certificate }) => certificate.signatures.length, '.number.wide'],
  ['Hash', ({ hash }) => h('code', shorten(hash)), '.number.wide'],
];

function drawFirstStep(): Child {
  const line = curlLine(
    'v1/transactions?wait=certified',
    "-H 'Content-Type: text/plain'",
    '-d hello',
  );
  return emptyState(
    'No transactions yet',
    h('p', 'Submit one, and its block appears here:'),
    command(line),
  );
}
