/** The gateway's side of real connections. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import t, { type Test } from 'tap';
import { ClientSocket } from '../../coordination/gateway/client-socket.ts';
import { until } from '../support/until.ts';

async function openPair(t: Test) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay();
  const [accepted] = await once(server, 'connection');
  server.close();
  const served: ClientSocket = new ClientSocket(accepted, {
    onReady: () => served.flush(),
    onHeard: () => {},
    onClose: () => {},
  });
  t.teardown(() => {
    client.destroy();
    served.destroy();
  });
  const send = async (...bytes: number[]): Promise<void> => {
    const expected = served.input.pendingBytes + bytes.length;
    client.write(Buffer.from(bytes));
    await until(() => served.input.pendingBytes === expected);
  };
  return { client, served, send };
}

t.test('client socket: a frame that waits behind others keeps little memory', async (t) => {
  const { served, send } = await openPair(t);
  const keptBytes = (): number => (served.input.next(1) as Buffer).buffer.byteLength;
  await send(0, 0, 0, 1, 7);
  t.equal(keptBytes(), 5);
  await send(0, 0);
  await send(0, 1, 7);
  t.ok(keptBytes() <= 10, 'also if it has arrived in pieces');
});

t.test('client socket: output behind an unfinished write follows it', async (t) => {
  const { client, served } = await openPair(t);
  const longBytes = 32 << 20;
  served.output.raw(new Uint8Array(longBytes));
  served.flush();
  t.ok(served.isCongested);
  served.output.byte(1);
  served.flush();
  client.resume();
  await until(() => client.bytesRead === longBytes + 1);
  t.equal(served.bufferedBytes, 0);
});

t.test('client socket: an unfinished write outlasts the end of the requests', async (t) => {
  const { client, served } = await openPair(t);
  const longBytes = 32 << 20;
  served.output.raw(new Uint8Array(longBytes));
  served.flush();
  client.end();
  await until(() => served.socket.writableEnded);
  served.setPaused(true);
  await once(client.resume(), 'close');
  t.equal(client.bytesRead, longBytes);
});

t.test(
  'client socket: a paused one reads nothing, even if it was resumed just before',
  async (t) => {
    const [{ client, served }, other] = [await openPair(t), await openPair(t)];
    for (const isPaused of [true, false, true]) served.setPaused(isPaused);
    client.write('x');
    await other.send(1);
    t.equal(served.input.pendingBytes, 0);
    served.setPaused(false);
    await t.resolves(until(() => served.input.pendingBytes === 1));
  },
);
