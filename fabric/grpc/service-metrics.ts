/** Counts the calls and messages of gRPC methods, with Fabric's names. */
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type {
  CounterSeries,
  HistogramSeries,
  SeriesTable,
} from '../../orderer/host/operations/series.ts';
import type { Call, CallHandler, Method } from './http2/call.ts';

const labelNames = ['service', 'method'];

type CallMetrics = {
  readonly received: SeriesTable<CounterSeries>;
  readonly completed: SeriesTable<CounterSeries>;
  readonly duration: SeriesTable<HistogramSeries>;
};

export class ServiceMetrics {
  readonly #calls: Readonly<Record<'stream' | 'unary', CallMetrics>>;
  readonly #messagesReceived: SeriesTable<CounterSeries>;
  readonly #messagesSent: SeriesTable<CounterSeries>;

  constructor(metrics: MetricRegistry) {
    const callMetrics = (kind: string): CallMetrics => ({
      received: metrics.counter(
        `grpc_server_${kind}_requests_received`,
        `The number of ${kind} requests received.`,
        labelNames,
      ),
      completed: metrics.counter(
        `grpc_server_${kind}_requests_completed`,
        `The number of ${kind} requests completed.`,
        [...labelNames, 'code'],
      ),
      duration: metrics.histogram(
        `grpc_server_${kind}_request_duration`,
        `The time to complete a ${kind} request.`,
        [...labelNames, 'code'],
      ),
    });
    this.#calls = { stream: callMetrics('stream'), unary: callMetrics('unary') };
    this.#messagesReceived = metrics.counter(
      'grpc_server_stream_messages_received',
      'The number of stream messages received.',
      labelNames,
    );
    this.#messagesSent = metrics.counter(
      'grpc_server_stream_messages_sent',
      'The number of stream messages sent.',
      labelNames,
    );
  }

  /** `path`: such as `/orderer.AtomicBroadcast/Broadcast`. Returns an entry for the table of methods. */
  method(
    kind: 'stream' | 'unary',
    path: string,
    firstMessageMs: number,
    serve: (call: Call) => CallHandler,
  ): readonly [string, Method] {
    const labels = path.slice(1).replaceAll('.', '_').split('/');
    const { received, completed, duration } = this.#calls[kind];
    const started = received.with(...labels);
    const messagesReceived = this.#messagesReceived.with(...labels);
    const messagesSent = this.#messagesSent.with(...labels);
    const ended = new Map<
      string,
      { readonly count: CounterSeries; readonly seconds: HistogramSeries }
    >();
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
          let series = ended.get(code);
          if (series === undefined) {
            const codeLabels = [...labels, code];
            series = {
              count: completed.with(...codeLabels),
              seconds: duration.with(...codeLabels),
            };
            ended.set(code, series);
          }
          series.count.add();
          series.seconds.observe((performance.now() - startedAt) / 1000);
        };
      },
    };
    return [path, method];
  }
}
