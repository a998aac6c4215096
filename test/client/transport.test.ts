/** A request ends, and keeps its rules, whatever the server at its URL does. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { BrowserAccess } from '../../api/http/browser-access.ts';
import { Client } from '../../client/client.ts';
import { createFetch } from '../../client/transport/credentials.ts';
import type { FetchInit } from '../../client/transport/fetch.ts';
import { mayBeAccepted } from '../../client/transport/request.ts';

/** Gives each request this response, or none. */
async function startServer(t: Test, response?: string) {
  const [sockets, requests]: [Socket[], string[]] = [[], []];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    socket.on('data', (data) => {
      requests.push(`${data}`);
      if (response !== undefined) socket.write(response);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { server, requests, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const emptyObject =
  'HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: 2\r\n\r\n{}';

t.test('transport: a switch of protocols is a failed request', async (t) => {
  const head = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n';
  const { url } = await startServer(t, head);
  const error = await createFetch({})(url, {}).catch((error) => error);
  t.strictSame([error.name, mayBeAccepted(error)], ['TypeError', true]);
});

t.test('transport: a signal ends a request whose key connection is not open yet', async (t) => {
  const { server, url } = await startServer(t);
  const stop = new AbortController();
  const connected = once(server, 'connection');
  const sent = createFetch({ token: 'vbk_a' })(url, { signal: stop.signal });
  await connected;
  const failure = sent.catch((error) => error);
  stop.abort('enough');
  const next = new Promise((resolve) => setImmediate(resolve, 'still waiting'));
  t.equal(await Promise.race([failure, next]), 'enough');
});

t.test('transport: the option token holds for a `createFetch` without one', async (t) => {
  const { url, requests } = await startServer(t, emptyObject);
  const fetch = createFetch({ token: undefined });
  await new Client({ orderers: [url], token: 'secret', fetch }).cluster();
  t.match(requests[0], /^authorization: Bearer secret/im);
});

t.test('transport: the `fetch` of an application follows no redirect', async (t) => {
  const target = await startServer(t, emptyObject);
  const head = `HTTP/1.1 307 Elsewhere\r\nlocation: ${target.url}\r\ncontent-length: 0\r\n\r\n`;
  const { url } = await startServer(t, head);
  const client = new Client({ orderers: [url], fetch: globalThis.fetch, retryMs: 0 });
  await t.rejects(client.cluster(), /status 307/);
  t.strictSame(target.requests, []);
});

t.test("transport: an orderer does not take Node's `fetch` for a web page", async (t) => {
  const access = new BrowserAccess({});
  const fetch = async (_: string, init: FetchInit) => {
    // Node adds no `Sec-Fetch-Mode` by itself where the URL has neither TLS nor a loopback name.
    const headers = { ...init.headers, host: 'orderer.invalid', 'accept-language': '*' };
    return Response.json({ code: access.check({ headers })?.code ?? 'allowed' });
  };
  const client = new Client({ orderers: ['http://orderer.invalid'], fetch });
  t.strictSame(await client.cluster(), { code: 'allowed' });
});
