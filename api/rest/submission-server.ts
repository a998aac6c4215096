/**
 * Accepts connections before Node's HTTP server does, and serves their simple submissions
 * (`submission-connection.ts`). It makes the checks that fastify's hooks would make, and calls the handler of
 * the same route (`routes/submit.ts`). If a head fails a check, fastify gets the connection, makes that check
 * again, and responds with the problem.
 */

import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { attempt } from '../../base/attempt.ts';
import type { ClientSignal } from '../http/client-signal.ts';
import { isProblem, type Problem } from '../http/errors.ts';
import { rejectOnSocket } from '../http/http-server.ts';
import { formatResponse } from '../http/respond.ts';
import { type HttpResponse, problemResponse } from '../http/responses.ts';
import { parseSimpleHead, type SimpleHead } from '../http/simple-head.ts';
import { type Responder, SubmissionConnection } from '../http/submission-connection.ts';
import { locateChannel, missingChannelProblem, withoutBaseUrl } from './channel-urls.ts';
import { failureProblem } from './replies.ts';
import { authorise, checkBodyType, checkPool, checkRequest, negotiate } from './request-checks.ts';
import { bodyTypesOf, responseTypesOf } from './route-schemas.ts';
import { handleSubmit, type SubmitHead, submitSchema } from './routes/submit.ts';
import { createValidator } from './validation.ts';

/** Each different head is checked once. The heads of a client differ only in the length of the body. */
const cachedHeadsMax = 1_000;
/** Incomplete bodies may take this share of `unfinishedBodyBytesMax` here, for a second at most. */
const bodyBudgetShare = 1 / 8;

const validateQuery = createValidator(submitSchema.querystring);

export class SubmissionServer {
  readonly #app: FastifyInstance;
  readonly #nextId: () => string;
  readonly #responders = new Map<string, Responder>();
  readonly #connections = new Set<SubmissionConnection>();
  readonly #bodyBudget: { bytes: number };
  #isClosing = false;

  constructor(app: FastifyInstance, nextId: () => string) {
    this.#app = app;
    this.#nextId = nextId;
    this.#bodyBudget = { bytes: bodyBudgetShare * app.api.limits.unfinishedBodyBytesMax };
  }

  /** `serveByNode` gets the connection when a request has another form. */
  accept(socket: Socket, serveByNode: (socket: Socket) => void): void {
    const { limits, responseBuffers } = this.#app.api;
    const forget = (): void => void this.#connections.delete(connection);
    const connection = new SubmissionConnection(socket, {
      limits,
      responseBuffers,
      bodyBudget: this.#bodyBudget,
      findResponder: (head) => this.#findResponder(head),
      handOver: () => {
        socket.off('close', forget);
        forget();
        serveByNode(socket);
      },
      rejectIncomplete: () => rejectOnSocket(new Error('incomplete'), socket, this.#nextId()),
    });
    this.#connections.add(connection);
    socket.once('close', forget);
  }

  /** Ends each connection after the response that is due. */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections) connection.end();
  }

  #findResponder(text: string): Responder | undefined {
    const cached = this.#responders.get(text);
    if (cached !== undefined || this.#isClosing) return cached;
    const parsed = parseSimpleHead(text);
    if (parsed === undefined) return undefined;
    // An error would end the process here, in a listener of the socket. Fastify meets it again, and responds.
    const head = attempt(() => this.#checkHead(parsed));
    if (head === undefined) return undefined;
    const responder: Responder = {
      bodyBytes: parsed.contentLength,
      respond: (socket, body, signal) => this.#respond(head, socket, body, signal),
    };
    if (this.#responders.size >= cachedHeadsMax) this.#responders.clear();
    this.#responders.set(text, responder);
    return responder;
  }

  /** Undefined if the head is not that of a valid submission. */
  #checkHead({ url, headers, contentLength }: SimpleHead): SubmitHead | undefined {
    const { browsers, limits } = this.#app.api;
    if (!/^[^?#]*\/transactions(\?|$)/.test(url)) return undefined;
    const route = this.#app.findRoute({ method: 'POST', url: withoutBaseUrl(url) });
    // For a URL that it rejects, the router returns a route without a query.
    const isValid =
      route?.searchParams !== undefined &&
      checkRequest({ method: 'POST', headers, httpVersion: '1.1' }, browsers) === undefined &&
      typeof negotiate(headers, responseTypesOf(submitSchema.response)) === 'string' &&
      validateQuery(route.searchParams) === true &&
      checkBodyType(headers, bodyTypesOf(submitSchema.body)) === undefined &&
      contentLength <= limits.bodyBytesMax;
    if (!isValid) return undefined;
    const location = locateChannel(url, route.params['channel'], '');
    return { location, query: route.searchParams as unknown as SubmitHead['query'], headers };
  }

  /** Makes the checks that depend on the client or on the moment, and returns the text of the response. */
  async #respond(
    head: SubmitHead,
    socket: Socket,
    body: Uint8Array,
    signal: ClientSignal,
  ): Promise<string> {
    const { api } = this.#app;
    const { access } = api;
    const { location, headers } = head;
    const id = this.#nextId();
    const responseHeaders = api.browsers.corsHeaders({ method: 'POST', headers });
    const channel = api.channels.find(location.name);
    const client = authorise(access, 'writer', channel?.port, { headers, socket }, responseHeaders);

    let result: HttpResponse | Problem;
    if (isProblem(client)) result = client;
    else if (channel === undefined) result = missingChannelProblem(api.port, location.name, client);
    else {
      const request = { socket, channel, client, body, getSignal: () => signal };
      const { port } = channel;
      // The signal then also aborts if the channel stops.
      api.channels.beginWait(signal, port);
      try {
        result = checkPool(api, port, headers) ?? (await handleSubmit(api, head, request));
      } catch (error) {
        result = failureProblem(api, id, `${location.basePath}/transactions`, error, true);
      }
      api.channels.endWait(signal);
      if (client.roles.has('reader'))
        responseHeaders['verbatim-height'] = String(port.certifiedHeight ?? port.height);
    }

    responseHeaders['x-request-id'] = id;
    responseHeaders['connection'] = api.isClosing() ? 'close' : 'keep-alive';
    if (!api.isClosing())
      responseHeaders['keep-alive'] = `timeout=${Math.floor(api.limits.keepAliveTimeoutMs / 1000)}`;
    if (result.kind === 'response') return formatResponse(result, responseHeaders);
    access.onProblem(result);
    return formatResponse(problemResponse(result, id, headers, location.prefix), responseHeaders);
  }
}
