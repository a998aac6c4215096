/** Measures the durations that Fabric's orderers report, in the thread of a channel. */
import { histogram, type Metric } from '../../base/metrics/metric.ts';
import { HistogramSeries } from '../../base/metrics/series.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';

const storageBounds = [0.005, 0.01, 0.015, 0.05, 0.1, 1, 10];
/** For statsd. These values arise for a batch or a block, so a sample costs little. */
const sampling = { isOn: true };

/** Returns the function that reads them. */
export function measureDurations({ epochs, store, metrics }: ApiDependencies) {
  const series = {
    batchFill: new HistogramSeries(undefined, sampling),
    journalWrite: new HistogramSeries(undefined, sampling),
    blockStorage: new HistogramSeries(storageBounds, sampling),
  };
  metrics.onDuration = (name, ms) => series[name].observe(ms / 1000);
  let timedHeight = 0;
  const timeNewBlocks = (height: number): void => {
    const certifiedAt = performance.now();
    for (let number = Math.max(timedHeight, store.durableHeight); number < height; number++)
      void whenDurable(store, number + 1).then(() =>
        series.blockStorage.observe((performance.now() - certifiedAt) / 1000),
      );
    timedHeight = height;
  };
  epochs.channel.deliver.subscribe(timeNewBlocks);
  timeNewBlocks(store.height);

  return (isRaft: boolean): Metric[] => [
    histogram(
      'blockcutter_block_fill_duration',
      'Seconds from the first transaction of a batch of this orderer until the batch is sealed.',
      [series.batchFill],
    ),
    histogram(
      'ledger_blockstorage_commit_time',
      'Seconds from the certificate of a block until it is on disk.',
      [series.blockStorage],
    ),
    histogram(
      'consensus_etcdraft_data_persist_duration',
      'Seconds that a durable write of the journal takes.',
      isRaft ? [series.journalWrite] : [],
    ),
  ];
}
