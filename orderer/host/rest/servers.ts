/** Opens the two ports of a REST orderer: its API, and its operations port. */

import { type Port, passesAll } from '../../../api/port.ts';
import type { Log } from '../../observability/log.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { isLoopback } from '../../settings/host-settings.ts';
import { type ApiServerOptions, browserHosts, buildApiServer } from '../api-server.ts';
import { listen } from '../listen.ts';
import { formerWorkerMetrics } from '../operations/host-metrics.ts';
import { closeHttpServer } from '../operations/management-server.ts';
import { metricsRoute } from '../operations/operations-server.ts';

/** `url` is the base URL of the REST API. */
export async function openApiServers(config: OrdererConfig, port: Port, options: ApiServerOptions) {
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
