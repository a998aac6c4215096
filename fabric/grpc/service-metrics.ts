/** Counts the connections, calls and messages of gRPC, with Fabric's names. */

import type { Socket } from 'node:net';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { Call, CallHandler, Method } from './http2/call.ts';

const labelNames = ['service', 'method'];

/** Returns the function to call with each connection after its handshake. */
export function countConnections(metrics: MetricRegistry): (socket: Socket) => void {
  const series = (event: string) => {
    const help = `gRPC connections ${event}. Open minus closed is the active number of connections.`;
    return metrics.counter(`grpc_comm_conn_${event}`, help).with();
  };
  const [opened, closed] = [series('opened'), series('closed')];
  return (socket) => {
    opened.add();
    socket.once('close', () => closed.add());
  };
}

/**
 * Returns the function that creates an entry for the table of methods. `path`: such as
 * `/orderer.AtomicBroadcast/Broadcast`.
 */
export function countedMethods(metrics: MetricRegistry) {
  const callMetrics = (kind: string) => {
    const [prefix, withCode] = [`grpc_server_${kind}`, [...labelNames, 'code']];
    return {
      received: metrics.counter(`${prefix}_requests_received`, 'Calls received.', labelNames),
      completed: metrics.counter(`${prefix}_requests_completed`, 'Calls completed.', withCode),
      duration: metrics.histogram(`${prefix}_request_duration`, 'Seconds for a call.', withCode),
    };
  };
  const calls = { stream: callMetrics('stream'), unary: callMetrics('unary') };
  const messages = (event: string) =>
    metrics.counter(`grpc_server_stream_messages_${event}`, `Messages ${event}.`, labelNames);
  const [allReceived, allSent] = [messages('received'), messages('sent')];
  return (
    kind: 'stream' | 'unary',
    path: string,
    firstMessageMs: number,
    serve: (call: Call) => CallHandler,
  ): readonly [string, Method] => {
    const [service = '', name = ''] = path.slice(1).replaceAll('.', '_').split('/');
    const { received, completed, duration } = calls[kind];
    const started = received.with(service, name);
    const messagesReceived = allReceived.with(service, name);
    const messagesSent = allSent.with(service, name);
    const isStream = kind === 'stream';
    const method: Method = {
      serve,
      firstMessageMs,
      onReceived: () => isStream && messagesReceived.add(),
      onSent: () => isStream && messagesSent.add(),
      onStart() {
        started.add();
        const startedAt = performance.now();
        return (code) => {
          completed.with(service, name, code).add();
          duration.with(service, name, code).observe((performance.now() - startedAt) / 1000);
        };
      },
    };
    return [path, method];
  };
}
