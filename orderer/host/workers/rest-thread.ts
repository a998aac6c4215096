/** A worker: the REST server of the main thread once more, for the connections that it is given. */
import { AccessControl } from '../../../api/access/access-control.ts';
import type { TlsCredentials } from '../../../api/http/tls-handshakes.ts';
import { buildServer } from '../../../api/rest/server.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import type { Log } from '../../observability/log.ts';
import type { BlockingHostCalls, WorkerSetup } from './host-calls.ts';
import { HostProxy } from './host-proxy.ts';
import { connectToMainThread } from './worker-thread.ts';

/** `Tls`: what `getTls` of `createRestWorkers` returns. */
export async function serveRest<Tls extends object = TlsCredentials>(
  toCredentials: (getTls: () => Tls, log: Log) => () => TlsCredentials,
): Promise<void> {
  const main = connectToMainThread<WorkerSetup, BlockingHostCalls>();
  const { setup, log } = main;
  const host = new HostProxy(main);

  const app = buildServer(host, {
    crypto: fastestCrypto,
    browsers: setup.browsers,
    limits: setup.limits,
    access: new AccessControl(() => host.rules.policy, setup.accessCounts),
    getTls: host.rules.tls && toCredentials(() => host.rules.tls as Tls, log),
    isDraining: () => host.rules.isDraining,
    logger: { error: (details, message) => log({ level: 'error', message, ...details }) },
  });
  await app.ready();
  // Node checks the timeouts of requests from this event on.
  app.server.emit('listening');

  main.serve({
    accept: (socket) => app.server.emit('connection', socket),
    // fastify closes only a server that it has made listen.
    close: () => app.close().then(() => app.server.close()),
  });
}
