/** A worker: the gRPC server of the main thread once more, for the connections that it is given. */
import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads';
import { Answerer, Caller } from '../../orderer/host/channels/thread-calls.ts';
import { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import { connectToMainThread } from '../../orderer/host/workers/worker-thread.ts';
import { GrpcServer } from '../grpc/server.ts';
import type { TlsFiles } from '../settings/tls-files.ts';
import type { ToProxy, WorkerSetup } from './messages.ts';
import { OrderingProxy } from './ordering-proxy.ts';
import type { BlockingCalls } from './registrar-mirror.ts';
import { RegistrarProxy } from './registrar-proxy.ts';
import { incrementsOf } from './worker-metrics.ts';

const { setup, log, ask, serve } = connectToMainThread<WorkerSetup, BlockingCalls>();
const { port1: port, port2 } = new MessageChannel();
const metrics = new MetricRegistry();
const caller = new Caller(port);
const answerer = new Answerer(port, { takeMetrics: incrementsOf(metrics) });
const registrar = new RegistrarProxy({ caller, receive });

function onMessage(message: ToProxy): void {
  if (message.kind === 'answers') caller.onAnswers(message);
  else if (message.kind === 'height') registrar.onHeight(message.name, message.height);
  else if (message.kind === 'channels') registrar.onChannels(message.states);
  else void answerer.onCall(message);
}

function receive(): void {
  for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port))
    onMessage(next.message);
}

let tls = ask('changedTls');

/** Called for each handshake, which must also know the authorities of the newest configs. */
function getTls(): TlsFiles {
  tls = ask('changedTls') ?? tls;
  receive();
  return tls!;
}

ask('mirrorRegistrar', port2);
port.on('message', onMessage);
const ordering = new OrderingProxy(port, caller);
serve(new GrpcServer({ ...setup, registrar, ordering, getTls: tls && getTls, metrics, log }));
