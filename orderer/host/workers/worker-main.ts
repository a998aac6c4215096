/**
 * A worker: the REST server of the main thread once more, for the connections that it is given.
 * `api-worker.ts` is the other end.
 */
import { strict as assert } from 'node:assert';
import { Socket } from 'node:net';
import { parentPort, workerData } from 'node:worker_threads';
import { AccessControl } from '../../../api/access/access-control.ts';
import { buildServer } from '../../../api/rest/server.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import type { Log } from '../../observability/log.ts';
import { Caller } from '../channels/thread-calls.ts';
import { HostProxy } from './host-proxy.ts';
import type { FromWorker, ToWorker, WorkerData } from './worker-messages.ts';

assert(parentPort !== null, 'started as a worker thread');
const port = parentPort;
const { setup, blockingLine, taken }: WorkerData = workerData;
const send = (message: FromWorker): void => port.postMessage(message);
const log: Log = (entry) => send({ kind: 'log', entry });
const caller = new Caller(port);
const host = new HostProxy(setup, blockingLine, caller, log);
const sockets = new Map<number, Socket>();

const app = buildServer(host, {
  crypto: fastestCrypto,
  browsers: setup.browsers,
  limits: setup.limits,
  access: new AccessControl(() => host.rules.policy, setup.accessCounts),
  getTls: host.rules.tls && (() => host.rules.tls!),
  getKeys: host.rules.keys && (() => host.rules.keys!),
  isDraining: () => host.rules.isDraining,
  logger: { error: (details, message) => log({ level: 'error', message, ...details }) },
});
await app.ready();
// Node checks the timeouts of requests from this event on.
app.server.emit('listening');

function serve(number: number, descriptor: number): void {
  taken[0] = number + 1;
  const socket = new Socket({ fd: descriptor, allowHalfOpen: true });
  sockets.set(number, socket);
  socket.once('kept', () => send({ kind: 'kept', number }));
  socket.once('close', () => {
    sockets.delete(number);
    send({ kind: 'closed', number });
  });
  app.server.emit('connection', socket);
}

async function stop(): Promise<void> {
  await app.close();
  // fastify closes only a server that it has made listen.
  app.server.close();
}

port.on('message', (message: ToWorker) => {
  if (message.kind === 'connection') serve(message.number, message.descriptor);
  else if (message.kind === 'closed') sockets.get(message.number)?.destroy();
  else if (message.kind === 'answers') caller.onAnswers(message);
  else if (message.kind === 'ping') send({ kind: 'pong' });
  else void stop();
});
send({ kind: 'started' });
