/**
 * Builds the server of the REST interface with fastify. A request passes the hooks (`hooks.ts`), the
 * body parser (`bodies.ts`) and the handler of its route (`routes.ts`), whose result becomes the reply
 * (`replies.ts`). Only simple submissions bypass fastify (`submission-server.ts`).
 */
import { type FastifyInstance, fastify } from 'fastify';
import pLimit from 'p-limit';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { AccessControl } from '../access/access-control.ts';
import { BrowserAccess, type BrowserAccessOptions } from '../http/browser-access.ts';
import { problem } from '../http/errors.ts';
import { createHttpServer, type HttpServerOptions, rejectOnSocket } from '../http/http-server.ts';
import { defaultLimits, type Limits } from '../http/limits.ts';
import { sendProblem } from '../http/respond.ts';
import { ResponseBufferLimit } from '../http/response-buffers.ts';
import type { Port } from '../port.ts';
import { ChannelContexts } from './channel-contexts.ts';
import { withoutBaseUrl } from './channel-urls.ts';
import type { Api, Logger } from './context.ts';
import { addRequestHooks } from './hooks.ts';
import { addOpenApi } from './openapi.ts';
import { handleError, handleUnmatched } from './replies.ts';
import { RetryAfterScheduler } from './retry-after.ts';
import { allRoutes } from './routes.ts';
import { SubmissionServer } from './submission-server.ts';
import { schemaController } from './validation.ts';

export type ServerOptions = {
  readonly crypto: Crypto;
  /** Receives internal errors only, not rejected requests. */
  readonly logger?: Logger;
  readonly limits?: Partial<Limits>;
  /** Host names of this orderer, and sites whose pages may use it. */
  readonly browsers?: BrowserAccessOptions;
  /** Default: every client has all roles. */
  readonly access?: AccessControl;
  /** True while the port is about to close. Responses then end their connections. */
  readonly isDraining?: () => boolean;
  /** Default: plain HTTP. */
  readonly getTls?: HttpServerOptions['getTls'];
  readonly getKeys?: HttpServerOptions['getKeys'];
  readonly replaceHandler?: Api['replaceHandler'];
};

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
        getTls: options.getTls,
        getKeys: options.getKeys,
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

function createApi(port: Port, options: ServerOptions): Api {
  const { crypto, logger, browsers = {}, access = new AccessControl(), isDraining } = options;
  const limits = { ...defaultLimits, ...options.limits };
  const channels = new ChannelContexts(port, crypto.sha256, limits.blockCacheBytesMax);
  return {
    port,
    crypto,
    limits,
    logger,
    access,
    browsers: new BrowserAccess(browsers),
    channels,
    responseBuffers: new ResponseBufferLimit(limits.unreadResponseBytesMax),
    largeResponses: pLimit(limits.largeResponsesMax),
    streams: new Set(),
    retryAfter: new RetryAfterScheduler(),
    isClosing: () => channels.isStopping || isDraining?.() === true,
    replaceHandler: options.replaceHandler,
  };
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
