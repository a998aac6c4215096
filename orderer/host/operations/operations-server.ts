/**
 * The operations port, which clients of the chain do not need to reach. Orderers of both kinds and
 * gateways use this server, each with its table of routes.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { AccessControl } from '../../../api/access/access-control.ts';
import { type Client, checkRole } from '../../../api/access/roles.ts';
import { BrowserAccess, type BrowserAccessOptions } from '../../../api/http/browser-access.ts';
import { isProblem } from '../../../api/http/errors.ts';
import { sendProblem } from '../../../api/http/respond.ts';
import { createManagementServer, type ManagementOptions, sendText } from './management-server.ts';
import { type MetricRegistry, metricsContentType } from './metric-registry.ts';

export type OperationsRoute = {
  /** True if it needs no credentials, since probes have none. Others need the role `operator`. */
  readonly isOpen?: boolean;
  /** `client` is undefined on an open route, if the credentials are invalid. */
  serve(request: IncomingMessage, response: ServerResponse, client: Client | undefined): unknown;
};

/** By method and path, such as `GET /metrics`, or by path alone for all methods. GET includes HEAD. */
export type OperationsRoutes = Readonly<Record<string, OperationsRoute>>;

export type OperationsOptions = ManagementOptions & {
  /** Besides `GET /livez`. */
  readonly routes: OperationsRoutes;
  /** The body of the status 404. */
  readonly notFoundText?: string;
  /** That of the REST interface. Default: every client has all roles. */
  readonly access?: AccessControl;
  /** Undefined: requests of web pages are not checked. */
  readonly browsers?: BrowserAccessOptions;
};

const liveness: OperationsRoute = {
  isOpen: true,
  serve: (_request, response) => sendText(response, 200, 'running'),
};

/** The caller calls `listen`. */
export function createOperationsServer(options: OperationsOptions): Server {
  const { access = new AccessControl(), browsers } = options;
  const { notFoundText = 'Not found. Use GET /metrics, /livez or /readyz.' } = options;
  const routes = new Map(Object.entries(options.routes)).set('GET /livez', liveness);
  const browserAccess = browsers && new BrowserAccess(browsers);
  return createManagementServer(options, (request, response, path) => {
    const foreignSite = browserAccess?.check(request);
    if (foreignSite !== undefined) return sendText(response, 403, foreignSite.detail);
    const method = request.method === 'HEAD' ? 'GET' : request.method;
    const route = routes.get(`${method} ${path}`) ?? routes.get(path);
    const client = access.identifyAtOperationsPort(request);
    const denied = isProblem(client) ? client : checkRole(client, 'operator');
    if (denied !== undefined && route?.isOpen !== true) {
      access.onProblem(denied);
      const id = String(response.getHeader('x-request-id'));
      return sendProblem(request, response, denied, { 'x-request-id': id });
    }
    if (route === undefined) return sendText(response, 404, notFoundText);
    return route.serve(request, response, isProblem(client) ? undefined : client);
  });
}

export const metricsRoute = (metrics: MetricRegistry): OperationsRoute => ({
  async serve(_request, response) {
    const text = await metrics.text();
    const headers = { 'content-type': metricsContentType, 'cache-control': 'no-store' };
    response.writeHead(200, headers).end(text);
  },
});
