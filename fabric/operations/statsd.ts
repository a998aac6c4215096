/** Sends the metrics to a statsd server at regular intervals. */

import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { StatsdSettings } from '../settings/statsd-settings.ts';
import { sendByTcp, sendByUdp } from './statsd-connection.ts';
import { StatsdReporter } from './statsd-report.ts';

const senders = { tcp: sendByTcp, udp: sendByUdp } as const;
/** How long a server may take to refuse a report. */
const refusalMsMax = 1_000;

/**
 * A server that cannot be reached, or does not read, gets the counts as soon as it does again. Until
 * then one report at most is under way. `slowMs`: after this time the log names a server that has not
 * taken a report. Returns the function that ends it.
 */
export function startStatsd(
  metrics: MetricRegistry,
  settings: StatsdSettings,
  log: Log,
  slowMs = 10_000,
): () => void {
  const { network, address, writeIntervalMs, prefix } = settings;
  const server = `${address.host}:${address.port}`;
  const reporter = new StatsdReporter(metrics, prefix);
  const refusalMs = Math.min(refusalMsMax, writeIntervalMs / 2);
  /** Set while a report is under way. */
  let sending: AbortController | undefined;
  let isFailing = false;

  const onFailure = (reason: string): void => {
    if (!isFailing)
      log({ level: 'warn', message: 'statsd server gets no metrics', server, reason });
    isFailing = true;
  };
  const report = async (): Promise<void> => {
    if (sending !== undefined) return;
    sending = new AbortController();
    const slowTimer = setTimeout(onFailure, slowMs, 'it does not read');
    const { signal } = sending;
    try {
      const { lines, confirm } = await reporter.take();
      await senders[network](address, lines, { refusalMs, signal });
      confirm();
      if (isFailing) log({ level: 'info', message: 'statsd server gets metrics again', server });
      isFailing = false;
    } catch (error) {
      if (!signal.aborted) onFailure((error as Error).message);
    }
    clearTimeout(slowTimer);
    sending = undefined;
  };
  const timer = setInterval(() => void report(), writeIntervalMs);
  return () => {
    clearInterval(timer);
    sending?.abort();
  };
}
