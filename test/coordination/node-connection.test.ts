/** The stream of stored blocks, and the connection that reads it. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import t from 'tap';
import { keyNamePrefix } from '../../api/access/client-list.ts';
import { createRandomIdentity } from '../../client/transport/key-connection.ts';
import {
  connectToNode,
  type NodeConnection,
} from '../../coordination/connection/node-connection.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { policyOf, startGuardedApi, testClients } from '../api/guarded-api.ts';
import { Writer } from '../support/fake-port.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { startTestApi } from '../support/test-api.ts';
import { TestAuthority } from '../support/test-certificates.ts';
import { until } from '../support/until.ts';

const writer = new Writer();

function follow(connection: NodeConnection, from: number) {
  const blocks: Buffer[] = [];
  const errors: Error[] = [];
  const stop = connection.follow(from, {
    onBlock: (bytes) => blocks.push(Buffer.from(bytes)),
    onEnd: (error) => errors.push(error),
  });
  return { blocks, errors, stop };
}

t.test('node connection: reads stored blocks, then new ones, and submits', async (t) => {
  const { url, port, app } = await startTestApi(t, {}, { heartbeatIntervalMs: 2 });
  const connection = connectToNode(url, 'main');
  t.teardown(() => connection.close());
  port.main.extend(writer.envelope('a'));
  const [stopped, ended] = [follow(connection, 1), follow(connection, 2)];
  await connection.submit(writer.envelope('b'.repeat(200_000)));
  await t.rejects(connection.submit(Uint8Array.of(1)), { code: 'bad-envelope' });
  port.main.extend(writer.envelope('c'.repeat(200_000)));
  await until(() => stopped.blocks.length === port.main.height - 1 && ended.blocks.length > 0);
  const stored = await connection.blocks(1, 10, new AbortController().signal);
  t.ok(Buffer.concat(stopped.blocks).equals(Buffer.concat(stored)));
  stopped.stop();
  const unknown = follow(connectToNode(url, 'other'), 0);
  await until(() => unknown.errors.length > 0);
  t.match(unknown.errors, [{ code: 'no-such-channel' }]);
  await app.close();
  await until(() => ended.errors.length > 0);
  t.strictSame(stopped.errors, []);
});

t.test('node connection: is admitted by a token, over TLS, and by a key', async (t) => {
  const authority = new TestAuthority();
  const ca = authority.certificate;
  const tls = { ...authority.issue('server', ['localhost']), clientCa: ca };
  const [identity, serverIdentity] = [createRandomIdentity(), createRandomIdentity()];
  const plain = await startGuardedApi(t);
  const secure = await startGuardedApi(
    t,
    {},
    { getTls: () => tls, getKeys: () => [serverIdentity] },
  );
  const gateway = { roles: ['reader', 'writer'], commonName: keyNamePrefix + identity.id } as const;
  secure.state.policy = policyOf({ ...testClients, gateway });
  const secureUrl = `https://localhost:${secure.tcpPort}`;
  for (const [api, connection] of [
    [plain, connectToNode(plain.url, 'main', () => ({ token: 'writer' }))],
    [secure, connectToNode(secureUrl, 'main', () => ({ ca, token: 'writer' }))],
    [secure, connectToNode(secureUrl, 'main', () => ({ identity, certified: { ca } }))],
  ] as const) {
    const { height } = api.port.main;
    const { blocks, errors, stop } = follow(connection, height);
    await connection.submit(writer.envelope('a'));
    await until(() => blocks.length + errors.length > 0);
    stop();
    t.strictSame(errors, []);
    t.equal((await connection.blocks(0, 5, new AbortController().signal)).length, height + 1);
    connection.close();
  }
  const stranger = connectToNode(plain.url, 'main');
  t.teardown(() => stranger.close());
  await t.rejects(stranger.submit(writer.envelope('b')), { code: 'no-credentials' });
});

t.test('node connection: a stream has one subscription for all of its blocks', async (t) => {
  const { url, port } = await startTestApi(t);
  const { heightCallbacks } = port.main;
  const { blocks, stop } = follow(connectToNode(url, 'main'), port.main.height);
  await until(() => heightCallbacks.size === 1);
  const subscriptions = [...heightCallbacks];
  for (const count of [1, 2, 3]) {
    port.main.extend(writer.envelope(`${count}`));
    await until(() => blocks.length === count);
  }
  t.ok(heightCallbacks.size === 1 && heightCallbacks.has(subscriptions[0]!));
  stop();
  await until(() => heightCallbacks.size === 0);
});

t.test(
  'node connection: splits a stream however it arrives, up to a length beyond the limit',
  async (t) => {
    const random = new SeededRandom(1n, 'stream');
    const items = Array.from({ length: 100 }, () =>
      Buffer.from(random.bytes(random.pick([0, 1, 128, 300]))),
    );
    const stream = Buffer.concat([encodeList(items), Uint8Array.of(0xff, 0xff, 0xff, 0x7f)]);
    const server = createServer(async (_request, response) => {
      for (let at = 0; at < stream.length;) {
        const end = at + 1 + random.below(5);
        // Node joins the writes of one turn into one chunk.
        await new Promise((resolve) => response.write(stream.subarray(at, end), resolve));
        at = end;
      }
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { blocks, errors } = follow(connectToNode(url, 'main'), 0);
    await until(() => errors.length > 0);
    t.strictSame(
      blocks,
      items.filter(({ length }) => length > 0),
    );
    t.match(errors, [/list of blocks/]);
  },
);

t.test('node connection: a flood of heartbeats ends the stream', async (t) => {
  const server = createServer((_request, response) => response.end(Buffer.alloc(100_000)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { errors } = follow(connectToNode(url, 'main'), 0);
  await until(() => errors.length > 0);
  t.equal(errors.length, 1);
  t.match(errors[0], { name: 'ResponseError', message: /heartbeats/ });
});

t.test('node connection: a submission gets any response in any pieces, or fails', async (t) => {
  const random = new SeededRandom(1n, 'responses');
  let response = '';
  const server = createTcpServer((socket) => {
    socket.setNoDelay().on('error', () => {});
    socket.on('data', async () => {
      const bytes = Buffer.from(response);
      for (let at = 0; at < bytes.length; await new Promise(setImmediate)) {
        const end = at + 1 + random.below(bytes.length / 4);
        socket.write(bytes.subarray(at, end));
        at = end;
      }
      socket.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const outcomeOf = (text: string): Promise<string> => {
    response = text;
    const submitted = connectToNode(url, 'main').submit(Uint8Array.of(1));
    return submitted.then(
      () => 'admitted',
      ({ message }) => message,
    );
  };
  const problem = '{"code":"pool-full","detail":"süß"}';
  const rejection = `HTTP/1.1 503 No\r\nContent-Length: ${Buffer.byteLength(problem)}\r\n\r\n${problem}`;
  t.equal(await outcomeOf(rejection), 'süß');
  t.equal(
    await outcomeOf('HTTP/1.1 202 Yes\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n'),
    'admitted',
  );
  t.match(await outcomeOf('HTTP/1.0 502 Bad Gateway\r\n\r\n<html>'), /status 502/);
  t.match(await outcomeOf('SSH-2.0\r\n\r\n'), /not HTTP/);
  t.match(await outcomeOf(`HTTP/1.1 200 ${'x'.repeat(70_000)}`), /too long/);
  const outcomes = new Set<string>();
  for (let length = 0; length < rejection.length; length++)
    outcomes.add(await outcomeOf(rejection.slice(0, length)));
  t.strictSame([...outcomes], ['the connection was closed']);
});
