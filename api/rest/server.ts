/**
 * Builds the server of the REST interface with fastify. A request passes the hooks (`hooks.ts`), the
 * body parser (`bodies.ts`) and the handler of its route (`routes.ts`), whose result becomes the reply
 * (`replies.ts`). Only simple submissions bypass fastify (`submission-server.ts`).
 */

import { type FastifyInstance, fastify } from 'fastify';
import { problem } from '../http/errors.ts';
import { createHttpServer, rejectOnSocket } from '../http/http-server.ts';
import { sendProblem } from '../http/respond.ts';
import type { Port } from '../port.ts';
import { withoutBaseUrl } from './channel-urls.ts';
import { createApi, type ServerOptions } from './context.ts';
import { addRequestHooks } from './hooks.ts';
import { addOpenApi } from './openapi.ts';
import { handleError, handleUnmatched } from './replies.ts';
import { allRoutes } from './routes.ts';
import { SubmissionServer } from './submission-server.ts';
import { schemaController } from './validation.ts';

/**
 * Returns a server that does not listen yet: call `listen({ host, port })`. `close()` resolves when
 * every connection has closed.
 */
export function buildServer(port: Port, options: ServerOptions): FastifyInstance {
  const api = createApi(port, options);
  const { limits } = api;
  const nextId = createIdGenerator();
  const app = fastify({
    serverFactory: (serve) =>
      createHttpServer(limits, serve, {
        ...options,
        accept: (socket, serveByNode) =>
          api.replaceHandler ? serveByNode(socket) : submissions.accept(socket, serveByNode),
      }),
    clientErrorHandler: (error, socket) => rejectOnSocket(error, socket, nextId()),
    genReqId: ({ headers }) => nextId(headers['x-request-id']),
    rewriteUrl: ({ url = '/' }) => withoutBaseUrl(url),
    // No hook runs for a request that the router cannot read.
    frameworkErrors(_error, { id, raw }, reply) {
      const reason = problem('malformed-request', 'The path cannot be decoded.');
      sendProblem(raw, reply.raw, reason, { ...api.browsers.corsHeaders(raw), 'x-request-id': id });
    },
    exposeHeadRoutes: false,
    return503OnClosing: false,
    routerOptions: { maxParamLength: limits.headerBytesMax },
    schemaController,
  });
  app.decorate('api', api);
  app.removeAllContentTypeParsers();
  app.setErrorHandler(handleError);
  app.setNotFoundHandler(handleUnmatched);
  addRequestHooks(app);
  addOpenApi(app);
  app.register(allRoutes);

  const submissions: SubmissionServer = new SubmissionServer(app, nextId);
  app.addHook('preClose', (done) => {
    submissions.close();
    api.channels.stop();
    setTimeout(() => app.server.closeAllConnections(), limits.shutdownTimeoutMs).unref();
    done();
  });
  return app;
}

/**
 * Returns the client's `X-Request-Id` if it is valid, else a new id: a prefix that is random for
 * each process start, and a counter.
 */
function createIdGenerator(): (requestId?: string | string[]) => string {
  const prefix = globalThis.crypto.randomUUID().slice(0, 8);
  let count = 0;
  return (requestId) =>
    typeof requestId === 'string' && /^[\w.:/+=-]{1,128}$/.test(requestId)
      ? requestId
      : `${prefix}-${(++count).toString(36)}`;
}
