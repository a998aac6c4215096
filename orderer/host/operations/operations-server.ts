/**
 * Operations server: `GET /metrics` in the text format of Prometheus, on a port of its own that
 * clients do not need to reach.
 */
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { AccessControl } from '../../../api/access/access-control.ts';
import { checkRole } from '../../../api/access/roles.ts';
import { BrowserAccess, type BrowserAccessOptions } from '../../../api/http/browser-access.ts';
import { isProblem } from '../../../api/http/errors.ts';
import { createHttpServer, type HttpServerOptions } from '../../../api/http/http-server.ts';
import { defaultLimits } from '../../../api/http/limits.ts';
import { sendProblem } from '../../../api/http/respond.ts';
import type { Metric, Port } from '../../../api/port.ts';

const metricPrefix = 'verbatim_';
const contentType = 'text/plain; version=0.0.4; charset=utf-8';
const limits = {
  ...defaultLimits,
  headersTimeoutMs: 5_000,
  requestTimeoutMs: 5_000,
  connectionsMax: Math.min(200, defaultLimits.connectionsMax),
};

/**
 * The caller calls `listen`. Connections that take longer than 5 s to send a request are closed. The
 * options are those of the REST interface; clients need the role `operator`.
 */
export function createOperationsServer(
  port: Pick<Port, 'metrics'>,
  browsers: BrowserAccessOptions = {},
  {
    access = new AccessControl(),
    getTls,
  }: Pick<HttpServerOptions, 'getTls'> & { readonly access?: AccessControl } = {},
): Server {
  const browserAccess = new BrowserAccess(browsers);
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    const { method = '', url = '' } = request;
    const client = access.identify(request);
    const denied = isProblem(client) ? client : checkRole(client, 'operator');
    const foreignSite = browserAccess.check(request);
    if (denied !== undefined && foreignSite === undefined) {
      access.onProblem(denied);
      sendProblem(request, response, denied, { 'x-request-id': randomUUID() });
      return;
    }
    const isMetricsRequest = /^\/metrics(\?|$)/.test(url) && ['GET', 'HEAD'].includes(method);
    const status = foreignSite !== undefined ? 403 : isMetricsRequest ? 200 : 404;
    response.writeHead(status, { 'content-type': contentType });
    if (foreignSite !== undefined) response.end(`${foreignSite.detail}\n`);
    else response.end(isMetricsRequest ? formatMetrics(port.metrics()) : notFoundText);
  };
  return createHttpServer(limits, serve, { getTls });
}

const notFoundText = 'Not found. Use GET /metrics.\n';

export function formatMetrics(metrics: readonly Metric[]): string {
  const lines = metrics.flatMap(({ name, help, kind, values }) => [
    `# HELP ${metricPrefix}${name} ${help}`,
    `# TYPE ${metricPrefix}${name} ${kind}`,
    ...values.map(
      ({ suffix = '', labels = {}, value }) =>
        `${metricPrefix}${name}${suffix}${formatLabels(labels)} ${value}`,
    ),
  ]);
  return `${lines.join('\n')}\n`;
}

function formatLabels(labels: Readonly<Record<string, string | number>>): string {
  const pairs = Object.entries(labels).map(
    ([name, value]) =>
      `${name}="${String(value).replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`,
  );
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}
