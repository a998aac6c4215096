import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { Client } from '../../client/client.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { RemoteChain } from '../../client/transport/remote-chain.ts';
import { hasUnknownOutcome, ProblemError } from '../../client/transport/request.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { readHeaders } from '../../orderer/reconfiguration/anchor-search.ts';
import * as mocks from '../client/mock-network.ts';
import { FakePort, transactionIdOf, Writer } from '../support/fake-port.ts';
import { serveBlocks } from '../support/served-blocks.ts';
import { createTestApi, startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';

const { mockNetwork, trustOf } = mocks;
const writer = new Writer();

/** Starts an HTTP server with the given handler, and counts its requests. */
async function startFakeOrderer(
  t: Test,
  handler: RequestListener,
): Promise<{ url: string; requestCount: number }> {
  const self = { url: '', requestCount: 0 };
  const server = createServer((request, response) => {
    self.requestCount++;
    request.resume();
    response.setHeader('content-type', request.headers.accept ?? '');
    handler(request, response);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.closeAllConnections();
    server.close();
  });
  self.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return self;
}

const silent: RequestListener = () => {};
/** A survey that has too few answers would wait long for this orderer. */
const silentWithoutClaim: RequestListener = (request) =>
  void (request.url?.includes('/claim') && request.socket.destroy());
const invalidResponse: RequestListener = (_, response) =>
  void response.setHeader('content-type', 'text/html').end('<html>');
const rejecting: RequestListener = (_, response) => {
  response.statusCode = 403;
  response.end(JSON.stringify({ status: 403, code: 'not-a-writer', detail: 'No.' }));
};
/** Responds to reads, and fails with submissions. */
const failingToSubmit =
  (handler: RequestListener): RequestListener =>
  (request, response) =>
    request.method === 'GET' ? void response.end('{}') : handler(request, response);
/** A port without a listener. */
const unreachableUrl = 'http://127.0.0.1:2';

t.test('client: one correct orderer is enough for what a certificate proves', async (t) => {
  const { url, port } = await startTestApi(t);
  const faultyOrderers = await Promise.all(
    [silentWithoutClaim, invalidResponse, rejecting].map((handler) => startFakeOrderer(t, handler)),
  );
  const orderers = [
    unreachableUrl,
    ...faultyOrderers.map((faultyOrderer) => faultyOrderer.url),
    url,
  ];
  const client = new Client({ orderers, silenceMs: 20, trust: trustOf(port) });
  const envelope = writer.envelope('hello');
  const { id, status } = await client.submit(envelope);
  t.same([id, status], [transactionIdOf(envelope), 'certified']);
  t.match(await client.transaction(id), { status: 'certified', block: { number: '1' } });
  t.ok(Buffer.from(await client.envelope(id)).equals(envelope));
  t.match(await client.submitList([envelope, envelope]), [
    { duplicate: true },
    { duplicate: true },
  ]);
  t.equal((await client.cluster()).n, 4);
  t.equal(port.main.height, 2);
  for (const faulty of orderers.slice(0, -1)) {
    const withTwo = new Client({ orderers: [faulty, url, `${url}/./`], silenceMs: 20 });
    t.equal((await withTwo.block('latest')).number, '1', 'the end needs two of three');
    t.equal((await withTwo.chain()).height, '2');
  }
});

t.test(
  'client: throws the rejection when more orderers reject than may be Byzantine',
  async (t) => {
    const { clientOf, at, takeAsked } = await mockNetwork(t);
    const answers = [mocks.silent, mocks.rejecting(403, 'not-a-writer')];
    for (const counts of [[1], [1, 1], [1, 1, 0], [1, 1, 0, 0], [1, 1, 1, 0, 0]]) {
      const client = clientOf(counts.map((count) => at(/^POST/, answers[count]!)));
      const rejection = await client.submit(writer.envelope('hello')).catch((error) => error);
      t.ok(rejection instanceof ProblemError);
      t.equal(rejection.code, 'not-a-writer');
      t.strictSame(
        takeAsked(/^POST/),
        counts.flatMap((count, row) => (count > 0 ? row + 1 : [])),
      );
    }
  },
);

t.test('client: tries all orderers before it reports not found', async (t) => {
  const { clientOf, at, correct } = await mockNetwork(t);
  const behind = at(/transactions/, mocks.rejecting(404, 'no-such-transaction'));
  const { id } = await clientOf([correct]).submit(writer.envelope('hello'));
  t.equal((await clientOf([behind, correct]).receipt(id)).id, id);
  await t.rejects(
    clientOf([behind, mocks.silent], { silenceMs: 20 }).receipt(id),
    { code: 'no-such-transaction' },
    'without waiting for an orderer that does not respond',
  );
});

t.test('client: the error lists the failure of each orderer if all fail', async (t) => {
  const { url } = await startFakeOrderer(t, invalidResponse);
  const error = await new Client({ orderers: [unreachableUrl, url], retryMs: 0 })
    .chain()
    .catch((error) => error);
  t.ok(error instanceof AggregateError);
  t.equal(error.errors.length, 2);
});

t.test('client: arguments of the wrong type are named, and nothing is sent', async (t) => {
  const { port, url } = await startTestApi(t);
  for (const orderers of [url, [url.slice('http://'.length)], undefined] as unknown[] as string[][])
    t.throws(() => new Client({ orderers }), { name: 'TypeError', message: /URL/ });
  const client = new Client({ orderers: [url] });
  const { signer } = writer;
  for (const data of [
    { text: 'hello' },
    [1, 2],
    null,
    new Uint16Array(2),
  ] as unknown[] as Uint8Array[]) {
    await t.rejects(client.submitData(data), { name: 'TypeError' });
    t.throws(() => createEnvelope({ channel: 'main', signer, data }), /must be a Uint8Array/);
  }
  const text = 'hello' as unknown as Uint8Array;
  const create = (options: object) => () =>
    createEnvelope({ channel: 'main', signer, data: text, ...options });
  t.throws(create({ nonce: 'order-17' }), /nonce must be a Uint8Array/);
  for (const idempotencyKey of [17, '', new Uint8Array(32)])
    t.throws(create({ idempotencyKey }), /must be a string/);
  t.throws(create({ data: 'a😀'.slice(0, 2) }), /surrogate pair/);
  await t.rejects(client.submitData('a😀'.slice(0, 2)), /surrogate pair/);
  await t.rejects(client.blocks({ until: 'newest' as never }).next(), /`until` must be/);
  t.equal(port.main.height, 1);
  await client.submitData(text);
  t.equal(port.main.height, 2);
});

t.test('submitData: tries the next orderer only if the data was not accepted', async (t) => {
  const { url, port } = await startTestApi(t);
  const busy = await startFakeOrderer(t, (_, response) => {
    response.statusCode = 503;
    response.end(JSON.stringify({ status: 503, code: 'pool-full', detail: 'Later.' }));
  });
  const data = new TextEncoder().encode('hello');
  const trust = trustOf(port);
  const submitAt = (...orderers: string[]) => new Client({ orderers, trust }).submitData(data);
  const { status } = await submitAt(unreachableUrl, busy.url, url);
  t.equal(status, 'certified');
  const late = await startFakeOrderer(
    t,
    failingToSubmit((_, response) => {
      response.statusCode = 503;
      response.end(JSON.stringify({ status: 503, code: 'catching-up', detail: 'It is there.' }));
    }),
  );
  t.equal(await submitAt(late.url, url).catch(hasUnknownOutcome), true);
  const silentOrderer = await startFakeOrderer(t, failingToSubmit(silent));
  // The request before the submission is answered without the network. If it took longer than the
  // silence, the client would rightly send the data to the next orderer.
  const waiting = new Client({
    orderers: [silentOrderer.url, url],
    trust,
    silenceMs: 20,
    fetch: async (target, init) =>
      String(target).endsWith('/chain') ? Response.json({}) : fetch(target, init),
  });
  await t.rejects(waiting.submitData(data, { timeoutSeconds: 0 }), { name: 'TimeoutError' });
  const disconnecting = await startFakeOrderer(
    t,
    failingToSubmit((request) => void request.socket.destroy()),
  );
  t.equal(await submitAt(disconnecting.url, url).catch(hasUnknownOutcome), true);
  t.equal(port.main.height, 2, 'it is in the chain once');
});

t.test('submitData: tries the next orderer if one is unreachable', async (t) => {
  const { url, port } = await startTestApi(t);
  const client = new Client({ orderers: [unreachableUrl, url], trust: trustOf(port) });
  t.equal((await client.submitData(new TextEncoder().encode('hello'))).status, 'certified');
});

t.test('submit: tries the next orderer if one shuts down while it waits', async (t) => {
  const first = await startTestApi(t, { sealing: 'by hand' });
  const second = await startTestApi(t);
  const orderers = [first.url, second.url];
  const client = new Client({ orderers, silenceMs: 60_000, trust: trustOf(second.port) });
  const result = client.submit(writer.envelope('hello'));
  await until(() => first.port.main.waitingSubmissions === 1);
  await first.app.close();
  t.equal((await result).status, 'certified');
});

t.test('submitList: tries the next orderer if one rejects every item', async (t) => {
  const first = await startTestApi(t);
  first.port.main.rejectWith = 'not-a-consenter';
  const second = await startTestApi(t);
  const list = [writer.envelope('a'), new Uint8Array(9)];
  const client = new Client({ orderers: [first.url, second.url], trust: trustOf(second.port) });
  t.match(await client.submitList(list), [{ status: 200 }, { problem: { code: 'bad-envelope' } }]);
  const onlyRejecting = new Client({ orderers: [first.url] });
  t.match(
    await onlyRejecting.submitList(list),
    list.map(() => ({ problem: { code: 'not-a-consenter' } })),
  );
});

t.test('client: an invalid receipt is ignored, and the next orderer tried (B36)', async (t) => {
  const port = new FakePort();
  const envelope = writer.envelope('hello');
  port.main.extend(envelope);
  const { url } = await startTestApi(t, port);
  const id = transactionIdOf(envelope);
  const receipt = await new Client({ orderers: [url] }).receipt(id);
  const forged = { ...receipt, signatures: receipt.signatures.slice(1) };
  const byzantine = await startFakeOrderer(
    t,
    (_, response) => void response.end(JSON.stringify(forged)),
  );
  const genesis = await new Client({ orderers: [url] }).blockBytes(0);
  const trust = { crypto: nodeCrypto, genesis };
  t.same(await new Client({ orderers: [byzantine.url, url], trust }).receipt(id), receipt);
  t.equal(byzantine.requestCount, 2, 'one for the receipt, and one for its claim');
  await t.rejects(new Client({ orderers: [byzantine.url], trust }).receipt(id), AggregateError);
});

t.test('blocks: continues at another orderer when a stream ends or stalls', async (t) => {
  const port = new FakePort();
  for (const data of ['a', 'b']) port.main.extend(writer.envelope(data));
  const first = await startTestApi(t, port);
  const second = await startTestApi(t, port);
  const stalled = await startFakeOrderer(
    t,
    (_, response) => void response.writeHead(200).flushHeaders(),
  );
  const orderers = [first.url, unreachableUrl, stalled.url, second.url];
  const client = new Client({ orderers, trust: trustOf(port) });
  const numbers: string[] = [];
  for await (const { number } of client.blocks({ from: 'oldest', until: 4, stallMs: 2500 })) {
    numbers.push(number);
    if (number === '2') {
      await first.app.close();
      for (const data of ['c', 'd']) port.main.extend(writer.envelope(data));
    }
  }
  t.same(numbers, ['0', '1', '2', '3', '4']);
});

t.test('blocks: keeps waiting while orderers restart without new blocks', async (t) => {
  const port = new FakePort();
  const [first, second] = [await startTestApi(t, port), await startTestApi(t, port)];
  const blocks = new Client({ orderers: [first.url, second.url] }).blocks({ from: 1 });
  const next = blocks.next();
  await until(() => port.main.heightCallbacks.size === 1);
  await first.app.close();
  await until(() => port.main.heightCallbacks.size === 1);
  await createTestApi(t, port).app.listen({ host: '127.0.0.1', port: first.tcpPort });
  await second.app.close();
  port.main.extend(writer.envelope('a'));
  t.match(await next, { value: { number: '1' } });
  await blocks.return();
});

t.test('blocks: tries the next orderer if one has no new blocks', async (t) => {
  const behind = await startTestApi(t, {}, { heartbeatIntervalMs: 20 });
  const { url, port } = await startTestApi(t);
  port.main.extend(writer.envelope('a'));
  serveBlocks(behind.port.main, port.main.storedBlocks.slice(0, 1));
  const blocks = new Client({ orderers: [behind.url, url] }).blocks({ from: 1 });
  t.match(await blocks.next(), { value: { number: '1' } });
  await blocks.return();
});

t.test('blocks: switches to another orderer when a stream skips a block', async (t) => {
  const { clientOf, at, correct, main } = await mockNetwork(t);
  for (const data of ['a', 'b']) main.extend(writer.envelope(data));
  const skipping = at(/stream/, async (url, init) => {
    const events = (await (await correct(url, init)).text()).split(/(?<=\n\n)/);
    const body = events.filter((event) => !event.includes('"number":"1"')).join('');
    return new Response(body, { headers: { 'content-type': 'text/event-stream' } });
  });
  const client = clientOf([skipping, correct]);
  const numbers: string[] = [];
  for await (const { number } of client.blocks({ from: 0, until: 2 })) numbers.push(number);
  t.same(numbers, ['0', '1', '2']);
});

t.test('remote chain: long-polls the height, and fetches many blocks at once', async (t) => {
  const { url, port } = await startTestApi(t);
  for (const data of ['a', 'b']) port.main.extend(writer.envelope(data));
  const chain = new RemoteChain(url, 'main');
  t.equal(await chain.height(1), 3);
  const later = chain.height(3);
  port.main.extend(writer.envelope('c'));
  t.equal(await later, 4, 'resolves with the next block');
  const blocks = await chain.blocks(1, 2, 10_000);
  t.strictSame(blocks, (await new Client({ orderers: [url] }).storedBlocks(1)).slice(0, 2));
  await t.rejects(chain.blocks(1, 2, 500), /longer than 500 bytes/);
  await t.rejects(chain.blocks(4, 2, 10_000), { code: 'no-such-block' });
  const pendingHeight = chain.height(4);
  chain.close();
  await t.rejects(pendingHeight, { name: 'AbortError' });
});

t.test('remote chain: witnesses and searches read headers without their blocks', async (t) => {
  const { url, port } = await startTestApi(t);
  for (const data of ['a', 'b', 'c']) port.main.extend(writer.envelope(data));
  const chain = new RemoteChain(url, 'main');
  const hashes = (await chain.blocks(1, 3, 10_000)).map((block) =>
    headerHash(nodeCrypto.sha256, parseBlockHeader(block)!),
  );
  chain.blocks = () => Promise.reject(new Error('the link is too slow'));
  for (const count of [1, 2, 256]) {
    const headers = await readHeaders(nodeCrypto, chain, 1, count);
    t.strictSame(
      headers.map(({ hash }) => hash),
      hashes.slice(0, count),
    );
  }
  await t.rejects(chain.headers(4, 5), { code: 'no-such-block' });
});

t.test('remote chain: rejects malformed headers', async (t) => {
  const valid = { number: '1', previousHash: '00'.repeat(32), dataHash: '00'.repeat(32) };
  const changes = [{ number: '-1' }, { previousHash: 'xy' }, { dataHash: '00'.repeat(33) }];
  for (const header of [null, {}, ...changes.map((change) => ({ ...valid, ...change }))]) {
    const chain = new RemoteChain('http://orderer', 'main', async () => Response.json([header]));
    await t.rejects(chain.headers(1, 3), /invalid header/);
  }
});

t.test('remote chain: a height is confirmed only by an orderer that has all blocks', async (t) => {
  const { url, port } = await startTestApi(t);
  port.main.extend(writer.envelope('a'));
  const chain = new RemoteChain(url, 'main');
  t.equal(await chain.confirmedHeight(), 2);
  port.main.hasNewestBlocks = false;
  await t.rejects(chain.confirmedHeight(), /has not confirmed/);
});

t.test('remote chain: the height stays the same when no new block is made in time', async (t) => {
  for (const [status, code] of [
    [503, 'catching-up'],
    [404, 'no-such-block'],
  ] as const) {
    const { url } = await startFakeOrderer(t, (_, response) => {
      response.statusCode = status;
      response.end(JSON.stringify({ status, code, detail: 'No new block.' }));
    });
    t.equal(await new RemoteChain(url, 'main').height(3), 3, code);
  }
});

t.test('remote chain: rejects responses above the requested size or block count', async (t) => {
  const { url } = await startFakeOrderer(t, (_, response) => {
    const write = (): void => void (response.write(new Uint8Array(2 ** 16)) && setImmediate(write));
    response.on('drain', write);
    write();
  });
  await t.rejects(new RemoteChain(url, 'main').blocks(0, 9, 2 ** 20), /longer than 1048576 bytes/);
  const many = await startFakeOrderer(t, (_, response) => void response.end(new Uint8Array(10)));
  await t.rejects(
    new RemoteChain(many.url, 'main').blocks(0, 9, 100),
    /not a list .*1 to 9 blocks/,
  );
});

t.test('client: follows headers, and reads the data of a transaction', async (t) => {
  const { url } = await startTestApi(t, { signsForClients: true });
  const client = new Client({ orderers: [url] });
  const { id } = await client.submitData(Buffer.from('{"a":1}'));
  t.strictSame((await client.transaction(id, 'json')).data, { a: 1 });
  const headers = [];
  for await (const header of client.headers({ from: 0, until: 1 })) headers.push(header);
  t.match(headers, [
    { number: '0', configBlock: String },
    { number: '1', certificate: Object },
  ]);
});

t.test('client: data with a key is repeated at the orderer whose response was lost', async (t) => {
  const orderers = await Promise.all([1, 2].map(() => startTestApi(t, { signsForClients: true })));
  let postCount = 0;
  const client = new Client({
    orderers: orderers.map(({ url }) => url),
    trust: trustOf(orderers[0]!.port),
    async fetch(url, init) {
      const response = await fetch(url, init as RequestInit);
      if (init.method === 'POST' && postCount++ === 0) throw new TypeError('connection lost');
      return response;
    },
  });
  t.match(await client.submitData(Buffer.from('a'), { idempotencyKey: '"k\\' }), {
    status: 'certified',
    duplicate: false,
  });
  t.equal(postCount, 2);
  t.strictSame(
    orderers.map(({ port }) => port.main.height),
    [2, 1],
  );
  await t.rejects(client.submitData(Buffer.from('a'), { idempotencyKey: 'a b' }), TypeError);
});
