/** The client library rides out restarts, silent orderers and losses of the network. */
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import type { BlockJson } from '../../api/formats/json-types.ts';
import { Client } from '../../client/client.ts';
import { mockNetwork, silent } from '../client/mock-network.ts';
import { FakePort, transactionIdOf, Writer } from '../support/fake-port.ts';
import { createTestApi, startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const writer = new Writer();
const data = new TextEncoder().encode('hello');

/**
 * A network path to an orderer. `cut` ends its connections and refuses new ones. `freeze` keeps them
 * open, and passes nothing on, like a suspended process or a lost route.
 */
class NetworkPath {
  url = '';
  connectionCount = 0;
  readonly #sockets = new Set<Socket>();
  #state: 'open' | 'cut' | 'frozen' = 'open';
  readonly #server = createTcpServer((socket) => this.#accept(socket));
  readonly #targetPort: number;

  constructor(targetPort: number) {
    this.#targetPort = targetPort;
  }

  static async open(t: Test, targetPort: number): Promise<NetworkPath> {
    const path = new NetworkPath(targetPort);
    await new Promise<void>((resolve) => path.#server.listen(0, '127.0.0.1', resolve));
    path.url = `http://127.0.0.1:${(path.#server.address() as AddressInfo).port}`;
    t.teardown(() => {
      path.cut();
      path.#server.close();
    });
    return path;
  }

  #accept(client: Socket): void {
    this.connectionCount++;
    client.on('error', () => {});
    if (this.#state === 'cut') return void client.resetAndDestroy();
    this.#sockets.add(client);
    if (this.#state === 'frozen') return;
    const server = connect(this.#targetPort, '127.0.0.1');
    server.on('error', () => client.destroy()).on('close', () => client.destroy());
    client.on('close', () => server.destroy());
    this.#sockets.add(server);
    client.pipe(server).pipe(client);
  }

  cut(): void {
    this.#state = 'cut';
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  freeze(): void {
    this.#state = 'frozen';
    for (const socket of this.#sockets) socket.unpipe().pause();
  }

  restore(): void {
    this.#state = 'open';
  }
}

async function startFake(t: Test, handler: RequestListener): Promise<string> {
  const server = createServer(handler);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const numberOf = ({ value }: IteratorResult<BlockJson, void>): string | undefined => value?.number;

t.test('client: one orderer, and its connection breaks again and again', async (t) => {
  const { port, tcpPort } = await startTestApi(t);
  const path = await NetworkPath.open(t, tcpPort);
  const client = new Client({ orderers: [path.url] });
  const blocks = client.blocks({ from: 1 });
  for (const number of ['1', '2', '3']) {
    const next = blocks.next();
    await until(() => port.main.heightCallbacks.size === 1);
    path.cut();
    await until(() => port.main.heightCallbacks.size === 0);
    port.main.extend(writer.envelope(number));
    path.restore();
    t.equal(numberOf(await next), number);
  }
  await blocks.return();
});

t.test('client: all orderers are away for a while', async (t) => {
  const port = new FakePort();
  const apis = await Promise.all([0, 1, 2, 3].map(() => startTestApi(t, port)));
  const paths = await Promise.all(apis.map(({ tcpPort }) => NetworkPath.open(t, tcpPort)));
  const client = new Client({ orderers: paths.map(({ url }) => url) });
  const blocks = client.blocks({ from: 0 });
  t.equal(numberOf(await blocks.next()), '0');
  for (const path of paths) path.cut();
  const results = Promise.all([
    client.submit(writer.envelope('a')),
    client.submitList([writer.envelope('b'), writer.envelope('c')]),
    client.submitData(data),
    client.chain(),
    blocks.next(),
  ]);
  const attempts = () => paths.reduce((sum, { connectionCount }) => sum + connectionCount, 0);
  const before = attempts();
  await until(() => attempts() > before + 40);
  for (const path of paths) path.restore();
  const [submitted, list, sent, , block] = await results;
  t.match(submitted, { status: 'certified' });
  t.match(list, [{ status: 200 }, { status: 200 }]);
  t.match(sent, { status: 'certified' });
  t.equal(numberOf(block), '1');
  let transactionCount = 0;
  for await (const { count } of client.blocks({ from: 1, until: port.main.height - 1 })) {
    transactionCount += count;
  }
  t.equal(transactionCount, 4, 'each transaction is in the chain once');
  await blocks.return();
});

t.test('client: the time limit for retries is that of the caller', async (t) => {
  const { tcpPort } = await startTestApi(t);
  const path = await NetworkPath.open(t, tcpPort);
  const client = new Client({ orderers: [path.url], retryMs: 300 });
  const blocks = client.blocks({ from: 0, retryMs: 300 });
  await blocks.next();
  path.cut();
  const before = path.connectionCount;
  await t.rejects(client.chain(), AggregateError);
  t.ok(path.connectionCount > before + 1, 'it was tried again');
  await t.rejects(client.submit(writer.envelope('a')), AggregateError);
  await t.rejects(client.submitData(data), AggregateError);
  await t.rejects(blocks.next(), AggregateError);
  const patient = new Client({ orderers: [path.url], retryMs: Infinity });
  const stop = new AbortController();
  const submission = patient.submit(writer.envelope('a'), { signal: stop.signal });
  const next = patient.blocks({ signal: stop.signal }).next();
  const attempts = path.connectionCount;
  await until(() => path.connectionCount > attempts + 2);
  stop.abort(new Error('enough'));
  await t.rejects(submission, /enough/);
  await t.rejects(next, /enough/);
});

t.test('client: a silent orderer costs time once', async (t) => {
  const { main, correct, optionsOf, takeAsked } = await mockNetwork(t);
  const create = () =>
    new Client({ ...optionsOf([silent, correct, correct, correct]), silenceMs: 1_000 });
  // A survey goes to all orderers, and ends without the silent one.
  const countAtSilent = () => takeAsked(/^(?!.*claim)/).filter((id) => id === 1).length;
  const client = create();
  for (let count = 0; count < 5; count++) await client.header('latest');
  t.equal(countAtSilent(), 1);
  t.equal((await client.submitData(data)).status, 'certified');
  const blocks = client.blocks({ from: 0 });
  t.equal(numberOf(await blocks.next()), '0');
  await blocks.return();
  t.equal(countAtSilent(), 0);
  const first = create().blocks({ from: 'latest' });
  t.equal(numberOf(await first.next()), '1', 'without waiting for stallMs');
  await first.return();
  t.equal((await create().submitData(data)).status, 'certified');
  t.equal(main.height, 3);
});

t.test('blocks: leaves an orderer that becomes silent when another has newer blocks', async (t) => {
  const port = new FakePort();
  const [first, second] = [await startTestApi(t, port), await startTestApi(t, port)];
  const path = await NetworkPath.open(t, first.tcpPort);
  const client = new Client({ orderers: [path.url, second.url], silenceMs: 100 });
  const blocks = client.blocks({ from: 0 });
  t.equal(numberOf(await blocks.next()), '0');
  path.freeze();
  port.main.extend(writer.envelope('a'));
  t.equal(numberOf(await blocks.next()), '1');
  await blocks.return();
});

t.test(
  'blocks: `latest` is the newest block at the start, after an interruption too',
  async (t) => {
    const { port, tcpPort } = await startTestApi(t);
    const path = await NetworkPath.open(t, tcpPort);
    let isFirst = true;
    // Cuts the stream before its first block, while new blocks are made.
    const target = await startFake(t, async (request, response) => {
      if (request.url?.includes('stream') && isFirst) {
        isFirst = false;
        for (const text of ['a', 'b']) port.main.extend(writer.envelope(text));
        return void request.socket.destroy();
      }
      const headers = { accept: request.headers.accept! };
      const answer = await fetch(`${path.url}${request.url}`, { headers });
      response.writeHead(answer.status, {
        'content-type': answer.headers.get('content-type') ?? '',
      });
      for await (const chunk of answer.body ?? []) response.write(chunk);
      response.end();
    });
    const numbers: string[] = [];
    for await (const { number } of new Client({ orderers: [target] }).blocks({ until: 2 })) {
      numbers.push(number);
    }
    t.same(numbers, ['0', '1', '2']);
  },
);

t.test('blocks: a slow application loses no blocks', async (t) => {
  const { url, port, app } = await startTestApi(t, {}, { slowReaderTimeoutMs: 20 });
  const countConnections = promisify(app.server.getConnections.bind(app.server));
  const size = 1 << 19;
  for (let count = 0; count < 20; count++) port.main.extend(writer.envelope(new Uint8Array(size)));
  const numbers: number[] = [];
  const client = new Client({ orderers: [url] });
  for await (const { number } of client.blocks({
    from: 0,
    until: 20,
    transactions: 'full',
  })) {
    numbers.push(Number(number));
    // The orderer ends the stream of a client that does not read.
    if (numbers.length === 2) await until(async () => (await countConnections()) === 0);
  }
  t.same(numbers, [...Array(21).keys()]);
});

t.test('client: an orderer without capacity gets the transaction later', async (t) => {
  const { url, port, app } = await startTestApi(t);
  port.main.rejectWith = 'pool-full';
  let requests = 0;
  app.server.on('request', ({ method }) => {
    if (method === 'POST' && ++requests === 9) port.main.rejectWith = undefined;
  });
  const client = new Client({ orderers: [url] });
  const results = Promise.all([
    client.submit(writer.envelope('a')),
    client.submitList([writer.envelope('b')]),
    client.submitData(data),
  ]);
  t.match(await results, [{ status: 'certified' }, [{ status: 200 }], { status: 'certified' }]);
});

t.test(
  'client: asks again if a stalled orderer has taken the request for a slow one',
  async (t) => {
    const { url } = await startTestApi(t);
    let requests = 0;
    const timedOut = { status: 408, code: 'slow-request', detail: 'Not complete in time.' };
    const client = new Client({
      orderers: [url],
      fetch: async (target, init) =>
        init.body && ++requests === 1
          ? Response.json(timedOut, { status: 408 })
          : fetch(target, init),
    });
    t.match(await client.submit(writer.envelope('a')), { status: 'certified' });
  },
);

t.test('submitList: submits again what was refused for lack of capacity', async (t) => {
  const { clientOf, refusing } = await mockNetwork(t);
  const list = ['a', 'b', 'c'].map((text) => writer.envelope(text));
  const [a, b, c] = list.map(transactionIdOf);
  const sent: string[][] = [];
  const full = { status: 503, code: 'pool-full' };
  const orderer = refusing((envelopes) =>
    sent.push(envelopes.map(transactionIdOf)) === 1 ? [undefined, full, full] : [],
  );
  t.strictSame(await clientOf([orderer]).submitList(list), [
    { index: 0, status: 200, id: a, duplicate: false, block: { number: '1', index: 0 } },
    { index: 1, status: 200, id: b, duplicate: false, block: { number: '2', index: 0 } },
    { index: 2, status: 200, id: c, duplicate: false, block: { number: '2', index: 1 } },
  ]);
  t.strictSame(sent, [
    [a, b, c],
    [b, c],
  ]);
});

t.test('client: fails at once before the first response if the caller wants that', async (t) => {
  const { tcpPort } = await startTestApi(t);
  const path = await NetworkPath.open(t, tcpPort);
  path.cut();
  const client = new Client({ orderers: [path.url], firstRetryMs: 0 });
  await t.rejects(client.chain(), AggregateError);
  await t.rejects(client.submitData(data), AggregateError);
  await t.rejects(client.blocks().next(), AggregateError);
  t.equal(path.connectionCount, 3);
  path.restore();
  await client.chain();
  path.cut();
  const chain = client.chain();
  await until(() => path.connectionCount > 6);
  path.restore();
  t.equal((await chain).height, '1');
});

t.test('client: says when a response does not come from an orderer', async (t) => {
  for (const [status, isTemporary] of [
    [200, false],
    [404, false],
    [413, false],
    [502, true],
  ] as const) {
    let requests = 0;
    const url = await startFake(t, (request, response) => {
      requests++;
      request.resume();
      response.writeHead(status, { 'content-type': 'text/html' }).end('<html>nginx</html>');
    });
    const client = new Client({ orderers: [url], retryMs: 200 });
    const expected = new RegExp(`${url} responded with status ${status} and text/html`);
    await t.rejects(client.chain(), { message: expected });
    t.equal(requests > 1, isTemporary, `${status} is ${isTemporary ? '' : 'not '}tried again`);
    await t.rejects(client.submit(writer.envelope('a')), { message: expected });
    await t.rejects(client.submitData(data), { message: expected });
    await t.rejects(client.blocks({ from: 0 }).next(), { message: expected });
  }
});

t.test('client: an orderer restarts behind a proxy', async (t) => {
  const port = new FakePort();
  const { url } = await startTestApi(t, port);
  let failures = 0;
  const proxy = await startFake(t, async (request, response) => {
    request.resume();
    if (failures++ < 3) {
      return void response.writeHead(502, { 'content-type': 'text/html' }).end('<html>');
    }
    const headers = { accept: request.headers.accept! };
    const answer = await fetch(`${url}${request.url}`, { headers });
    response.writeHead(answer.status, { 'content-type': answer.headers.get('content-type')! });
    response.end(await answer.bytes());
  });
  t.equal((await new Client({ orderers: [proxy] }).chain()).height, '1');
});

t.test('blocks: an orderer restarts at the same address', async (t) => {
  const port = new FakePort();
  const first = await startTestApi(t, port);
  const blocks = new Client({ orderers: [first.url] }).blocks({ from: 1 });
  const next = blocks.next();
  await until(() => port.main.heightCallbacks.size === 1);
  await first.app.close();
  port.main.extend(writer.envelope('a'));
  await createTestApi(t, port).app.listen({ host: '127.0.0.1', port: first.tcpPort });
  t.equal(numberOf(await next), '1');
  await blocks.return();
});
