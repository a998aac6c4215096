/**
 * The type of a route: plain data, and a handler that maps a request to a result. Routes do not
 * depend on sockets or the web framework. `routes.ts` lists them; router, `/openapi.json` and
 * `Allow` use that table.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Crypto } from '../../ledger/crypto/crypto.ts';
import type { Client } from '../access/roles.ts';
import type { Problem } from '../http/errors.ts';
import type { Limits } from '../http/limits.ts';
import type { CancelSignal, ChannelPort, Port } from '../port.ts';
import type { BlockCache } from './block-cache.ts';
import type { HeightWaiters } from './height-waiters.ts';
import type { requestHeaders, responseHeaders } from './schemas/headers.ts';
import {
  integerParameter,
  type ParameterValues,
  type QueryParameters,
  uint64Parameter,
} from './schemas/parameters.ts';
import type { Schema } from './schemas.ts';

/** A channel, and the state that its requests share. */
export type ChannelContext = {
  readonly port: ChannelPort;
  readonly heightWaiters: HeightWaiters;
  readonly blockCache: BlockCache;
};

export type OrdererRequest = {
  readonly port: Port;
  readonly client: Client;
  readonly headers: IncomingHttpHeaders;
  /** Path parameters by name. */
  readonly path: Readonly<Record<string, string>>;
  /** The path under which a proxy serves this orderer. Links begin with it. */
  readonly prefix: string;
  /** The negotiated media type of the response: one of `produces`. */
  readonly accept: string;
};

export type ChannelRequest<P extends QueryParameters> = OrdererRequest & {
  readonly channel: ChannelContext;
  /** `prefix`, and the path of the channel as used by the client: `/v1` or `/v1/channels/{channel}`. */
  readonly basePath: string;
  readonly limits: Limits;
  readonly crypto: Crypto;
  readonly query: ParameterValues<P>;
  /** The body and its media type, one of `consumes`. The body is empty if the route takes none. */
  readonly body: Uint8Array;
  readonly contentType: string;
  /**
   * Aborts when the client disconnects or the orderer shuts down. Handlers pass it to everything
   * that waits.
   */
  readonly getSignal: () => CancelSignal;
};

export type HttpResponse = {
  readonly kind: 'response';
  readonly status: number;
  readonly type: string;
  readonly body: string | Uint8Array;
  readonly headers: Readonly<Record<string, string>>;
};

/**
 * A response of several megabytes. The next part is made when the client has read the previous one.
 */
export type PartsResponse = {
  readonly kind: 'parts';
  readonly type: string;
  readonly headers: HttpResponse['headers'];
  readonly parts: AsyncGenerator<Uint8Array, void, void>;
};

/**
 * A stream of text, long parts as bytes. Each `yield` sends a chunk and returns true if the client
 * read it in time. After false, the generator may yield one final chunk.
 */
export type StreamResponse = {
  readonly kind: 'stream';
  /** Default: server-sent events. */
  readonly type?: string;
  readonly chunks: AsyncGenerator<string | Uint8Array, void, boolean>;
};

export type HandlerResult = HttpResponse | PartsResponse | StreamResponse | Problem;

type RouteDescription = {
  /** In the syntax of OpenAPI, such as `/blocks/{block}`. */
  readonly path: string;
  /** Generated clients name their functions by it, so a released one never changes. */
  readonly operationId: string;
  /** One phrase, also used in `api/README.md`. */
  readonly summary: string;
  /** Schemas of the response by media type. The first is the default. */
  readonly produces: Readonly<Record<string, Schema>>;
  /** Headers that the handler reads, and those that it may add to a successful response. */
  readonly requestHeaders?: readonly (keyof typeof requestHeaders)[];
  readonly responseHeaders?: readonly (keyof typeof responseHeaders)[];
  /** Meaning of successful status codes other than 200. */
  readonly statusDescriptions?: Readonly<Record<number, string>>;
};

/** A route that does not belong to a channel. It needs no role. */
export type OrdererRoute = RouteDescription & {
  readonly scope: 'orderer';
  readonly method: 'GET';
  readonly handler: (request: OrdererRequest) => HandlerResult;
};

/**
 * A route of a channel: under `/v1` for the default channel, and under `/v1/channels/{channel}`. A GET
 * route needs the role `reader`, unless it is for operators.
 */
export type ChannelRoute<P extends QueryParameters = QueryParameters> = RouteDescription & {
  readonly scope: 'channel';
  readonly method: 'GET' | 'POST';
  readonly parameters: P;
  /** True if the response depends on the newest block. An orderer that lags behind catches up first. */
  readonly readsNewest?: (request: Pick<ChannelRequest<P>, 'path' | 'query'>) => boolean;
  /** True if a response may have megabytes. Few of them are built at a time. */
  readonly isLarge?: true;
  /** True if it needs the role `operator`. It is served while the pool is full, too. */
  readonly isForOperators?: true;
  /** Schemas of the request body by media type. */
  readonly consumes?: Readonly<Record<string, Schema>>;
  readonly handler: (request: ChannelRequest<P>) => HandlerResult | Promise<HandlerResult>;
};

export type Route = OrdererRoute | ChannelRoute;

/** The full paths of a route. A channel route has two. */
export function pathsOf({ scope, path }: Route): readonly string[] {
  return scope === 'orderer' ? [path] : [`/v1${path}`, `/v1/channels/{channel}${path}`];
}

export function methodsOf({ method }: Route): readonly ('GET' | 'HEAD' | 'POST')[] {
  return method === 'GET' ? ['GET', 'HEAD'] : [method];
}

/** Parameters of every GET route of a channel. */
export const readParameters = {
  minHeight: uint64Parameter(
    'Wait until this orderer has at least this number of blocks',
    undefined,
  ),
  timeout: integerParameter('Maximum time to wait, in seconds', 0, 120, 30),
};

/** All query parameters of a route. */
export function parametersOf(route: Route): QueryParameters {
  if (route.scope === 'orderer') return {};
  return route.method === 'GET' ? { ...readParameters, ...route.parameters } : route.parameters;
}

/** A route with everything that requests would otherwise derive from it each time. */
export type PreparedRoute = {
  readonly route: Route;
  readonly parameters: QueryParameters;
  /** Media types of the response, and of the request body. */
  readonly produces: readonly string[];
  readonly consumes: readonly string[];
};

export function prepareRoute(route: Route): PreparedRoute {
  return {
    route,
    parameters: parametersOf(route),
    produces: Object.keys(route.produces),
    consumes: route.scope === 'channel' ? Object.keys(route.consumes ?? {}) : [],
  };
}

/**
 * Defines a channel route with typed parameters, then erases their types, so that one table holds
 * all routes.
 */
export function channelRoute<P extends QueryParameters>(
  route: Omit<ChannelRoute<P>, 'scope'>,
): Route {
  return { ...route, scope: 'channel' } as unknown as ChannelRoute;
}

export function httpResponse(
  type: string,
  body: string | Uint8Array,
  headers: HttpResponse['headers'] = {},
  status = 200,
): HttpResponse {
  return { kind: 'response', status, type, body, headers };
}

/** `Cache-Control` for content that never changes: only what the URL names by its hash. */
export const immutable = { 'cache-control': 'public, max-age=31536000, immutable' };
/** For content that may change: caches must revalidate it. The dispatcher adds an ETag. */
export const noCache = { 'cache-control': 'no-cache' };
/** For content that is valid only at the moment of the request. */
export const noStore = { 'cache-control': 'no-store' };
