/** What each worker does, whichever interface it serves. `api-worker.ts` is the other end. */
import { strict as assert } from 'node:assert';
import { Socket } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { parentPort, workerData } from 'node:worker_threads';
import type { Log } from '../../observability/log.ts';
import { Caller } from '../channels/thread-calls.ts';
import { createBlockingCaller, type Functions } from './blocking-calls.ts';
import type { FromWorker, ToWorker, WorkerData } from './worker-messages.ts';

type Server = { accept(socket: Socket): void; close(): Promise<unknown> };

export type MainThread<Setup, BlockingCalls extends Functions> = {
  readonly setup: Setup;
  readonly log: Log;
  readonly ask: ReturnType<typeof createBlockingCaller<BlockingCalls>>;
  readonly caller: Caller;
  /** From now on, the server gets the connections of this worker. */
  serve(server: Server): void;
};

export function connectToMainThread<Setup, BlockingCalls extends Functions>(): MainThread<
  Setup,
  BlockingCalls
> {
  assert(parentPort !== null, 'started as a worker thread');
  // `process.ts` sets this flag to 200, and the new value holds for all threads. A worker's heap is so small
  // that the bodies of requests would otherwise trigger a full garbage collection each second under load.
  setFlagsFromString('--heap-growing-percent=400');
  const port = parentPort;
  const { setup, blockingLine, taken }: WorkerData<Setup> = workerData;
  const send = (message: FromWorker): void => port.postMessage(message);
  const caller = new Caller(port);
  const sockets = new Map<number, Socket>();

  function open({ number, descriptor, received }: ToWorker & { kind: 'connection' }): Socket {
    taken[0] = number + 1;
    const socket = new Socket({ fd: descriptor, allowHalfOpen: true });
    if (received !== undefined) socket.unshift(received);
    sockets.set(number, socket);
    socket.once('kept', () => send({ kind: 'kept', number }));
    return socket.once('close', () => {
      sockets.delete(number);
      send({ kind: 'closed', number });
    });
  }

  return {
    setup,
    log: (entry) => send({ kind: 'log', entry }),
    ask: createBlockingCaller(blockingLine),
    caller,
    serve(server) {
      port.on('message', (message: ToWorker) => {
        if (message.kind === 'connection') server.accept(open(message));
        else if (message.kind === 'closed') sockets.get(message.number)?.destroy();
        else if (message.kind === 'answers') caller.onAnswers(message);
        else if (message.kind === 'ping') send({ kind: 'pong' });
        else void server.close();
      });
      send({ kind: 'started' });
    },
  };
}
