/** Serves the REST API and the operations port of an orderer, with their access control and TLS. */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { AccessControl, type AccessPolicy } from '../../api/access/access-control.ts';
import type { Check, Metric, Port } from '../../api/port.ts';
import { buildServer } from '../../api/rest/server.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { Log } from '../observability/log.ts';
import type { OrdererConfig } from '../settings/config.ts';
import { isLoopback } from '../settings/host-settings.ts';
import type { ServerTls } from './api-access.ts';
import { createOperationsServer } from './operations/operations-server.ts';

export type ApiServers = {
  /** Base URL of the REST API. */
  readonly url: string;
  /** Fails `/readyz`, and resolves after `drainSeconds`. Requests are served meanwhile. */
  drain(): Promise<void>;
  close(): Promise<void>;
};

export type ApiServerDependencies = {
  readonly getPolicy: () => AccessPolicy;
  readonly getTls: (() => ServerTls) | undefined;
  readonly log: Log;
  readonly onFatal: (error: Error) => void;
};

const stoppingCheck: Check = {
  name: 'stopping',
  pass: false,
  observed: 'draining',
  hint: 'the orderer got SIGTERM, and closes its port after drainSeconds',
};

export async function openApiServers(
  config: OrdererConfig,
  ordererPort: Port,
  { getPolicy, getTls, log, onFatal }: ApiServerDependencies,
): Promise<ApiServers> {
  const access = new AccessControl(getPolicy);
  let isDraining = false;
  const port: Port = {
    ...ordererPort,
    checks: () => [...(isDraining ? [stoppingCheck] : []), ...ordererPort.checks()],
    metrics: () => [...ordererPort.metrics(), ...accessMetrics(access, getTls?.())],
  };
  const browsers = { names: ownHostNames(config), hosts: config.api.hosts };
  const server = buildServer(port, {
    crypto: fastestCrypto,
    browsers,
    access,
    getTls,
    isDraining: () => isDraining,
    logger: { error: (details, message) => log({ level: 'error', message, ...details }) },
  });
  const plainUrl = await server.listen({ ...config.api.listen });
  logReach(config, plainUrl, log);
  const operations = createOperationsServer(port, browsers, { access, getTls });
  if (config.operations.listen) operations.listen(config.operations.listen);
  operations.on('error', onFatal);
  return {
    url: getTls === undefined ? plainUrl : plainUrl.replace(/^http:/, 'https:'),
    async drain() {
      if (config.drainSeconds === 0) return;
      isDraining = true;
      log({ level: 'info', message: 'draining', seconds: config.drainSeconds });
      await sleep(1000 * config.drainSeconds);
    },
    async close() {
      await server.close();
      operations.close();
      operations.closeAllConnections();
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

/** Names under which this machine and the orderers are known. */
function ownHostNames({ api, operations }: OrdererConfig): string[] {
  const endpoints = Object.values(api.endpoints).filter((url) => URL.canParse(url));
  return [
    hostname(),
    api.listen.host,
    ...(operations.listen ? [operations.listen.host] : []),
    ...endpoints.map((url) => new URL(url).hostname),
  ];
}

export function accessMetrics(
  { deniedCounts }: AccessControl,
  tls: ServerTls | undefined,
): Metric[] {
  return [
    {
      name: 'requests_denied_total',
      help: 'Requests rejected for their credentials, role or rate, by problem code.',
      kind: 'counter',
      values: [...deniedCounts].map(([code, value]) => ({ labels: { code }, value })),
    },
    {
      name: 'certificate_expiry_timestamp_seconds',
      help: 'Time at which the first certificate of the TLS chain in use expires, in seconds since 1970.',
      kind: 'gauge',
      values: tls === undefined ? [] : [{ value: tls.expiresAtMs / 1000 }],
    },
  ];
}
