/**
 * Builds the HTTP server of the REST interface with fastify, which does routing and shutdown, and
 * `inject` for tests. No other file depends on the framework. Requests continue in `dispatcher.ts`.
 */
import {
  type FastifyError,
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
  fastify,
} from 'fastify';
import type { Crypto } from '../../ledger/crypto/crypto.ts';
import { AccessControl } from '../access/access-control.ts';
import type { BrowserAccessOptions } from '../http/browser-access.ts';
import { problem } from '../http/errors.ts';
import { createHttpServer, type HttpServerOptions, rejectOnSocket } from '../http/http-server.ts';
import { defaultLimits, type Limits } from '../http/limits.ts';
import type { Port } from '../port.ts';
import { Dispatcher, type HttpExchange, type Logger, queryOf } from './dispatcher.ts';
import { methodsOf, pathsOf, prepareRoute } from './route.ts';
import { submitRoute } from './routes/submit.ts';
import { routes } from './routes.ts';
import { SubmissionServer } from './submission-server.ts';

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
};

/**
 * Returns a server that does not listen yet: call `listen({ host, port })`. `close()` resolves when
 * every connection has closed.
 */
export function buildServer(port: Port, options: ServerOptions): FastifyInstance {
  const limits = { ...defaultLimits, ...options.limits };
  const { crypto, logger, browsers = {}, access = new AccessControl(), getTls } = options;
  const { isDraining = () => false } = options;
  const dispatcher = new Dispatcher(port, { crypto, limits, logger, browsers, access, isDraining });
  const nextId = createIdGenerator();
  const prepared = routes.map(prepareRoute);
  const submissions = new SubmissionServer(
    prepared.find(({ route }) => route === submitRoute)!,
    dispatcher,
    limits,
    nextId,
  );
  const app = fastify({
    serverFactory: (serve) =>
      createHttpServer(limits, serve, {
        getTls,
        accept: (socket, serveByNode) => submissions.accept(socket, serveByNode),
      }),
    clientErrorHandler: (error, socket) => rejectOnSocket(error, socket, nextId()),
    genReqId: ({ headers }) => nextId(headers['x-request-id']),
    frameworkErrors: (_error, request, reply) =>
      dispatcher.reject(
        toExchange(request, reply),
        problem('malformed-request', 'The path cannot be decoded.'),
      ),
    exposeHeadRoutes: false,
    return503OnClosing: false,
    routerOptions: { maxParamLength: limits.headerBytesMax },
  });

  // The framework does not read bodies: the dispatcher does, after its checks.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', (_request, _body, done) => done(null));

  for (const route of prepared) {
    for (const path of pathsOf(route.route)) {
      app.route({
        method: [...methodsOf(route.route)],
        url: path.replaceAll(/\{(\w+)\}/g, ':$1'),
        handler(request, reply) {
          void dispatcher.serve(route, toExchange(request, reply));
        },
      });
    }
  }
  app.setNotFoundHandler((request, reply) => dispatcher.serveUnmatched(toExchange(request, reply)));
  // Errors of fastify itself. The only one left is a malformed `Content-Type`.
  app.setErrorHandler((error: FastifyError, request, reply) => {
    const { message } = error;
    const code = error.statusCode === 415 ? 'unsupported-media-type' : 'malformed-request';
    dispatcher.reject(toExchange(request, reply), problem(code, message));
  });

  app.addHook('preClose', (done) => {
    submissions.close();
    dispatcher.abortWaits();
    setTimeout(() => app.server.closeAllConnections(), limits.shutdownTimeoutMs).unref();
    done();
  });
  return app;
}

/** Detaches the request and response from the framework, which then sends nothing itself. */
function toExchange(request: FastifyRequest, reply: FastifyReply): HttpExchange {
  reply.hijack();
  return {
    id: request.id,
    request: request.raw,
    response: reply.raw,
    path: request.params as HttpExchange['path'],
    query: queryOf(request.raw.url),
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
