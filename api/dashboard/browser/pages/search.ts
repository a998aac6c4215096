/** Finds out whether a hash names a transaction or a block, and goes there. */
import { h } from '../../markup.ts';
import { curlLine, getJson, hasCode, RequestError } from '../api.ts';
import { cleanPasted, isBlockNumber, isDigest } from '../format.ts';
import { emptyState, Loaded, type Page, type PageContext } from '../page.ts';

/** Longer text is no hash, and is not put into the URL. */
const textLengthMax = 200;

export function searchUrl(text: string): string {
  const name = cleanPasted(text);
  if (name === 'genesis') return '#/blocks/0';
  if (isBlockNumber(name) || name === 'latest' || name === 'oldest') return `#/blocks/${name}`;
  const shown = isDigest(name) ? name : text.trim().slice(0, textLengthMax);
  // `encodeURIComponent` throws on half of a surrogate pair.
  return `#/search/${encodeURIComponent(shown.replace(/\p{Cs}/gu, '\ufffd'))}`;
}

export function createSearchPage(text: string, { signal }: PageContext): Page {
  const digest = cleanPasted(text);
  const result = new Loaded<void>();
  const places = [
    { path: `v1/transactions/${digest}`, url: `#/transactions/${digest}` },
    { path: `v1/blocks/${digest}/header`, url: `#/blocks/${digest}` },
  ];

  async function find(): Promise<void> {
    for (const { path, url } of places) {
      try {
        await getJson(path, signal);
        return location.replace(url);
      } catch (error) {
        if (!hasCode(error, 'no-such-transaction', 'no-such-block')) throw error;
      }
    }
    const detail = `This orderer has no transaction with the id, and no block with the hash \`${digest}\`.`;
    throw new RequestError({ code: 'no-such-block', title: 'Nothing found', detail });
  }

  const invalid = emptyState(
    'Nothing found',
    h('p', h('code', text), ' is not a block number, a block hash or a transaction id.'),
    h('p', 'Hashes and ids have 64 hexadecimal digits.'),
  );
  return {
    getTitle: () => 'Search',
    async refresh(status) {
      if (isDigest(digest)) await result.update(digest, status, find);
    },
    draw: (status) =>
      h('div.card', isDigest(digest) ? result.draw(status, () => undefined) : invalid),
    getCommands: () => (isDigest(digest) ? places.map(({ path }) => curlLine(path)) : []),
  };
}
