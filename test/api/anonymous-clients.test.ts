/** Tests what clients without credentials can take from an orderer, and requests that are ambiguous. */
import { EventEmitter, once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import t from 'tap';
import { defaultLimits } from '../../api/http/limits.ts';
import { createBodyReader } from '../../api/rest/bodies.ts';
import { readSubmission } from '../../api/rest/submission.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { startTestApi } from '../support/test-api.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { until } from '../support/until.ts';
import { bearer, startGuardedApi } from './guarded-api.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

t.test('HTTP server: both paths give one answer to an unusual head', async (t) => {
  const { tcpPort } = await startTestApi(t);
  const usual = { host: 'Host: a', type: 'Content-Type: text/plain', length: 'Content-Length: 2' };
  const heads: readonly (readonly [Partial<typeof usual>, number])[] = [
    [{}, 202],
    [{ type: 'Content-Type: text/plain; charset=utf-8' }, 202],
    [{ type: 'Content-Type: text/plain; x' }, 415],
    [{ type: 'Content-Type: text/plain ; a="' }, 415],
    // The parser of Node 20 refuses the tab.
    [{ length: 'Content-Length:\t2\t' }, process.versions.node.startsWith('20.') ? 400 : 202],
    [{ length: 'Content-Length:  2  ' }, 202],
    [{ host: 'Host: a\r\nhOST: b' }, 400],
    [{ host: 'Host: a/b c' }, 400],
    [{ host: 'Host: [::1]:80' }, 202],
  ];
  for (const [changes, status] of heads) {
    // The fast path leaves a request with an unknown header to Node.
    for (const more of ['', 'X: 1\r\n']) {
      const lines = Object.values({ ...usual, ...changes }).join('\r\n');
      const client = new RawHttpConnection(tcpPort);
      await client
        .send(`POST /v1/transactions?wait=admitted HTTP/1.1\r\n${lines}\r\n${more}\r\nab`)
        .waitFor(/\r\n\r\n/);
      t.match(client.received, `HTTP/1.1 ${status} `, JSON.stringify([changes, more]));
      client.socket.destroy();
    }
  }
});

t.test('HTTP server: idle connections without a token do not keep out a client', async (t) => {
  const [connectionsMax, idleCount] = [40, 60];
  const { url, tcpPort } = await startGuardedApi(t, {}, { limits: { connectionsMax } });
  const idle: RawHttpConnection[] = [];
  for (let count = 0; count < idleCount; count++) {
    idle.push(new RawHttpConnection(tcpPort).send('GET /livez HTTP/1.1\r\nHost: a\r\n\r\n'));
    await idle.at(-1)?.waitFor(/\r\n\r\n/);
  }
  t.equal((await fetch(`${url}/v1/chain`, { headers: bearer('reader') })).status, 200);
  // Each connection beyond the limit has taken the place of an idle one, and so has that of the reader.
  const closedCount = idleCount + 1 - connectionsMax;
  await until(() => idle.filter(({ socket }) => socket.closed).length === closedCount);
  for (const { socket } of idle) socket.destroy();
});

t.test('HTTP/2: stalled requests without a token do not keep out a client', async (t) => {
  const authority = new TestAuthority();
  const tls = { ...authority.issue('server'), clientCa: undefined };
  const { url } = await startGuardedApi(
    t,
    {},
    { getTls: () => tls, limits: { connectionsMax: 5 } },
  );
  const get = async (initialWindowSize: number, path: string, headers: object, count: number) => {
    const session = connectHttp2(url, {
      ca: authority.certificate,
      settings: { initialWindowSize },
    });
    t.teardown(() => session.destroy());
    await once(session, 'localSettings');
    const streams = Array.from({ length: count }, () =>
      session.request({ ':path': path, ...headers }).on('error', () => {}),
    );
    return (await Promise.all(streams.map((stream) => once(stream, 'response')))).map(
      ([head]) => head[':status'],
    );
  };
  t.strictSame(await get(0, '/livez', {}, 5), Array(5).fill(200));
  t.strictSame(await get(65_535, '/v1/chain', bearer('reader'), 1), [200]);
});

t.test(
  'body reader: holds little for a body that has begun, and nothing for a rejected one',
  async (t) => {
    const readBody = createBodyReader({
      ...defaultLimits,
      bodyBytesMax: 32 << 20,
      unfinishedBodyBytesMax: 2 << 20,
    });
    const requests: EventEmitter[] = [];
    const bytesAfter = async (chunk: Buffer): Promise<number> => {
      for (let count = 0; count < 100; count++) {
        const request = Object.assign(new EventEmitter(), {
          headers: { 'content-length': '1048576' },
        });
        void readBody(request as IncomingMessage, {} as ServerResponse);
        requests.push(request);
        request.emit('data', chunk);
      }
      // The second collection waits until the first has freed its buffers.
      collectGarbage();
      collectGarbage();
      return process.memoryUsage().arrayBuffers;
    };
    // A reader that kept the announced or the received bytes of 100 requests would hold about 100 MiB.
    const bytesMax = 30 << 20;
    t.ok((await bytesAfter(Buffer.alloc(1))) < bytesMax);
    t.ok((await bytesAfter(Buffer.alloc(1_000_000))) < bytesMax);
    t.equal(requests.length, 2 * 100);
  },
);

t.test('submission: JSON bodies that wait for their turn are limited together', async (t) => {
  const body = Buffer.alloc(30 << 20, '[');
  const client = { name: undefined, roles: new Set([]) };
  const options = {
    client,
    contentType: 'application/json',
    isData: false,
    key: undefined,
    keyField: undefined,
    dataBytesMax: 1 << 20,
    itemsMax: 1,
    decodingBytesMax: 128 << 20,
  };
  const submit = (count: number) =>
    Promise.all(Array.from({ length: count }, () => readSubmission(body, options)));
  // A body that has room is read, and rejected because its arrays do not end. The next one has no room.
  const bodiesWithRoom = Math.floor(options.decodingBytesMax / body.length);
  const results = await submit(bodiesWithRoom + 1);
  t.has(results.slice(-2), [{ code: 'malformed-body' }, { code: 'pool-full' }]);
  t.has(await submit(1), [{ code: 'malformed-body' }]);
});
