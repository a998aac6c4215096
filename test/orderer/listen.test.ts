import { createServer } from 'node:net';
import t from 'tap';
import { listen } from '../../orderer/host/listen.ts';

const address = { host: '127.0.0.1', port: 0 };

t.test('listen: a port in use is an error that names the setting', async (t) => {
  const server = createServer();
  t.teardown(() => server.close());
  const { port } = await listen(server, address, 'Admin.ListenAddress', () => {});
  const second = listen(createServer(), { ...address, port }, 'General.ListenAddress', () => {});
  await t.rejects(second, {
    message: new RegExp(`^General\\.ListenAddress 127\\.0\\.0\\.1:${port} cannot .*EADDRINUSE`),
  });
});

t.test(
  'listen: a connection that cannot be accepted ends neither server nor process',
  async (t) => {
    const logged: unknown[] = [];
    const server = createServer();
    t.teardown(() => server.close());
    await listen(server, address, 'Admin.ListenAddress', (entry) => logged.push(entry));
    server.emit('error', new Error('accept EMFILE'));
    t.match(logged, [{ level: 'warn', reason: 'accept EMFILE' }]);
    t.ok(server.listening);
  },
);
