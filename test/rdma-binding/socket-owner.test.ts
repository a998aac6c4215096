/** Tests the lookup of the user at the other end of a connection, by both methods. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import t, { type Test } from 'tap';
import { findPeerUser, readPeerUser } from '../../rdma-binding/socket-owner.ts';

const user = process.geteuid?.();
const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((entry) => entry?.address === '::1');

/** The server's end of the connection that `open` makes. */
async function accept(t: Test, host: string, open: (port: number) => void): Promise<Socket> {
  const server = createServer({ allowHalfOpen: true }).listen(0, host);
  await once(server, 'listening');
  open((server.address() as AddressInfo).port);
  const [socket] = (await once(server, 'connection')) as [Socket];
  server.close();
  t.teardown(() => socket.destroy());
  return socket;
}

const usersOf = (socket: Socket) => [findPeerUser(socket), readPeerUser(socket)];

for (const [host, target] of [
  ['127.0.0.1', '127.0.0.1'],
  ['127.0.0.1', '::ffff:127.0.0.1'],
  ['::1', '::1'],
] as const) {
  const skipReason = () => target.includes(':') && !hasIpv6 && 'no IPv6';
  t.test(
    `socket owner: a closed socket has none, not root (${target})`,
    { skip: skipReason() },
    async (t) => {
      let client: Socket | undefined;
      const socket = await accept(t, host, (port) => {
        client = connect(port, target);
      });
      t.strictSame(usersOf(socket), [user, user]);
      client?.destroy();
      await once(socket.resume(), 'end');
      t.strictSame(usersOf(socket), [undefined, undefined]);
    },
  );
}

const skipReason = () => user !== 0 && 'needs root';
t.test('socket owner: another user is recognised', { skip: skipReason() }, async (t) => {
  const socket = await accept(t, '127.0.0.1', (port) => {
    const child = spawn('bash', ['-c', `exec cat < /dev/tcp/127.0.0.1/${port}`], {
      uid: 12_345,
      cwd: '/',
    });
    t.teardown(() => child.kill());
  });
  t.strictSame(usersOf(socket), [12_345, 12_345]);
});
