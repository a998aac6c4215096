/** The metrics of the gRPC server, with Fabric's names: connections, calls and messages, Broadcast, and Deliver. */

import type { Socket } from 'node:net';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { Call, CallHandler, Method } from './http2/call.ts';
import { type Status, statusNames } from './responses.ts';

const methodLabelNames = ['service', 'method'];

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
    const [prefix, withCode] = [`grpc_server_${kind}`, [...methodLabelNames, 'code']];
    return {
      received: metrics.counter(`${prefix}_requests_received`, 'Calls received.', methodLabelNames),
      completed: metrics.counter(`${prefix}_requests_completed`, 'Calls completed.', withCode),
      duration: metrics.histogram(`${prefix}_request_duration`, 'Seconds for a call.', withCode),
    };
  };
  const calls = { stream: callMetrics('stream'), unary: callMetrics('unary') };
  const messages = (event: string) =>
    metrics.counter(`grpc_server_stream_messages_${event}`, `Messages ${event}.`, methodLabelNames);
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

const broadcastLabelNames = ['channel', 'type', 'status'];

export type BroadcastMetrics = ReturnType<typeof createBroadcastMetrics>;

export function createBroadcastMetrics(metrics: MetricRegistry) {
  const validation = metrics.histogram(
    'broadcast_validate_duration',
    'The time to validate a transaction in seconds.',
    broadcastLabelNames,
  );
  const ordering = metrics.histogram(
    'broadcast_enqueue_duration',
    'The time to enqueue a transaction in seconds.',
    broadcastLabelNames,
  );
  const count = metrics.counter(
    'broadcast_processed_count',
    'The number of transactions processed.',
    broadcastLabelNames,
  );
  return {
    /**
     * Times are those of `performance.now()`. `validatedAt`: when the channel got the envelope;
     * undefined if it did not.
     */
    record(channel: string, type: string, code: Status, startedAt: number, validatedAt?: number) {
      const status = statusNames[code];
      const now = performance.now();
      validation.with(channel, type, status).observe(((validatedAt ?? now) - startedAt) / 1000);
      if (validatedAt !== undefined)
        ordering.with(channel, type, status).observe((now - validatedAt) / 1000);
      count.with(channel, type, status).add();
    },
  };
}

const deliverLabelNames = ['channel', 'filtered', 'data_type'];
const constantLabelValues = ['false', 'block'];

export type DeliverMetrics = ReturnType<typeof createDeliverMetrics>;

/** Only peers have filtered blocks and private data, so two labels never change. */
export function createDeliverMetrics(metrics: MetricRegistry) {
  const opened = metrics.counter('deliver_streams_opened', 'Streams of Deliver that were opened.');
  const closed = metrics.counter('deliver_streams_closed', 'Streams of Deliver that were closed.');
  const received = metrics.counter(
    'deliver_requests_received',
    'Requests to Deliver.',
    deliverLabelNames,
  );
  const completed = metrics.counter(
    'deliver_requests_completed',
    'Completed requests to Deliver.',
    [...deliverLabelNames, 'success'],
  );
  const blocks = metrics.counter(
    'deliver_blocks_sent',
    'Blocks that Deliver sent.',
    deliverLabelNames,
  );
  return {
    onStreamOpened: () => opened.with().add(),
    onStreamClosed: () => closed.with().add(),
    onRequest: (channel: string) => received.with(channel, ...constantLabelValues).add(),
    onRequestCompleted: (channel: string, isSuccess: boolean) =>
      completed.with(channel, ...constantLabelValues, String(isSuccess)).add(),
    onBlockSent: (channel: string) => blocks.with(channel, ...constantLabelValues).add(),
  };
}
