/** The options of the server, and what handlers and hooks find on the fastify instance, on a route and on a request. */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type {
  FastifyBaseLogger,
  FastifyInstance,
  FastifyTypeProvider,
  RouteOptions,
} from 'fastify';
import pLimit from 'p-limit';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { AccessControl } from '../access/access-control.ts';
import type { Client, Role } from '../access/roles.ts';
import type { ValueOf } from '../formats/json-schema.ts';
import { BrowserAccess, type BrowserAccessOptions } from '../http/browser-access.ts';
import type { Problem } from '../http/errors.ts';
import type { HttpServerOptions } from '../http/http-server.ts';
import { defaultLimits, type Limits } from '../http/limits.ts';
import { ResponseBufferLimit } from '../http/response-buffers.ts';
import type { HandlerResult, StreamResponse } from '../http/responses.ts';
import type { CancelSignal, Port } from '../port.ts';
import { type ChannelContext, ChannelContexts } from './channel-contexts.ts';
import type { ChannelLocation } from './channel-urls.ts';
import { RetryAfterScheduler } from './retry-after.ts';

/** Returns a problem if there is no room for the body of the request with this response. */
export type HoldBody = (response: ServerResponse, bytes: number) => Problem | undefined;

export type ServerOptions = Pick<HttpServerOptions, 'getTls' | 'getKeys'> & {
  readonly crypto: Crypto;
  /** Receives internal errors only, not rejected requests. */
  readonly logger?: { error(fields: object, message: string): void };
  readonly limits?: Partial<Limits>;
  /** Host names of this orderer, and sites whose pages may use it. */
  readonly browsers?: BrowserAccessOptions;
  /** Default: every client has all roles. */
  readonly access?: AccessControl;
  /** True while the port is about to close. Responses then end their connections. */
  readonly isDraining?: () => boolean;
  /** For a server without a ledger. It gives each route another handler, and keeps its path, schemas and checks. */
  readonly replaceHandler?: (route: RouteOptions) => void;
  /** For a server with one budget. It gets the size of a body before that is read, and when it grows beyond it. */
  readonly holdBody?: HoldBody;
};

/** The state that all requests share. */
export type Api = Readonly<ReturnType<typeof createApi>>;

export function createApi(port: Port, options: ServerOptions) {
  const limits: Limits = { ...defaultLimits, ...options.limits };
  const channels = new ChannelContexts(port, options.crypto.sha256, limits.blockCacheBytesMax);
  return {
    ...options,
    port,
    limits,
    access: options.access ?? new AccessControl(),
    browsers: new BrowserAccess(options.browsers ?? {}),
    channels,
    /** Unread responses of all connections. */
    responseBuffers: new ResponseBufferLimit(limits.unreadResponseBytesMax),
    largeResponses: pLimit(limits.largeResponsesMax),
    /** The streams that are being sent. */
    streams: new Set<StreamResponse>(),
    retryAfter: new RetryAfterScheduler(),
    /** True if clients should not keep their connections: a request could meet the closing port. */
    isClosing: () => channels.isStopping || options.isDraining?.() === true,
  };
}

declare module 'fastify' {
  interface FastifyInstance {
    readonly api: Api;
    /** Returns the OpenAPI document. `prefix`: the path before all of its paths. */
    readonly readOpenApi: (prefix: string) => Promise<object>;
  }

  interface FastifyContextConfig {
    /** The role that a client needs. Default: `reader`. */
    readonly role?: Role | 'none';
    /** The role that suffices for these parameters of the path, if that is another one. */
    readonly roleFor?: (parameters: Readonly<Record<string, unknown>>) => Role | undefined;
    /** True for the routes below `/v1` and `/v1/channels/{channel}` that serve a channel. */
    readonly isOfChannel?: true;
    /** True if a response may have megabytes. Few of them are built at a time. */
    readonly isLarge?: true;
    /** True if the response depends on the newest block. An orderer that lags behind catches up first. */
    readonly readsNewest?: (parameters: Readonly<Record<string, unknown>>) => boolean;
  }

  interface FastifyRequest {
    response: ServerResponse;
    /** It has no roles until the access check has passed. */
    client: Client;
    /** The negotiated media type of the response. */
    accept: string;
    location: ChannelLocation;
    /** Set for the routes of a channel only. */
    channel: ChannelContext;
    /** True once the ledger is known to have all blocks that were certified before this request. */
    hasNewestBlocks: boolean;
    /**
     * Returns a signal that aborts when the client disconnects, or the channel or the orderer stops.
     * Handlers pass it to everything that waits.
     */
    getSignal: () => CancelSignal;
  }
}

/** Gives parameters the types of their schemas, and lets handlers return a `HandlerResult`. */
interface SchemaTypes extends FastifyTypeProvider {
  readonly validator: ValueOf<this['schema']>;
  readonly serializer: HandlerResult;
}

export type App = FastifyInstance<
  Server,
  IncomingMessage,
  ServerResponse,
  FastifyBaseLogger,
  SchemaTypes
>;
