/** Opens the two ports of a REST orderer: its API, and its operations port. */

import { shareOfLimits } from '../../../api/http/limits.ts';
import { passesAll } from '../../../api/port.ts';
import type { Log } from '../../observability/log.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { isLoopback } from '../../settings/host-settings.ts';
import {
  type ApiServerOptions,
  browserHosts,
  buildApiServer,
  withHostStatus,
} from '../api-server.ts';
import { listen } from '../listen.ts';
import { workerMetrics } from '../operations/host-metrics.ts';
import { closeHttpServer } from '../operations/management-server.ts';
import { metricsRoute } from '../operations/operations-server.ts';
import { ApiWorkers } from '../workers/api-workers.ts';
import type { HostPort } from '../workers/host-calls.ts';

/** `url` is the base URL of the REST API. */
export async function openApiServers(
  config: OrdererConfig,
  port: HostPort,
  options: ApiServerOptions,
) {
  const { host, getTls, log } = options;
  const names = ownHostNames(config);
  const browsers = browserHosts(names, host);
  const workers = new ApiWorkers(config.workers, {
    ...options,
    port: withHostStatus(port, host),
    setup: {
      defaultChannel: port.defaultChannel,
      clientKeyFile: config.api.signForClients ? config.key : undefined,
      browsers,
      limits: shareOfLimits(config.workers),
      accessCounts: host.access.counts,
    },
  });
  const distribute = config.workers > 0 ? workers.distribute : undefined;
  host.metrics.add(() => workerMetrics(workers));
  const server = buildApiServer(port, names, { ...options, distribute });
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
  host.expectWorkers(workers.start());
  return {
    url: getTls === undefined ? plainUrl : plainUrl.replace(/^http:/, 'https:'),
    async close() {
      await workers.close(() => server.close());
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
