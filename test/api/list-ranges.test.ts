/** Lists that end at a block or a time, and lists that run from the newest block. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import type { Fetch } from '../../client/transport/fetch.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { Writer } from '../support/fake-port.ts';
import { createTestApi, startTestApi, type TestApi } from '../support/test-api.ts';

const writer = new Writer();
const rare = { creator: serializedIdentity('Rare', writer.signer.publicKeyPem) };
/** The fake orderer gives block n this time for n seconds. */
const at = (seconds: number): string =>
  new Date(Date.UTC(2026, 0, 5, 10) + 1000 * seconds).toISOString();

/** Follows `Link`, and returns the data or the number of each item, and the code of a final problem. */
async function readList({ app }: TestApi, first: string): Promise<string> {
  const items: string[] = [];
  for (let url: string | undefined = first; url !== undefined;) {
    const response: Awaited<ReturnType<typeof app.inject>> = await app.inject(url);
    if (response.statusCode !== 200) return [...items, response.json().code].join(' ');
    for (const { data, number } of response.json()) items.push(number ?? data ?? 'config');
    url = /^<(.*)>; rel="next"$/.exec(String(response.headers['link']))?.[1];
  }
  return items.join(' ');
}

function fill<Api extends TestApi>(api: Api): Api {
  for (const block of ['abc', 'd', 'ef', 'g'])
    api.port.main.extend(...[...block].map((data) => writer.envelope(data)));
  return api;
}

const blocks = '/v1/blocks?';
const transactions = '/v1/transactions?decode=text&type=MESSAGE&';

t.test('lists: end at a block or a time, in both orders and with pages of any size', async (t) => {
  const api = fill(createTestApi(t));
  const lists = {
    [`${blocks}until=2`]: '0 1 2',
    [`${blocks}from=1&until=${at(3)}`]: '1 2 3',
    [`${blocks}from=1&until=${at(2.5)}`]: '1 2',
    [`${blocks}from=3&until=${at(99)}`]: '3 4',
    [`${blocks}from=3&until=2`]: '',
    [`${blocks}order=desc&until=${at(2)}`]: '4 3 2',
    [`${blocks}order=desc&from=3&until=2`]: '3 2',
    [`${blocks}order=desc&until=${at(99)}`]: '',
    [`${transactions}until=2`]: 'a b c d',
    [`${transactions}from=${at(2)}&until=${at(3)}`]: 'd e f',
    [`${transactions}from=3&until=99`]: 'e f g',
    [`${transactions}from=3&until=2`]: '',
    [`${transactions}order=desc`]: 'g f e d c b a',
    [`${transactions}order=desc&from=99&index=0&until=3`]: 'g f e',
    [`${transactions}order=desc&from=${at(3.5)}&until=${at(1.5)}`]: 'f e d',
    [`${transactions}order=desc&from=1&index=1&creator=Clients`]: 'b a',
    [`${transactions}order=desc&from=1960-01-01T00:00:00Z`]: '',
    [`${transactions}until=latest`]: 'schema',
    [`${blocks}until=2026-02-30T00:00:00Z`]: 'schema',
  };
  for (const [url, expected] of Object.entries(lists))
    for (const limit of [1, 2, 100])
      t.equal(await readList(api, `${url}&limit=${limit}`), expected, url);
});

t.test(
  'lists: without the newest blocks, only a list that ends before them is complete',
  async (t) => {
    const api = fill(createTestApi(t));
    api.port.main.hasNewestBlocks = false;
    const lists = {
      [`${blocks}from=3&until=4`]: '3 4',
      [`${blocks}from=3&until=5`]: '3 4 catching-up',
      [`${blocks}order=desc`]: 'catching-up',
      [`${blocks}order=desc&until=1&limit=1`]: 'catching-up',
      [`${blocks}order=desc&from=1`]: '1 0',
      [`${transactions}from=3&until=${at(3)}`]: 'e f',
      [`${transactions}from=3&until=${at(4)}`]: 'e f g catching-up',
      [`${transactions}order=desc`]: 'catching-up',
      [`${transactions}order=desc&from=5`]: 'catching-up',
      [`${transactions}order=desc&from=4&until=3`]: 'g f e',
    };
    const results = await Promise.all(Object.keys(lists).map((url) => readList(api, url)));
    t.strictSame(results, Object.values(lists));
  },
);

t.test('lists: a range that reaches into pruned blocks does not seem complete', async (t) => {
  const api = fill(createTestApi(t));
  api.port.main.oldest = 3;
  for (const number of [1, 2]) api.port.main.blockOverrides.set(number, { kind: 'pruned' });
  const lists = {
    [`${blocks}order=desc`]: '4 3',
    [`${blocks}order=desc&until=1`]: '4 3 pruned',
    [`${blocks}from=0`]: '0 pruned',
    [`${transactions}order=desc`]: 'g f e',
    [`${transactions}order=desc&from=2`]: 'pruned',
    [`${transactions}order=desc&until=1&creator=Clients`]: 'g f e pruned',
    [`${transactions}order=desc&until=1&creator=Nobody`]: 'pruned',
    [`${transactions}until=${at(1)}`]: 'pruned',
  };
  for (const [url, expected] of Object.entries(lists))
    t.equal(await readList(api, url), expected, url);
});

t.test('lists: a descending one reads only the blocks of its creator', async (t) => {
  const api = createTestApi(t);
  const { main } = api.port;
  // The gap makes the search widen its span, which then has more blocks than one look-up returns.
  const isRare = (number: number): boolean => number <= 200 || number === 340;
  const numbers = Array.from({ length: 500 }, (_, index) => index + 1);
  for (const number of numbers)
    main.extend(writer.envelope(`${number}`, isRare(number) ? rare : {}));
  const expected = numbers.filter(isRare).reverse();
  t.equal(
    await readList(api, `${transactions}order=desc&creator=Rare&limit=1000`),
    expected.join(' '),
  );
  t.equal(main.blockReads, expected.length);
});

t.test('client: lists transactions from the newest, and up to a time', async (t) => {
  const { url } = fill(await startTestApi(t));
  const read = async (query: Parameters<Client['transactions']>[0]): Promise<string> => {
    const client = new Client({
      orderers: [url],
      fetch: (text, init) => fetch(text.replace('limit=1000', 'limit=2'), init as RequestInit),
    });
    let text = '';
    for await (const { data } of client.transactions({ ...query, type: 'MESSAGE', decode: 'text' }))
      text += data;
    return text;
  };
  t.equal(await read({ order: 'desc' }), 'gfedcba');
  t.equal(await read({ order: 'desc', from: 3, until: 2 }), 'fed');
  t.equal(await read({ order: 'asc', until: new Date(at(3)) }), 'abcdef');
  t.equal(await read({ order: 'desc', creator: 'Clients' }), 'gfedcba');
  let searchCount = 0;
  const circling: Fetch = async (text, init) => {
    const from = /transactions\?from=(\d+)/.exec(text)?.[1];
    if (from === undefined) return fetch(text, init as RequestInit);
    searchCount++;
    return Response.json([], { headers: { link: `</v1/transactions?from=${from}>; rel="next"` } });
  };
  const client = new Client({ orderers: [url], retryMs: 0, fetch: circling });
  const query = { order: 'desc', creator: 'Clients', type: 'MESSAGE', decode: 'text' } as const;
  const listed = await Array.fromAsync(client.transactions(query), ({ data }) => data);
  t.strictSame(
    [listed.join(''), searchCount],
    ['gfedcba', 1],
    'a link in a circle is not followed',
  );
});
