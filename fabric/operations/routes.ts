/** The operations API of a Fabric orderer: health, readiness, version, log levels and metrics. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import {
  createHttpServer,
  hasClientCertificate,
  sendJson,
  sendNotFound,
} from '../../orderer/host/operations/management-server.ts';
import type { Metrics } from '../../orderer/host/operations/metric-registry.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { Channel } from '../channels/channel.ts';
import type { TlsFiles } from '../settings/tls-files.ts';
import { serveHealth } from './health.ts';
import type { LogLevels } from './log-levels.ts';
import { findChannelFailures, readinessOf } from './readiness.ts';
import { readBody } from './request-body.ts';
import type { Version } from './version.ts';

export type OperationsOptions = {
  readonly tls: TlsFiles | undefined;
  readonly log: Log;
  readonly levels: LogLevels;
  readonly version: Version;
  /** Undefined: `/metrics` does not exist. */
  readonly metrics: Metrics | undefined;
  /** Undefined while the orderer starts. */
  readonly channels: () => readonly Channel[] | undefined;
  /** For `/readyz`. */
  readonly warnings?: () => readonly string[];
  /** `/healthz` fails when a channel has stood still for this long. */
  readonly standstillMs: number;
};

const specBytesMax = 100_000;
const metricsType = 'text/plain; version=0.0.4; charset=utf-8';

/** The caller calls `listen`. */
export function createOperationsServer(options: OperationsOptions): Server {
  const { tls, log, levels, version, metrics, channels, standstillMs } = options;
  return createHttpServer(tls, log, async (request, response, path) => {
    if (path === '/healthz') {
      return serveHealth(request, response, (prober) =>
        findChannelFailures(channels() ?? [], standstillMs, prober),
      );
    }
    if (path === '/readyz')
      return serveReadiness(request, response, channels(), options.warnings?.() ?? []);
    if (path === '/version') return serveVersion(request, response, version);
    const isKnown = path === '/logspec' || (path === '/metrics' && metrics !== undefined);
    if (!isKnown) return sendNotFound(response);
    if (tls !== undefined && !hasClientCertificate(request)) {
      response.writeHead(401).end();
      return;
    }
    if (path === '/logspec') return serveLogSpec(request, response, levels);
    response.writeHead(200, { 'Content-Type': metricsType }).end(metrics?.write());
  });
}

function serveReadiness(
  { method }: IncomingMessage,
  response: ServerResponse,
  channels: readonly Channel[] | undefined,
  warnings: readonly string[],
): void {
  const readiness = channels === undefined ? { ready: false, channels: [] } : readinessOf(channels);
  if (method === 'GET' || method === 'HEAD')
    sendJson(response, readiness.ready ? 200 : 503, {
      ...readiness,
      ...(warnings.length > 0 && { warnings }),
    });
  else response.writeHead(405).end();
}

function serveVersion(
  { method }: IncomingMessage,
  response: ServerResponse,
  { version, commit }: Version,
): void {
  if (method === 'GET') sendJson(response, 200, { CommitSHA: commit, Version: version });
  else sendJson(response, 400, { Error: `invalid request method: ${method}` });
}

async function serveLogSpec(
  request: IncomingMessage,
  response: ServerResponse,
  levels: LogLevels,
): Promise<void> {
  const { method } = request;
  if (method === 'GET') return sendJson(response, 200, { spec: levels.spec });
  if (method !== 'PUT')
    return sendJson(response, 400, { error: `invalid request method: ${method}` });
  try {
    const body: unknown = JSON.parse((await readBody(request, specBytesMax)).toString('utf8'));
    const { spec = '' } = (body ?? {}) as { readonly spec?: unknown };
    if (typeof spec !== 'string') throw new Error('spec must be a text');
    levels.activate(spec);
    response.writeHead(204).end();
  } catch (error) {
    sendJson(response, 400, { error: (error as Error).message });
  }
}
