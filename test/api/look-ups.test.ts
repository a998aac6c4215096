/** Tests what the API answers from the ledger's database: headers, times and creators. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { mockNetwork } from '../client/mock-network.ts';
import { Writer } from '../support/fake-port.ts';
import { createTestApi, startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const [ann, bob] = [new Writer(), new Writer()];
const bobsFingerprint = describeCreator(nodeCrypto.sha256, bob.creator).fingerprint;
/** Block n of the fake orderer has the time 10:00:n. */
const at = (seconds: string): string => `2026-01-05T10:00:${seconds}Z`;
const idsOf = (stream: string) => stream.match(/(?<=^id: ).*(?=\nevent)/gm) ?? [];

t.test('headers: are served without reading a block, and equal those of the block', async (t) => {
  const { app, port } = createTestApi(t);
  const { main } = port;
  main.extend(ann.envelope('a'), ann.envelope('b'));
  const payload = { envelope: Buffer.from(ann.envelope('c')).toString('base64') };
  const submitted = await app.inject({
    method: 'POST',
    url: '/v1/transactions?wait=certified',
    payload,
  });
  for (const path of [
    'chain',
    `transactions/${submitted.json().id}`,
    'blocks/latest/header',
    `blocks/${main.chain().tip}/header`,
    'blocks?transactions=none',
    'blocks/stream?from=0&until=2&transactions=none',
    'headers/stream?from=1&until=2',
  ])
    t.equal((await app.inject(`/v1/${path}`)).statusCode, 200, path);
  const brief = (await app.inject('/v1/blocks/1?transactions=none')).json();
  t.equal(main.blockReads, 0);
  const { transactions: _, ...whole } = (await app.inject('/v1/blocks/1')).json();
  t.strictSame(brief, whole);
});

t.test('time: names the first block of that time or a later one', async (t) => {
  const { app, port } = createTestApi(t);
  for (const data of 'abc') port.main.extend(ann.envelope(data));
  const get = async (path: string) => (await app.inject(`/v1/${path}`)).json();
  for (const [name, expected] of [
    [at('02'), '2'],
    [at('02.001'), '3'],
    ['2026-01-05T11:00:02%2B01:00', '2'],
    [at('03.001'), 'no-such-block'],
    ['2026-02-30T10:00:00Z', 'schema'],
    ['2026-13-01T10:00:00Z', 'schema'],
    ['2026-01-05T10:00:02', 'schema'],
  ] as const) {
    const [header, range] = [await get(`blocks/${name}/header`), await get(`blocks?from=${name}`)];
    t.strictSame(
      [header.code ?? header.number, range.code ?? range[0].number],
      [expected, expected],
      name,
    );
  }
  t.match(await get(`transactions?from=${at('03')}&decode=text`), { length: 1, 0: { data: 'c' } });
  t.strictSame(await get(`transactions?from=${at('04')}`), []);
  port.main.oldest = 2;
  t.equal((await get(`transactions?from=${at('01')}`)).code, 'pruned');
  t.equal((await get(`blocks/${at('03')}`)).number, '3');
});

t.test('time: a stream waits until the chain reaches it, also after a reconnect', async (t) => {
  const { app, port } = createTestApi(t);
  const url = `/v1/blocks/stream?from=${at('03')}&until=4&positions=plain`;
  const first = app.inject(url).then(({ body }) => idsOf(body));
  for (const data of 'abcd') {
    await until(() => port.main.heightCallbacks.size === 1);
    port.main.extend(ann.envelope(data));
  }
  t.strictSame(await first, ['3', '4']);
  const again = await app.inject({ url, headers: { 'last-event-id': '1' } });
  t.strictSame(idsOf(again.body), ['3', '4']);
});

t.test('creator: only the blocks with its transactions are read', async (t) => {
  const { app, port } = createTestApi(t, {}, { blockCacheBytesMax: 0 });
  const { main } = port;
  for (let number = 1; number <= 20; number++)
    main.extend((number % 8 === 0 ? bob : ann).envelope(`${number}`));
  const query = `creator=${bobsFingerprint}&decode=text`;
  const list = await app.inject(`/v1/transactions?${query}`);
  t.match(list.json(), { length: 2, 0: { data: '8' }, 1: { data: '16' } });
  t.notOk(list.headers['link']);
  const { body } = await app.inject(
    `/v1/transactions/stream?positions=plain&${query}&from=0&until=19`,
  );
  t.strictSame(idsOf(body), ['8:0', '16:0']);
  t.match(body, /id: 19\n\nevent: end/);
  t.equal(main.blockReads, 6, 'the last page of the list is read again after its confirmation');
  main.oldest = 9;
  main.blockOverrides.set(2, { kind: 'missing' });
  t.equal((await app.inject(`/v1/transactions?${query}&from=2`)).json().code, 'pruned');
});

t.test('client: reads headers, blocks by time, and all pages of a creator', async (t) => {
  const { url, port } = await startTestApi(t);
  const large = new Uint8Array(1_000_000);
  for (let count = 0; count < 6; count++) port.main.extend(ann.envelope('a'), bob.envelope(large));
  const client = new Client({ orderers: [url], channel: 'main' });
  const from = new Date(at('01.500'));
  t.equal((await client.header(from)).number, '2');
  const numbers: unknown[] = [];
  for await (const { block } of client.transactions({
    creator: bobsFingerprint,
    from,
    decode: 'base64',
  }))
    numbers.push(block?.number);
  for await (const { number } of client.headers({ from, until: 3 })) numbers.push(number);
  t.strictSame(numbers, [...'2345623']);
});

t.test('client: does not follow a link that leads in a circle', async (t) => {
  const { clientOf, main, requests, ...network } = await mockNetwork(t);
  for (const writer of [ann, bob]) main.extend(writer.envelope('a'));
  const link = '<http://elsewhere.invalid/?from=0&index=0>; rel="next"';
  const client = clientOf([
    network.at(/transactions\?/, () => Response.json([], { headers: { link } })),
  ]);
  const found = await Array.fromAsync(client.transactions({ creator: bobsFingerprint }));
  t.strictSame(
    found.map(({ block }) => block?.number),
    ['2'],
  );
  t.strictSame(new Set(requests.map(({ id }) => id)), new Set([1]));
  t.equal(requests.filter(({ line }) => line.includes('transactions?')).length, 1);
});
