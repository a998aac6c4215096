/** The metrics that every orderer has, besides those that a channel collects itself. */

import { type Check, type LocalStatus, passesAll } from '../../../api/port.ts';
import { countOpenDescriptors } from '../../../base/limits/descriptors.ts';
import { counter, gauge, type Metric, withLabels } from '../../../base/metrics/metric.ts';

/** A channel, as the main thread sees it. */
type MonitoredChannel = {
  readonly name: string;
  readonly health: { readonly checks: readonly Check[]; readonly standstillMs: number };
  /** Followers of a Fabric channel copy its blocks, and are not expected to be ready. */
  readonly relation?: 'consenter' | 'follower';
  /** Asks the channel's thread. */
  metrics(): Promise<readonly Metric[]>;
};

/** A thread that hangs must not hide the metrics of the others, nor its own failed check. */
const threadTimeoutMs = 2_000;
/** A sample of Prometheus holds 48 bits exactly. */
const digestDigits = 12;

/** The request that a channel has not answered yet. No second one is sent meanwhile. */
const requests = new WeakMap<MonitoredChannel, Promise<readonly Metric[]>>();

/** All have the label `channel`, except those of the channel named `unlabelled`. */
export async function channelMetrics(
  channels: readonly MonitoredChannel[],
  unlabelled?: string,
): Promise<Metric[]> {
  const collect = async (channel: MonitoredChannel): Promise<Metric[]> => {
    const own = await askChannel(channel);
    const metrics =
      channel.relation === 'follower'
        ? own.filter(({ name }) => !name.startsWith('verbatim_peer_'))
        : [...own, ...healthMetrics(channel.health)];
    return withLabels(metrics, channel.name === unlabelled ? {} : { channel: channel.name });
  };
  return (await Promise.all(channels.map(collect))).flat();
}

function askChannel(channel: MonitoredChannel): Promise<readonly Metric[]> {
  const pending = requests.get(channel);
  if (pending !== undefined) return pending;
  const request = new Promise<readonly Metric[]>((resolve) => {
    const timer = setTimeout(resolve, threadTimeoutMs, []);
    // A channel that stops meanwhile has no metrics, and its checks say so.
    void channel
      .metrics()
      .catch(() => [])
      .then((metrics) => {
        clearTimeout(timer);
        requests.delete(channel);
        resolve(metrics);
      });
  });
  requests.set(channel, request);
  return request;
}

function healthMetrics({ checks, standstillMs }: MonitoredChannel['health']): Metric[] {
  return [
    gauge(
      'verbatim_check_passes',
      'Readiness checks: 1 if it passes, 0 if the orderer is not ready because of it.',
      checks.map(({ name, pass }) => ({ labels: { check: name }, value: Number(pass) })),
    ),
    gauge(
      'verbatim_channel_ready',
      '1 if all readiness checks of the channel pass.',
      passesAll(checks),
    ),
    gauge(
      'verbatim_channel_standstill_seconds',
      'For how long the channel has not been ready and has got no block.',
      Math.floor(standstillMs / 1000),
    ),
  ];
}

export function localMetrics({ disk, clientsDigest, liveFiles, warnings }: LocalStatus): Metric[] {
  const subjects = (code: string): string[] =>
    warnings.filter((warning) => warning.code === code).map(({ subject }) => subject);
  const rejected = subjects('file-rejected');
  return [
    gauge('verbatim_disk_free_bytes', 'Free space on the disk of the ledger.', disk?.freeBytes),
    gauge('verbatim_disk_total_bytes', 'Size of the disk of the ledger.', disk?.totalBytes),
    fileReloadMetric(liveFiles.map((file) => [file, rejected.includes(file)])),
    gauge(
      'verbatim_setting_ignored',
      '1 for each setting that has no effect.',
      subjects('setting-ignored').map((setting) => ({ labels: { setting }, value: 1 })),
    ),
    gauge(
      'verbatim_clients_digest',
      'A number that is equal at orderers with the same clients.',
      clientsDigest === undefined
        ? undefined
        : Number.parseInt(clientsDigest.slice(0, digestDigits), 16),
    ),
  ];
}

export const fileReloadMetric = (files: readonly [file: string, isRejected: boolean][]): Metric =>
  gauge(
    'verbatim_file_reload_failed',
    '1 while a changed file is rejected, and its previous content stays in force.',
    files.map(([file, isRejected]) => ({ labels: { file }, value: Number(isRejected) })),
  );

export const certificateExpiryMetric = (values: Parameters<typeof gauge>[2]): Metric =>
  gauge(
    'verbatim_certificate_expiry_timestamp_seconds',
    'Time at which the first certificate of a chain in use expires, in seconds since 1970.',
    values,
  );

export const deniedMetric = (counts: ReadonlyMap<string, number>): Metric =>
  counter(
    'verbatim_requests_denied_total',
    'Requests rejected for their credentials, role or rate, by problem code.',
    [...counts].map(([code, value]) => ({ labels: { code }, value })),
  );

const startSeconds = Math.round(Date.now() / 1_000 - process.uptime());

/** Not prom-client's default metrics, which wake the event loop every 10 ms to measure its delay. */
export function processMetrics(): Metric[] {
  const { user, system } = process.cpuUsage();
  const cpuSeconds = (user + system) / 1_000_000;
  return [
    counter('process_cpu_seconds_total', 'CPU time of all threads in seconds.', cpuSeconds),
    gauge('process_resident_memory_bytes', 'Resident memory in bytes.', process.memoryUsage.rss()),
    gauge('process_open_fds', 'Open file descriptors.', countOpenDescriptors()),
    gauge('process_start_time_seconds', 'Start of the process in Unix time.', startSeconds),
  ];
}

/** The main thread serves all connections. Dashboards and alerts for earlier versions still find these metrics. */
export function formerWorkerMetrics(): Metric[] {
  const help = 'Always 0, because the main thread serves all connections.';
  return [
    gauge('verbatim_workers', help, 0),
    gauge('verbatim_worker_connections', help, 0),
    counter('verbatim_worker_failures_total', help, 0),
  ];
}
