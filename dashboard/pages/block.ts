/** One block: its header, its certificate, its transactions in pages, and its config if it has one. */
import type { BlockJson, ListedTransactionJson } from '../../api/formats/json-types.ts';
import { badge, type Column, card, copyable, facts, table } from '../../api/pages/layout.ts';
import { type Child, h, link } from '../../api/pages/markup.ts';
import { curlLine, getJson } from '../api.ts';
import { formatCount, formatSize, isBlockNumber, isDigest, shorten } from '../format.ts';
import type { BlockDetails, Signer } from '../ledger/block-details.ts';
import type { ShownRows } from '../ledger/inclusion.ts';
import type { Status } from '../monitor.ts';
import { Loaded, loadLedger, type Page, type PageContext } from '../page.ts';
import { drawConfig } from '../parts/config.ts';
import { blockLink, drawIdentity, drawPager, drawTime } from '../parts/values.ts';
import { createVerification } from '../parts/verification.ts';

const pageLength = 20;

const blockPath = (name: string) => `v1/blocks/${name}?transactions=none`;

/** `name`: a number, a hash, a time, `latest` or `oldest`. */
export function createBlockPage(name: string, context: PageContext): Page {
  const { signal, redraw, getNumber } = context;
  const block = new Loaded<BlockJson>();
  const rows = new Loaded<ShownRows>();
  const details = new Loaded<BlockDetails>();
  const verification = createVerification(context);
  const getFrom = () =>
    Math.min(getNumber('from') ?? 0, Math.max(0, (block.value?.count ?? 1) - 1));
  const rowsPath = (number: string) =>
    `v1/blocks/${number}/transactions?from=${getFrom()}&limit=${pageLength}`;

  async function refresh(status: Status): Promise<void> {
    await block.update(name, status, () => getBlock(name, signal));
    const json = block.value;
    if (json === undefined) return;
    // The URL must name the same block later.
    if (!isBlockNumber(name) && !isDigest(name)) return location.replace(`#/blocks/${json.number}`);
    redraw();
    const [from, path] = [getFrom(), rowsPath(json.number)];
    await rows.update(path, status, async () => ({
      from,
      limit: pageLength,
      items: await getJson(path, signal),
    }));
    redraw();
    await details.update(name, status, async () =>
      (await loadLedger()).readBlockDetails(json, signal),
    );
  }

  function drawTransactions({ number, count }: BlockJson, status: Status): Child {
    const from = rows.value?.from ?? 0;
    const url = (index: number) => `#/blocks/${name}?from=${index}`;
    const pager = drawPager(
      'Pages of transactions',
      ['First', from > 0 && url(0)],
      ['Previous', from > 0 && url(Math.max(0, from - pageLength))],
      ['Next', from + pageLength < count && url(from + pageLength)],
      ['Last', from + pageLength < count && url(pageLength * Math.floor((count - 1) / pageLength))],
    );
    return card(
      'Transactions',
      count > pageLength && pager,
      rows.draw(status, ({ items }) => table('Transactions', transactionColumns(number), items)),
    );
  }

  function drawBlock(json: BlockJson, status: Status): Child {
    const shown = { block: json, name, details: details.value, rows: rows.value };
    const config = details.value?.config;
    return h(
      'div.columns.even',
      h('div.stack', drawHeader(json, status), config && drawConfig(config)),
      h(
        'div.stack',
        card(
          'Certificate',
          undefined,
          details.draw(status, (value) => drawSigners(json, value)),
        ),
        details.isSettled && verification.draw(shown, status),
      ),
      drawTransactions(json, status),
    );
  }

  return {
    getTitle() {
      const number = block.value?.number ?? name;
      return isBlockNumber(number) ? `Block ${formatCount(number)}` : 'Block';
    },
    refresh,
    drawAside({ chain }) {
      if (block.value === undefined) return undefined;
      const number = Number(block.value.number);
      return drawPager(
        'Neighbouring blocks',
        ['Previous block', number > 0 && `#/blocks/${number - 1}`],
        ['Next block', number + 1 < Number(chain.height) && `#/blocks/${number + 1}`],
      );
    },
    draw: (status) =>
      block.value ? drawBlock(block.value, status) : h('div.card', block.drawMissing(status)),
    getCommands() {
      const number = block.value?.number;
      return (number === undefined ? [blockPath(name)] : [blockPath(number), rowsPath(number)]).map(
        (path) => curlLine(path),
      );
    },
  };
}

/** Checks the numbers, because they become parts of URLs. */
export async function getBlock(name: string, signal: AbortSignal): Promise<BlockJson> {
  const json = await getJson<BlockJson>(blockPath(name), signal);
  if (isBlockNumber(json.number) && isBlockNumber(json.certificate.lastConfig)) return json;
  throw new Error('The orderer responded with an invalid block number.');
}

function drawHeader(json: BlockJson, { chain }: Status): Child {
  const { number, hash, previousHash, dataHash, time, sequence, kind, count, bytes } = json;
  const next = Number(number) + 1;
  return card(
    'Header',
    kind === 'config' && badge('accent', number === '0' ? 'genesis' : 'config'),
    facts(
      ['Hash', copyable('the hash', hash)],
      number !== '0' && [
        'Previous hash',
        link(`#/blocks/${Number(number) - 1}`, h('code', previousHash)),
      ],
      ['Data hash', h('code', dataHash)],
      ['Next', next < Number(chain.height) ? blockLink(next) : 'none yet'],
      time !== null && ['Time', drawTime(time)],
      sequence !== null && ['Sequence', formatCount(sequence)],
      ['Transactions', `${formatCount(count)} in ${formatSize(bytes)}`],
      kind !== 'config' && ['Config', blockLink(json.certificate.lastConfig)],
      kind !== 'config' &&
        json.writers === 'anyone' && [
          'Writers',
          'anyone: the orderers did not check the signatures of the creators',
        ],
    ),
  );
}

function drawSigners({ number }: BlockJson, { signers, quorum }: BlockDetails): Child {
  if (number === '0')
    return h('p.note', 'Block 0 has no signatures. Its hash identifies the chain.');
  const item = ({ name, mspId, hasSigned }: Signer) =>
    h(
      'li',
      h('span', name, ' ', h('bdi.note', mspId)),
      hasSigned ? badge('good', 'signed') : badge('plain', 'no signature'),
    );
  return [
    h('ul.rows.signers', signers.map(item)),
    quorum > 0 &&
      h(
        'p.note',
        `${quorum} of ${signers.length} must sign. An orderer stores the first signatures that it gets, so a missing one is no fault.`,
      ),
  ];
}

/** The envelope of block 0 was not submitted, and cannot be found by its id. */
const transactionColumns = (block: string): readonly Column<ListedTransactionJson>[] => [
  ['Index', ({ index }) => index],
  [
    'Id',
    ({ id }) =>
      block === '0' ? h('code', shorten(id)) : link(`#/transactions/${id}`, h('code', shorten(id))),
  ],
  ['Type', ({ type }) => type, '.wide'],
  ['Creator', ({ creator }) => drawIdentity(creator), '.wide'],
  ['Size', ({ size }) => formatSize(size), '.number'],
];
