/**
 * Handles a request after routing: the checks that all routes share, cheapest first, then the
 * handler of the route, then the response (`respond.ts`). Owns the state that requests share, and
 * aborts waiting requests when the orderer shuts down.
 */
import { strict as assert } from 'node:assert';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Crypto } from '../../ledger/crypto/crypto.ts';
import type { AccessControl } from '../access/access-control.ts';
import type { Client } from '../access/roles.ts';
import { BrowserAccess, type BrowserAccessOptions } from '../http/browser-access.ts';
import { ClientSignal } from '../http/client-signal.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { Limits } from '../http/limits.ts';
import { bodyEncodingOf, mediaTypeOf, negotiateMediaType } from '../http/media-types.ts';
import {
  type CommonHeaders,
  formatProblem,
  formatResponse,
  forwardedPrefix,
  sendParts,
  sendProblem,
  sendResponse,
  sendStream,
} from '../http/respond.ts';
import { ConcurrencyLimit, ResponseBufferLimit } from '../http/response-buffers.ts';
import type { SimpleHead } from '../http/simple-head.ts';
import { keepConnection } from '../limits/connection-limit.ts';
import type { ChannelPort, Port } from '../port.ts';
import { BlockCache } from './block-cache.ts';
import { BodyReader } from './body-reader.ts';
import { HeightWaiters } from './height-waiters.ts';
import { readWithoutFalseDenial, waitBeforeRead } from './read-waits.ts';
import { authorise, checkRequest } from './request-checks.ts';
import { RetryAfterScheduler } from './retry-after.ts';
import {
  type ChannelContext,
  type ChannelRequest,
  type ChannelRoute,
  type HandlerResult,
  type HttpResponse,
  noCache,
  type PreparedRoute,
  type Route,
  type StreamResponse,
} from './route.ts';
import { allowedMethods } from './routes.ts';
import { type QueryParameters, readQuery } from './schemas/parameters.ts';
import { hex } from './text.ts';

export type Logger = { error(fields: object, message: string): void };

export type DispatcherOptions = {
  readonly crypto: Crypto;
  readonly limits: Limits;
  readonly logger: Logger | undefined;
  readonly browsers: BrowserAccessOptions;
  readonly access: AccessControl;
  readonly isDraining: () => boolean;
};

/** A routed request. `path` has the path parameters, `query` the text after the question mark. */
export type HttpExchange = {
  readonly id: string;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly path: Readonly<Record<string, string>>;
  readonly query: string;
};

/** Resolves to a complete HTTP response, and never rejects. `signal`: aborts the wait of the client. */
export type BodyHandler = (
  id: string,
  socket: Socket,
  body: Uint8Array,
  signal: ClientSignal,
) => Promise<string>;

/** What follows the question mark. */
export function queryOf(url = ''): string {
  const start = url.indexOf('?');
  return start < 0 ? '' : url.slice(start + 1);
}

const emptyBody: Uint8Array = new Uint8Array(0);

export class Dispatcher {
  readonly #port: Port;
  readonly #crypto: Crypto;
  readonly #limits: Limits;
  readonly #logger: Logger | undefined;
  readonly #bodyReader: BodyReader;
  /** Unread responses of all connections. */
  readonly responseBuffers: ResponseBufferLimit;
  readonly #largeResponses: ConcurrencyLimit;
  readonly #browserAccess: BrowserAccess;
  readonly #access: AccessControl;
  readonly #isDraining: () => boolean;
  readonly #retryAfter = new RetryAfterScheduler();
  readonly #channels = new Map<string, ChannelContext>();
  /** One for each request that waits for a block or a transaction. */
  readonly #pendingWaits = new Set<ClientSignal>();
  #streamCount = 0;
  #isStopping = false;

  constructor(
    port: Port,
    { crypto, limits, logger, browsers, access, isDraining }: DispatcherOptions,
  ) {
    this.#port = port;
    this.#crypto = crypto;
    this.#limits = limits;
    this.#logger = logger;
    this.#bodyReader = new BodyReader(limits);
    this.responseBuffers = new ResponseBufferLimit(limits.unreadResponseBytesMax);
    this.#largeResponses = new ConcurrencyLimit(limits.largeResponsesMax);
    this.#browserAccess = new BrowserAccess(browsers);
    this.#access = access;
    this.#isDraining = isDraining;
  }

  /**
   * Ends all waits: submissions respond with the stage reached, streams with the next block number.
   */
  abortWaits(): void {
    this.#isStopping = true;
    for (const signal of [...this.#pendingWaits]) signal.abort();
  }

  /** True if clients should not keep their connections: a request could meet the closing port. */
  get #isClosing(): boolean {
    return this.#isStopping || this.#isDraining();
  }

  /** Serves one request to its end. The promise never rejects. */
  async serve(prepared: PreparedRoute, exchange: HttpExchange): Promise<void> {
    const { route, produces } = prepared;
    const { id, request, response, path } = exchange;
    const common = this.#commonHeaders(exchange);
    try {
      const channel = route.scope === 'channel' ? this.#findChannelPort(path) : undefined;
      const client =
        checkRequest(request, this.#browserAccess) ??
        authorise(this.#access, route, channel, request, common);
      const result = isProblem(client) ? client : await this.#handle(prepared, exchange, client);
      if (result === undefined) return;
      if (this.#isClosing) common['connection'] = 'close';
      if (channel !== undefined && !isProblem(client) && client.roles.has('reader')) {
        common['verbatim-height'] = String(channel.height);
      }
      if (produces.length > 1) {
        common['vary'] = common['vary'] === undefined ? 'accept' : `accept, ${common['vary']}`;
      }
      this.#onResult(result, route, request.socket);
      if (result.kind === 'response') {
        sendResponse(request, response, this.#withEtag(result), common);
        this.responseBuffers.add(response);
      } else if (result.kind === 'parts') {
        await sendParts(request, response, result, common, this.responseBuffers);
      } else if (result.kind === 'problem') sendProblem(request, response, result, common);
      else await this.#sendStream(exchange, result, common);
    } catch (error) {
      const failure = this.#failureProblem(id, route, error);
      if (response.headersSent) response.destroy();
      else this.reject(exchange, failure);
    }
  }

  /**
   * Does everything for requests with this head that does not depend on their bodies. Undefined if
   * `serve` has to respond, such as with a problem.
   */
  prepareBodies(
    { route, produces, consumes, parameters }: PreparedRoute,
    { url, headers, contentLength }: SimpleHead,
  ): BodyHandler | undefined {
    const request = { method: 'POST', headers };
    const accept = negotiateMediaType(headers['accept'], produces);
    const contentType = mediaTypeOf(headers['content-type']);
    const query = readQuery(queryOf(url), parameters);
    const path = {};
    const channel = this.#getChannel(path);
    if (route.scope !== 'channel' || accept === undefined || isProblem(query)) return undefined;
    if (isProblem(channel) || !consumes.includes(contentType)) return undefined;
    if (this.#browserAccess.check(request) !== undefined) return undefined;
    const { port } = channel;
    const template: Omit<ChannelRequest<QueryParameters>, 'client' | 'body' | 'getSignal'> = {
      port: this.#port,
      limits: this.#limits,
      crypto: this.#crypto,
      channel,
      basePath: '/v1',
      path,
      prefix: '',
      query,
      accept,
      headers,
      contentType,
    };
    const corsHeaders = this.#browserAccess.corsHeaders(request);
    const timeoutSeconds = Math.floor(this.#limits.keepAliveTimeoutMs / 1000);
    return async (id, socket, body, signal) => {
      const common: CommonHeaders = { 'x-request-id': id };
      const client = authorise(this.#access, route, port, { headers, socket }, common);
      let result: HandlerResult;
      this.#pendingWaits.add(signal);
      try {
        if (isProblem(client)) result = client;
        else if (port.isPoolFull) result = this.#poolFullProblem(contentLength);
        else result = await route.handler({ client, body, getSignal: () => signal, ...template });
      } catch (error) {
        result = this.#failureProblem(id, route, error);
      }
      this.#pendingWaits.delete(signal);
      if (!isProblem(client) && client.roles.has('reader')) {
        common['verbatim-height'] = String(port.height);
      }
      this.#onResult(result, route, socket);
      const isClosing = this.#isClosing;
      common['connection'] = isClosing ? 'close' : 'keep-alive';
      if (!isClosing) common['keep-alive'] = `timeout=${timeoutSeconds}`;
      if (result.kind === 'problem') return formatProblem(result, { ...corsHeaders, ...common });
      assert(result.kind === 'response' && typeof result.body === 'string', 'submissions get JSON');
      const { status, type, body: text } = result;
      return formatResponse(
        status,
        [corsHeaders, common, result.headers, { 'content-type': type }],
        text,
      );
    };
  }

  #onResult(result: HandlerResult, { method }: Route, socket: Socket): void {
    if (result.kind === 'problem') this.#access.onProblem(result);
    const isSubmitted = method === 'POST' && result.kind === 'response';
    // A writer that signs its envelopes needs no other credentials.
    if (isSubmitted && result.headers['verbatim-accepted'] !== '0') keepConnection(socket);
  }

  #failureProblem(requestId: string, { path }: Route, error: unknown): Problem {
    const reason = error instanceof Error ? error.stack : String(error);
    this.#logger?.error({ requestId, path, reason }, 'request failed');
    return problem('internal', 'The orderer failed to process the request.');
  }

  /** Responds to a request whose path and method match no route. */
  serveUnmatched(exchange: HttpExchange): void {
    const { method, url = '' } = exchange.request;
    const requestProblem = checkRequest(exchange.request, this.#browserAccess);
    if (requestProblem !== undefined) {
      this.reject(exchange, requestProblem);
      return;
    }
    const [path = ''] = url.split('?', 1);
    const methods = allowedMethods(path).join(', ');
    if (methods === '') {
      this.reject(exchange, problem('not-found', `${path} does not exist.`));
    } else if (method === 'OPTIONS') {
      const headers = { ...this.#commonHeaders(exchange), allow: methods };
      exchange.response.writeHead(204, headers).end();
    } else {
      const detail = `${path} supports ${methods}.`;
      this.reject(exchange, problem('method-not-allowed', detail, { allow: methods }));
    }
  }

  reject(exchange: HttpExchange, reason: Problem): void {
    sendProblem(exchange.request, exchange.response, reason, this.#commonHeaders(exchange));
  }

  #commonHeaders({ id, request }: HttpExchange): CommonHeaders {
    const headers: CommonHeaders = this.#browserAccess.corsHeaders(request);
    headers['x-request-id'] = id;
    if (this.#isClosing) headers['connection'] = 'close';
    return headers;
  }

  /** Undefined if the client disconnected before the request was complete. */
  #handle(
    prepared: PreparedRoute,
    exchange: HttpExchange,
    client: Client,
  ): HandlerResult | Promise<HandlerResult | undefined> {
    const { route, produces, parameters } = prepared;
    const accept = negotiateMediaType(exchange.request.headers.accept, produces);
    if (accept === undefined) {
      return problem('not-acceptable', `This path returns ${produces.join(' or ')}.`, {
        available: produces,
      });
    }
    const query = readQuery(exchange.query, parameters);
    if (isProblem(query)) return query;
    const { path } = exchange;
    const prefix = forwardedPrefix(exchange.request);
    if (route.scope === 'orderer') {
      const { headers } = exchange.request;
      return route.handler({ port: this.#port, client, headers, path, prefix, accept });
    }
    const channel = this.#getChannel(path);
    return isProblem(channel)
      ? channel
      : this.#handleChannelRoute(route, prepared, exchange, {
          channel,
          client,
          prefix,
          accept,
          query,
        });
  }

  async #handleChannelRoute(
    route: ChannelRoute,
    { consumes }: PreparedRoute,
    exchange: HttpExchange,
    {
      channel,
      client,
      prefix,
      accept,
      query,
    }: Pick<ChannelRequest<QueryParameters>, 'channel' | 'client' | 'prefix' | 'accept' | 'query'>,
  ): Promise<HandlerResult | undefined> {
    const { request, response, path } = exchange;
    let signal: ClientSignal | undefined;
    const channelRequest = {
      client,
      port: this.#port,
      limits: this.#limits,
      crypto: this.#crypto,
      channel,
      basePath:
        path['channel'] === undefined
          ? `${prefix}/v1`
          : `${prefix}/v1/channels/${channel.port.channel}`,
      path,
      prefix,
      query,
      accept,
      headers: request.headers,
      body: emptyBody,
      contentType: mediaTypeOf(request.headers['content-type']),
      getSignal: () => (signal ??= this.#createSignal(response)),
    };
    if (route.consumes === undefined) {
      const waitProblem = await waitBeforeRead(route, channelRequest);
      if (waitProblem !== undefined) return waitProblem;
      const handle = () => (response.destroyed ? undefined : route.handler(channelRequest));
      return readWithoutFalseDenial(channelRequest, () =>
        route.isLarge === true ? this.#largeResponses.run(handle) : handle(),
      );
    }
    const isPoolFull = (): boolean => !route.isForOperators && channel.port.isPoolFull;
    const body = await this.#readBody(exchange, isPoolFull, channelRequest.contentType, consumes);
    if (body === undefined || isProblem(body)) return body;
    channelRequest.body = body;
    return route.handler(channelRequest);
  }

  /** Undefined if the client disconnected before the body was complete. */
  async #readBody(
    { request, response }: HttpExchange,
    isPoolFull: () => boolean,
    contentType: string,
    supported: readonly string[],
  ): Promise<Uint8Array | Problem | undefined> {
    if (!supported.includes(contentType)) {
      const subject =
        contentType === ''
          ? 'The request has no content type. Set one of'
          : `The content type "${contentType}" is not one of`;
      const detail = `${subject} ${supported.join(', ')}.`;
      return problem('unsupported-media-type', detail, { supported });
    }
    const encoding = bodyEncodingOf(request.headers);
    if (encoding !== undefined) {
      const detail = `The encoding "${encoding}" is not supported; send the body uncompressed.`;
      return problem('unsupported-media-type', detail, { supported });
    }
    // Checked before the body is read or even sent: that is most of the cost of a request under
    // overload.
    const contentLength = Number(request.headers['content-length'] ?? 0);
    if (isPoolFull()) return this.#poolFullProblem(contentLength);
    const body = await this.#bodyReader.read(request, response);
    if (body === undefined || isProblem(body)) return body;
    return isPoolFull() ? this.#poolFullProblem(contentLength) : body;
  }

  #poolFullProblem(contentLength: number): Problem {
    const bytes = Math.min(contentLength, this.#limits.bodyBytesMax);
    const retryAfter = this.#retryAfter.schedule(performance.now() / 1000, bytes);
    return problem('pool-full', 'The transaction pool is full.', { retryAfter });
  }

  async #sendStream(
    exchange: HttpExchange,
    stream: StreamResponse,
    common: CommonHeaders,
  ): Promise<void> {
    const { streamsMax, slowReaderTimeoutMs } = this.#limits;
    if (this.#streamCount >= streamsMax) {
      return this.reject(exchange, problem('too-many-streams', `${streamsMax} streams are open.`));
    }
    this.#streamCount++;
    try {
      const { request, response } = exchange;
      const buffers = this.responseBuffers;
      const mayRead = (): boolean => {
        const client = this.#access.identify(request);
        return !isProblem(client) && client.roles.has('reader');
      };
      await sendStream(request, response, stream, common, {
        slowReaderTimeoutMs,
        buffers,
        mayRead,
      });
    } finally {
      this.#streamCount--;
    }
  }

  /** Adds an ETag to responses that may change, so that an unchanged one need not be sent again. */
  #withEtag(response: HttpResponse): HttpResponse {
    const { headers, body } = response;
    if (headers['cache-control'] !== noCache['cache-control'] || headers['etag']) return response;
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    const etag = `"${hex(this.#crypto.sha256(bytes)).slice(0, 32)}"`;
    return { ...response, headers: { ...headers, etag } };
  }

  #findChannelPort(path: HttpExchange['path']): ChannelPort | undefined {
    return this.#port.channel(path['channel'] ?? this.#port.defaultChannel ?? '');
  }

  #getChannel(path: HttpExchange['path']): ChannelContext | Problem {
    const port = this.#findChannelPort(path);
    if (port === undefined) {
      const name = path['channel'] ?? this.#port.defaultChannel;
      return problem('no-such-channel', `This orderer does not serve channel "${name}".`);
    }
    let channel = this.#channels.get(port.channel);
    if (channel === undefined) {
      const blockCache = new BlockCache(port, this.#crypto.sha256, this.#limits.blockCacheBytesMax);
      channel = { port, heightWaiters: new HeightWaiters(port), blockCache };
      this.#channels.set(port.channel, channel);
    }
    return channel;
  }

  /** Aborts when the client disconnects or the orderer shuts down. */
  #createSignal(response: ServerResponse): ClientSignal {
    const signal = new ClientSignal();
    if (this.#isStopping || response.destroyed) signal.abort();
    this.#pendingWaits.add(signal);
    response.once('close', () => {
      this.#pendingWaits.delete(signal);
      if (!response.writableEnded) signal.abort();
    });
    return signal;
  }
}
