/** Finds out whether a text names a transaction, a block or a creator, and goes there. */
import { h } from '../../api/pages/markup.ts';
import { curlLine, getJson, hasCode, RequestError } from '../api.ts';
import { cleanPasted, encodeName, isBlockNumber, isDigest, readTime } from '../format.ts';
import { emptyState, Loaded, type Page, type PageContext } from '../page.ts';
import { creatorUrl } from '../parts/values.ts';

/** Longer text is no hash, and is not put into the URL. */
const textLengthMax = 200;

export function searchUrl(text: string): string {
  const name = cleanPasted(text);
  if (name === 'genesis') return '#/blocks/0';
  if (isBlockNumber(name) || name === 'latest' || name === 'oldest') return `#/blocks/${name}`;
  const time = readTime(text);
  if (time !== undefined) return `#/blocks/${time}`;
  const shown = isDigest(name) ? name : text.trim().slice(0, textLengthMax);
  return `#/search/${encodeName(shown)}`;
}

export function createSearchPage(text: string, { signal }: PageContext): Page {
  const digest = cleanPasted(text);
  const result = new Loaded<void>();
  const creator = isDigest(digest) ? digest : text;
  const hashPlaces = [
    { path: `v1/transactions/${digest}`, url: `#/transactions/${digest}` },
    { path: `v1/blocks/${digest}/header`, url: `#/blocks/${digest}` },
  ];
  const places = [
    ...(isDigest(digest) ? hashPlaces : []),
    { path: `v1/transactions?creator=${encodeName(creator)}&limit=1`, url: creatorUrl(creator) },
  ];

  async function find(): Promise<void> {
    for (const { path, url } of places) {
      try {
        const found = await getJson<object>(path, signal);
        if (Object.keys(found).length > 0) return location.replace(url);
      } catch (error) {
        if (!hasCode(error, 'no-such-transaction', 'no-such-block', 'schema')) throw error;
      }
    }
    const detail = `This orderer has no transaction with the id, no creator with the fingerprint, and no block with the hash \`${digest}\`.`;
    throw new RequestError({ code: 'no-such-block', title: 'Nothing found', detail });
  }

  const invalid = emptyState(
    'Nothing found',
    h(
      'p',
      h('code', text),
      ' is not a block number, a time, a hash, an id or the MSP of a creator.',
    ),
    h(
      'p',
      'Hashes, ids and fingerprints have 64 hexadecimal digits. A time is in UTC, such as 2026-01-05 10:00.',
    ),
  );
  const isInvalid = () => !isDigest(digest) && hasCode(result.error, 'no-such-block');
  return {
    getTitle: () => 'Search',
    refresh: (status) => result.update(text, status, find),
    draw: (status) => h('div.card', isInvalid() ? invalid : result.drawMissing(status)),
    getCommands: () => places.map(({ path }) => curlLine(path)),
  };
}
