/** The host of an orderer of a REST network, with the files that only such an orderer has. */
import { join } from 'node:path';
import type { Log } from '../../observability/log.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { findIgnoredSettings } from '../../settings/ignored-settings.ts';
import { Host } from '../host.ts';
import { certificateExpiryMetric } from '../operations/host-metrics.ts';
import { MetricRegistry } from '../operations/metric-registry.ts';
import { openPeerCredentials, peerFetchOf } from './peer-fetch.ts';
import { openServerTls } from './server-tls.ts';

/**
 * Throws if a file cannot be used. `reloadConfig` reads the settings again. `isPruningAllowed` is
 * called for the status, once the channel is open.
 */
export function openOrdererFiles(
  config: OrdererConfig,
  reloadConfig: () => OrdererConfig,
  isPruningAllowed: () => boolean,
  log: Log,
) {
  const host: Host<OrdererConfig> = new Host({
    settingsFile: join(config.home, 'orderer.json'),
    settings: config,
    readSettings: reloadConfig,
    findIgnored: () =>
      findIgnoredSettings(config, {
        isPruningAllowed: isPruningAllowed(),
        hasCertificateClients: host.clients?.hasCertificateClients === true,
      }),
    folder: config.home,
    metrics: new MetricRegistry(),
    log,
  });
  const peerCredentials = openPeerCredentials(config, log);
  host.watchFile(config.api.tokenFile, peerCredentials);
  const getTls = openServerTls(host, log);
  host.metrics.add(() => [certificateExpiryMetric(getTls && getTls().expiresAtMs / 1000)]);
  host.watchExpiry();
  return { host, getTls, peerFetch: peerFetchOf(host.settings, peerCredentials, log) };
}
