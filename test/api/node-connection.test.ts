/** The stream of stored blocks, and the connection that reads it. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { NodeConnection } from '../../api/client/node-connection.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { SeededRandom } from '../simulation/seeded-random.ts';
import { Writer } from '../support/fake-port.ts';
import { startTestApi, until } from '../support/test-api.ts';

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
  const connection = new NodeConnection(url, 'main');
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
  const unknown = follow(new NodeConnection(url, 'other'), 0);
  await until(() => unknown.errors.length > 0);
  t.match(unknown.errors, [{ code: 'no-such-channel' }]);
  await app.close();
  await until(() => ended.errors.length > 0);
  t.strictSame(stopped.errors, []);
});

t.test(
  'node connection: splits a stream however it arrives, up to a length beyond the limit',
  async (t) => {
    const random = new SeededRandom(1n, 'stream');
    const items = Array.from({ length: 100 }, () =>
      Buffer.from(random.bytes(random.pick([0, 1, 128, 300]))),
    );
    const stream = Buffer.concat([encodeList(items), Uint8Array.of(0xff, 0xff, 0xff, 0x7f)]);
    const server = createServer((_request, response) => {
      for (let at = 0; at < stream.length; ) {
        const end = at + 1 + random.below(5);
        response.write(stream.subarray(at, end));
        at = end;
      }
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { blocks, errors } = follow(new NodeConnection(url, 'main'), 0);
    await until(() => errors.length > 0);
    t.strictSame(
      blocks,
      items.filter(({ length }) => length > 0),
    );
    t.match(errors, [/not a list of blocks/]);
  },
);
