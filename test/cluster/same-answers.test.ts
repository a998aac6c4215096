/**
 * Sends the same submissions to real orderers and to the sidecar, in health and in outages. Each answer must be the
 * expected one at both, and the chain must have exactly what the answers say.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { ListedTransactionJson } from '../../api/formats/json-types.ts';
import { apiUrl, keyFile, ordererHome } from '../../cli/network/home.ts';
import { createEnvelope, type EnvelopeOptions } from '../../client/sign/create-envelope.ts';
import { generateSigner, signerFromPem } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { kill, startNetwork, startOrderers } from '../networks/network.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { startSidecar } from '../networks/sidecar.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

const network = await startNetwork(t);
const environment = { VERBATIM_HOME: network.home };
const port = await reserveBasePort(t);
const [orderer, sidecar] = [apiUrl(network, 1), await startSidecar(t, environment, port)];
const signer = signerFromPem(readFileSync(keyFile(network.home, 'client'), 'utf8'));
const stranger = generateSigner('ed25519');

type Request = {
  readonly type: string;
  readonly body: string | Uint8Array;
  readonly query?: string;
  readonly key?: string;
};

/** Builds requests whose events and keys no other scene has. The data of the event `a` is `{"id":"<scene>/a"}`. */
function createScene(name: string) {
  const key = (event: string): string => `${name}/${event}`;
  const data = (event: string): string => JSON.stringify({ id: key(event) });
  const base64 = (bytes: string | Uint8Array): string => Buffer.from(bytes).toString('base64');
  const envelope = (event: string, changes: Partial<EnvelopeOptions> = {}) =>
    createEnvelope({ channel: 'main', signer, data: data(event), ...changes });
  return {
    key,
    data,
    envelope,
    text: (event: string): Request => ({ type: 'text/plain', body: data(event) }),
    json: (body: string): Request => ({ type: 'application/json', body }),
    items: (...items: object[]): Request => ({
      type: 'application/json',
      body: JSON.stringify(items),
    }),
    item: (event: string, own?: string) => ({
      data: base64(data(event)),
      idempotencyKey: own && key(own),
    }),
    signedItem: (bytes: Uint8Array) => ({ envelope: base64(bytes) }),
    signed: (body: Uint8Array): Request => ({ type: 'application/octet-stream', body }),
    signedList: (...list: Uint8Array[]): Request => ({
      type: 'application/vnd.verbatim.envelopes',
      body: encodeList(list),
    }),
    lines: (events: string, more = ''): Request => ({
      type: 'application/x-ndjson',
      body: `${events.split(' ').map(data).join('\n')}\n${more}`,
    }),
  };
}

/**
 * The requests of a row are sent one after the other, each with its expected answer. `chain`: the events that are then
 * ordered, in their order.
 */
type Row = (scene: ReturnType<typeof createScene>) => {
  readonly steps: readonly (readonly [Request, string])[];
  readonly chain: string;
};

type Json = Partial<ListedTransactionJson> & Record<string, unknown>;

/** The transactions that an answer has named a place for. */
const claimed: Json[] = [];

function describeResult(result: Json): string {
  if (result.block !== undefined && result['problem'] === undefined) claimed.push(result);
  return `${result['status']}${result['duplicate'] === true ? ' duplicate' : ''}`;
}

/** The code of a 503 names the server's own cause, and is left out. */
async function send(url: string, { type, body, query = '', key }: Request): Promise<string> {
  const headers = { 'content-type': type, ...(key && { 'idempotency-key': key }) };
  const response = await fetch(`${url}/v1/transactions?${query}`, {
    method: 'POST',
    headers,
    body,
  });
  const { status } = response;
  const json = (await response.json()) as Json;
  if (response.ok) return `${status} ${[json].flat().map(describeResult).join(', ')}`.trim();
  return [
    status,
    status !== 503 && json['code'],
    status === 503 && !response.headers.has('retry-after') && 'without Retry-After',
    status !== 503 && json.index !== undefined && `item ${json.index}`,
    status !== 503 && json['line'] !== undefined && `line ${json['line']}`,
    json['outcome'],
  ]
    .filter(Boolean)
    .join(' ');
}

/** All transactions, once orderer 1 has had everything ordered that it held. */
async function readChain(): Promise<ListedTransactionJson[]> {
  await until(async () => (await send(orderer, createScene('end').text('a'))) === '200 certified');
  const transactions: ListedTransactionJson[] = [];
  let path: string | undefined = '/v1/transactions?type=MESSAGE&decode=text&limit=1000';
  while (path !== undefined) {
    const response: Response = await fetch(orderer + path);
    transactions.push(...((await response.json()) as ListedTransactionJson[]));
    path = /<(.*)>; rel="next"/.exec(response.headers.get('link') ?? '')?.[1];
  }
  return transactions;
}

/** By scene. */
const expectedEvents = new Map<string, string>();

/** Runs each row at each server, side by side. */
async function runRows(t: Test, rows: Record<string, Row>, servers: Record<string, string>) {
  const runs = Object.entries(rows).flatMap(([title, row]) =>
    Object.entries(servers).map(async ([server, url]) => {
      const name = `${expectedEvents.size}-${server}-${title.replaceAll(/\W+/g, '-')}`;
      const { steps, chain } = row(createScene(name));
      expectedEvents.set(name, chain);
      const answers: string[] = [];
      for (const [request] of steps) answers.push(await send(url, request));
      const expected = steps.map(([, answer]) => answer);
      t.strictSame(answers, expected, `${server}: ${title}`);
    }),
  );
  await Promise.all(runs);
}

async function checkChain(t: Test): Promise<void> {
  const chain = await readChain();
  const events = chain.map(({ data }) => String(JSON.parse(data as string).id).split('/'));
  const eventsOf = (name: string) =>
    events.flatMap(([scene, event]) => (scene === name ? [event] : [])).join(' ');
  const found = new Map([...expectedEvents.keys()].map((name) => [name, eventsOf(name)]));
  t.strictSame(found, expectedEvents, 'the chain has the expected events');
  const placeOf = ({ id, block }: Json) => `${id} ${block?.number} ${block?.index}`;
  const places = new Set(chain.map(placeOf));
  const falsePlaces = claimed.map(placeOf).filter((place) => !places.has(place));
  t.strictSame(falsePlaces, [], 'each place in an answer is true');
}

const firstWrites: Record<string, Row> = {
  'a repeated key': ({ text, key }) => ({
    steps: [
      [{ ...text('a'), key: key('k') }, '200 certified'],
      [{ ...text('a'), key: key('k') }, '200 certified duplicate'],
      [{ ...text('b'), key: key('k') }, '409 idempotency-conflict'],
    ],
    chain: 'a',
  }),
  'a shipper that regroups its lines': ({ lines }) => ({
    steps: [
      [{ ...lines('a b a'), query: 'keyField=id' }, '200 200, 200, 200'],
      [{ ...lines('b c a'), query: 'keyField=id' }, '200 200 duplicate, 200, 200 duplicate'],
    ],
    chain: 'a b c',
  }),
};

/** A list with a good item on each side of a bad one. */
const withBadItem =
  (bad: (scene: Parameters<Row>[0]) => object, answer: string): Row =>
  (scene) => ({
    steps: [[scene.items(scene.item('a'), bad(scene), scene.item('c')), `${answer} item 1`]],
    chain: '',
  });

const forged = (envelope: Uint8Array) => envelope.with(-9, envelope.at(-9)! ^ 1);
const tooLarge = 3 << 20;

const inHealth: Record<string, Row> = {
  ...firstWrites,
  'each stage': ({ text, lines }) => ({
    steps: [
      [{ ...text('a'), query: 'wait=certified' }, '200 certified'],
      [{ ...lines('b c'), query: 'results=refused' }, '200'],
    ],
    chain: 'a b c',
  }),
  'JSON as data': ({ json, data }) => ({
    steps: [
      [json(data('a')), '200 certified'],
      [json(`[${data('b')}, ${data('c')}]`), '200 200, 200'],
      [{ ...json(data('d')), query: 'sign=orderer' }, '200 certified'],
      [json('{"envelope":"!"}'), '400 schema'],
    ],
    chain: 'a b c d',
  }),
  'an outbox with one key for its list': ({ lines, key }) => ({
    steps: [
      [{ ...lines('a b'), key: key('k') }, '200 200, 200'],
      [{ ...lines('b c a'), key: key('k') }, '409 idempotency-conflict item 0 line 1'],
      [{ ...lines('a b c'), key: key('k') }, '200 200 duplicate, 200 duplicate, 200'],
    ],
    chain: 'a b c',
  }),
  'an outbox with a key for each event': ({ items, item, text, key }) => ({
    steps: [
      [items(item('a', 'A'), item('b', 'B')), '200 200, 200'],
      [items(item('c', 'C'), item('a', 'A')), '200 200, 200 duplicate'],
      [{ ...text('b'), key: key('B') }, '200 certified duplicate'],
      [items(item('d', 'D'), item('e', 'A')), '409 idempotency-conflict item 1'],
      [items(item('d', 'D'), item('e', 'D')), '409 idempotency-conflict item 1'],
    ],
    chain: 'a b c',
  }),
  'bad lines': ({ lines }) => ({
    steps: [
      [lines('a', '\n{'), '400 malformed-body item 1 line 3'],
      [{ ...lines('a', '{}'), query: 'keyField=id' }, '400 schema item 1 line 2'],
      [lines('a', `"${'x'.repeat(tooLarge)}"`), '413 too-large item 1 line 2'],
      [{ type: 'text/plain', body: 'x'.repeat(tooLarge) }, '413 too-large'],
    ],
    chain: '',
  }),
  'one envelope': ({ signed, envelope }) => {
    const nonce = randomBytes(24);
    const first = signed(envelope('a', { nonce }));
    const steps = [
      [first, '200 certified'],
      [first, '200 certified duplicate'],
      [signed(envelope('b', { nonce })), '409 identity-conflict'],
      [signed(envelope('b', { signer: stranger.signer })), '403 not-a-writer'],
      [signed(envelope('b', { channel: 'other' })), '404 no-such-channel'],
      [signed(forged(envelope('b'))), '401 bad-signature'],
      [signed(Uint8Array.of(1)), '400 bad-envelope'],
    ] as const;
    return { steps, chain: 'a' };
  },
  'envelopes in lists': ({ signedList, signedItem, envelope, items, item }) => {
    const nonce = randomBytes(24);
    const [a, b] = [envelope('a', { nonce }), envelope('b')];
    const steps = [
      [signedList(a, a), '200 200, 200'],
      [items(signedItem(a), item('c'), signedItem(b)), '200 200 duplicate, 200, 200'],
      [items(item('d'), signedItem(envelope('e', { nonce }))), '409 identity-conflict item 1'],
    ] as const;
    return { steps, chain: 'a c b' };
  },
  'a malformed item': withBadItem(() => ({ data: '!' }), '400 schema'),
  'an unlisted signer': withBadItem(
    ({ signedItem, envelope }) => signedItem(envelope('b', { signer: stranger.signer })),
    '403 not-a-writer',
  ),
  'a forged signature': withBadItem(
    ({ signedItem, envelope }) => signedItem(forged(envelope('b'))),
    '401 bad-signature',
  ),
  'another channel': withBadItem(
    ({ signedItem, envelope }) => signedItem(envelope('b', { channel: 'other' })),
    '404 no-such-channel',
  ),
};

t.test('answers: an orderer and the sidecar give the same ones', async (t) => {
  await runRows(t, inHealth, { orderer, sidecar });
  await checkChain(t);
});

t.test('answers: only at an orderer does each signed envelope of a list stand alone', async (t) => {
  const row =
    (answer: string, chain: string): Row =>
    ({ signedList, envelope }) => ({
      steps: [[signedList(envelope('a'), envelope('b', { signer: stranger.signer })), answer]],
      chain,
    });
  await runRows(t, { envelopes: row('200 200, 403', 'a') }, { orderer });
  await runRows(t, { envelopes: row('403 not-a-writer item 1', '') }, { sidecar });
  await checkChain(t);
});

t.test('answers: a first write is no duplicate, although the first orderer is slow', async (t) => {
  // It passes each submission on, and keeps the answer.
  const slow = createServer((request, response) => {
    const { method, headers } = request;
    const passed = forward(orderer + request.url, { method, headers }, (answer) => {
      if (method === 'POST') answer.resume();
      else answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    });
    request.pipe(passed).on('error', () => response.destroy());
  });
  await once(slow.listen(port + 1, '127.0.0.1'), 'listening');
  t.teardown(() => slow.close().closeAllConnections());
  const urls = [`127.0.0.1:${port + 1}`, ...[2, 3, 4].map((id) => apiUrl(network, id))];
  const url = await startSidecar(t, { ...environment, VERBATIM_API: urls.join() }, port + 2);
  await runRows(t, firstWrites, { sidecar: url });
  await checkChain(t);
});

/** Each form gets this answer. */
const everyForm = (answer: string, query: string, isOrdered: boolean): Record<string, Row> => {
  const row =
    (chain: string, build: (scene: Parameters<Row>[0]) => Request): Row =>
    (scene) => {
      const request = build(scene);
      const steps = [[{ ...request, query: `${query}&${request.query ?? ''}` }, answer]] as const;
      return { steps, chain: isOrdered ? chain : '' };
    };
  return {
    text: row('a', ({ text }) => text('a')),
    'text with a key': row('a', ({ text, key }) => ({ ...text('a'), key: key('k') })),
    'one line': row('a', ({ lines }) => lines('a')),
    lines: row('a b', ({ lines }) => lines('a b')),
    'lines with keys': row('a b', ({ lines }) => ({ ...lines('a b'), query: 'keyField=id' })),
    'no results': row('a b', ({ lines }) => ({ ...lines('a b'), query: 'results=refused' })),
    'an array': row('a b', ({ json, data }) => json(`[${data('a')},${data('b')}]`)),
  };
};

t.test('answers: a sidecar whose key is not listed lets its shipper keep the batch', async (t) => {
  const file = join(await makeTempFolder(t), 'stranger.pem');
  writeFileSync(file, stranger.privateKeyPem, { mode: 0o600 });
  const url = await startSidecar(t, environment, port + 3, '--key', file);
  await runRows(t, everyForm('503', 'timeout=30', false), { sidecar: url });
  await checkChain(t);
});

t.test('answers: without a quorum, only `wait=admitted` succeeds', async (t) => {
  await kill(ordererHome(network.home, 3), ordererHome(network.home, 4));
  const rows: Record<string, Row> = {
    ...everyForm('503 unknown', 'timeout=1', true),
    envelopes: ({ signed, signedList, envelope }) => ({
      steps: [
        [{ ...signed(envelope('a')), query: 'timeout=1&wait=decided' }, '503 unknown'],
        [{ ...signedList(envelope('b'), envelope('c')), query: 'timeout=1' }, '503 unknown'],
      ],
      chain: 'a b c',
    }),
    admitted: ({ text, lines }) => ({
      steps: [
        [{ ...text('a'), query: 'wait=admitted' }, '202 admitted'],
        [{ ...lines('b c'), query: 'wait=admitted' }, '202 202, 202'],
      ],
      chain: 'a b c',
    }),
  };
  // The sidecar cannot read the pools, so it can compare the data only later.
  const regrouped =
    (answer: string): Row =>
    ({ lines, key }) => ({
      steps: [
        [{ ...lines('a b'), key: key('k'), query: 'timeout=1' }, '503 unknown'],
        [{ ...lines('b c a'), key: key('k'), query: 'timeout=1' }, answer],
      ],
      chain: 'a b',
    });
  await Promise.all([
    runRows(t, rows, { orderer, sidecar }),
    runRows(t, { regrouped: regrouped('409 idempotency-conflict item 0 line 1') }, { orderer }),
    runRows(t, { regrouped: regrouped('503 unknown') }, { sidecar }),
  ]);
  await startOrderers(network);
  await checkChain(t);
});

t.test('answers: without any orderer, the sidecar answers 503', async (t) => {
  await kill(...network.orderers.map((id) => ordererHome(network.home, id)));
  const rows = Object.values(everyForm('', 'timeout=1', false));
  const requests = rows.map((row) => row(createScene('down')).steps[0]![0]);
  for (const answer of await Promise.all(requests.map((request) => send(sidecar, request))))
    t.match(answer, /^503( unknown)?$/);
});
