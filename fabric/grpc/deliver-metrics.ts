/** Metrics of Deliver, with Fabric's names. Only peers have filtered blocks and private data. */
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { CounterSeries, SeriesTable } from '../../orderer/host/operations/series.ts';

const labelNames = ['channel', 'filtered', 'data_type'];
const labelValues = ['false', 'block'];

export class DeliverMetrics {
  readonly #opened: CounterSeries;
  readonly #closed: CounterSeries;
  readonly #received: SeriesTable<CounterSeries>;
  readonly #completed: SeriesTable<CounterSeries>;
  readonly #blocks: SeriesTable<CounterSeries>;

  constructor(metrics: MetricRegistry) {
    this.#opened = metrics
      .counter(
        'deliver_streams_opened',
        'The number of GRPC streams that have been opened for the deliver service.',
      )
      .with();
    this.#closed = metrics
      .counter(
        'deliver_streams_closed',
        'The number of GRPC streams that have been closed for the deliver service.',
      )
      .with();
    this.#received = metrics.counter(
      'deliver_requests_received',
      'The number of deliver requests that have been received.',
      labelNames,
    );
    this.#completed = metrics.counter(
      'deliver_requests_completed',
      'The number of deliver requests that have been completed.',
      [...labelNames, 'success'],
    );
    this.#blocks = metrics.counter(
      'deliver_blocks_sent',
      'The number of blocks sent by the deliver service.',
      labelNames,
    );
  }

  onStreamOpened(): void {
    this.#opened.add();
  }

  onStreamClosed(): void {
    this.#closed.add();
  }

  onRequest(channel: string): void {
    this.#received.with(channel, ...labelValues).add();
  }

  onRequestCompleted(channel: string, isSuccess: boolean): void {
    this.#completed.with(channel, ...labelValues, String(isSuccess)).add();
  }

  onBlockSent(channel: string): void {
    this.#blocks.with(channel, ...labelValues).add();
  }
}
