/** The composition root of a REST orderer: its files, its channels, and its servers. */

import { join } from 'node:path';
import { type Port, passesAll } from '../../../api/port.ts';
import { readDiskSpace } from '../../../base/limits/machine.ts';
import type { Log } from '../../observability/log.ts';
import { limitBytesOf, type OrdererConfig } from '../../settings/config.ts';
import { isLoopback } from '../../settings/host-settings.ts';
import { findIgnoredSettings } from '../../settings/ignored-settings.ts';
import { type ApiServerOptions, browserHosts, buildApiServer } from '../api-server.ts';
import { Host } from '../host.ts';
import { listen } from '../listen.ts';
import {
  certificateExpiryMetric,
  channelMetrics,
  formerWorkerMetrics,
} from '../operations/host-metrics.ts';
import { closeHttpServer } from '../operations/management-server.ts';
import { MetricRegistry } from '../operations/metric-registry.ts';
import { metricsRoute } from '../operations/operations-server.ts';
import type { RunningOrderer } from '../process.ts';
import { readGenesisFile } from './channel-kind.ts';
import { openRestChannels, type RestChannels } from './channels.ts';
import { DiskLimit } from './disk-limit.ts';
import { openServerKeys } from './key-identities.ts';
import { openPeerCredentials, peerFetchOf } from './peer-fetch.ts';
import { openServerTls } from './server-tls.ts';

interface Orderer extends RunningOrderer {
  /** Base URL of the REST API. */
  readonly url: string;
  /** Of the first channel, at the start. */
  readonly consenterIds: readonly number[];
}

/**
 * Creates and starts an orderer. After a call of `onFatal` the process must exit. `reloadConfig`
 * reads the settings again: other orderers may have new addresses, and `api.access` may have changed.
 */
export async function openOrderer(
  config: OrdererConfig,
  log: Log,
  onFatal: (error: Error) => void,
  reloadConfig = () => config,
): Promise<Orderer> {
  const firstChannel = readGenesisFile(config.genesis).config.channel;
  let channels: RestChannels | undefined;
  const isPruningAllowed = (): boolean => channels?.isPruningAllowed() ?? true;
  // Before the channels open: an invalid file must not cost a restart of the consenter.
  const { host, getTls, peerFetch } = openOrdererFiles(config, reloadConfig, isPruningAllowed, log);
  channels = await openRestChannels({ config, host, firstChannel, peerFetch, log, onFatal });
  const { port, first, registry, stopUpkeep } = channels;
  host.metrics.add(() =>
    channelMetrics(
      registry.channels.map(({ hosted }) => hosted),
      firstChannel,
    ),
  );
  const getKeys = openServerKeys(config.key);
  const servers = await openApiServers(config, port, { host, getTls, getKeys, log });
  const { incarnation, consenterIds } = await channels.opened.catch(async (error) => {
    await servers.close();
    throw error;
  });
  host.status(); // logs the settings without effect
  const diskLimit = startDiskLimit(config, channels, host, log);
  const { url } = servers;
  log({
    level: 'info',
    message: 'ready for clients',
    url,
    boot: incarnation,
    height: first.height,
  });

  return {
    url,
    consenterIds,
    drain: () => host.drain(),
    reload: () => host.reload(),
    async close() {
      diskLimit.stop();
      await servers.close();
      await stopUpkeep();
      await registry.close();
    },
  };
}

function startDiskLimit(
  { home }: OrdererConfig,
  { registry }: RestChannels,
  host: Host<OrdererConfig>,
  log: Log,
): DiskLimit {
  const limit = new DiskLimit({
    limitBytes: () => limitBytesOf(host.settings.get()),
    channels: () =>
      registry.channels.map(({ hosted: { name, running }, folder }) => ({
        name,
        folder,
        pruneOldest: running?.calls.pruneOldest,
        readSizing: running?.calls.readSizing,
      })),
    readFreeBytes: () => readDiskSpace(home)?.freeBytes,
    log,
  });
  host.addWarnings(() => limit.warnings);
  host.metrics.add(() => limit.metrics);
  void limit.run();
  return limit;
}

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
      findIgnoredSettings(withCurrentLimit(config, host.settings.get()), {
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

/** The limit of the disk applies without a restart. */
const withCurrentLimit = (atStart: OrdererConfig, { ledger }: OrdererConfig): OrdererConfig => ({
  ...atStart,
  ledger: { ...atStart.ledger, keepGigabytes: ledger.keepGigabytes },
});

/** Opens the two ports of the orderer: its API, and its operations port. `url` is the base URL of the API. */
async function openApiServers(config: OrdererConfig, port: Port, options: ApiServerOptions) {
  const { host, getTls, log } = options;
  const names = ownHostNames(config);
  const browsers = browserHosts(names, host);
  host.metrics.add(formerWorkerMetrics);
  const server = buildApiServer(port, names, options);
  const plainUrl = await server.listen({ ...config.api.listen });
  logReach(config, plainUrl, log);
  const operations = host.createOperationsServer(
    {
      routes: { 'GET /metrics': metricsRoute(host.metrics) },
      browsers,
      getTls,
      log,
    },
    () => {
      const checks = port.checks();
      return { ready: passesAll(checks), checks };
    },
  );
  if (config.operations.listen)
    await listen(operations, config.operations.listen, 'operations.listen', log);
  return {
    url: getTls === undefined ? plainUrl : plainUrl.replace(/^http:/, 'https:'),
    async close() {
      await server.close();
      await closeHttpServer(operations, 0);
    },
  };
}

/** Warns if fewer or more clients reach the orderer than its operator may expect. */
function logReach({ api, operations, tls }: OrdererConfig, url: string, log: Log): void {
  const { host, port } = api.listen;
  const isHostName = !/^([\d.]+|.*:.*|localhost)$/.test(host);
  if (isHostName && /^http:\/\/(127\.|\[::1\])/.test(url)) {
    const remedy = `set api.listen to 0.0.0.0:${port}, or to an IP address`;
    const why = `on this machine, ${host} stands for a loopback address: ${remedy}`;
    log({ level: 'warn', message: 'the API is reachable from this machine only', why });
  }
  if (isLoopback(host) && isLoopback(operations.listen?.host ?? host)) return;
  if (api.access === 'anyone') {
    const why = 'api.access is anyone: all hosts that reach the orderer have every role';
    log({ level: 'warn', message: 'the API has no access control', why });
  } else if (tls.certificateFile === undefined) {
    const why = 'tls.certificateFile is not set: tokens and transactions can be read on their way';
    log({ level: 'warn', message: 'the API is not encrypted', why });
  }
}

/** Names under which the orderers are known. */
function ownHostNames({ api, operations }: OrdererConfig): string[] {
  const endpoints = Object.values(api.endpoints).filter((url) => URL.canParse(url));
  return [
    api.listen.host,
    ...(operations.listen ? [operations.listen.host] : []),
    ...endpoints.map((url) => new URL(url).hostname),
  ];
}
