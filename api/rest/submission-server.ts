/**
 * Takes in connections before Node's HTTP server, and serves their submissions as long as these have
 * the simplest form (`submission-connection.ts`). It runs the checks and the handler of the route. The
 * checks of a head run once; if one fails, fastify gets the request and responds with the problem.
 */
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { attempt } from '../../base/attempt.ts';
import { Deadlines } from '../../base/deadlines.ts';
import { isProblem, type Problem } from '../http/errors.ts';
import { rejectOnSocket } from '../http/http-server.ts';
import { formatHeaders, formatResponse } from '../http/respond.ts';
import { type HttpResponse, problemResponse } from '../http/responses.ts';
import { parseSimpleHead, type SimpleHead } from '../http/simple-head.ts';
import { type Submission, SubmissionConnection } from '../http/submission-connection.ts';
import { locateChannel, missingChannelProblem, withoutBaseUrl } from './channel-urls.ts';
import { failureProblem } from './replies.ts';
import { authorise, checkBodyType, checkPool, checkRequest, negotiate } from './request-checks.ts';
import {
  createSubmitHandler,
  type SubmitHead,
  type SubmitResult,
  submitSchema,
} from './routes/submit.ts';
import { bodyTypesOf, responseTypesOf } from './schemas/operations.ts';
import { createValidator } from './validation.ts';

/** A client repeats its head, but for the length of the body. */
const cachedHeadsMax = 1_000;
/** Incomplete bodies may take this share of `unfinishedBodyBytesMax` here, for a second at most. */
const bodyBudgetShare = 1 / 8;

const validateQuery = createValidator(submitSchema.querystring);

export class SubmissionServer {
  readonly #app: FastifyInstance;
  readonly #nextId: () => string;
  readonly #submissions = new Map<string, Submission>();
  readonly #connections = new Set<SubmissionConnection>();
  readonly #deadlines = new Deadlines();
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
      deadlines: this.#deadlines,
      bodyBudget: this.#bodyBudget,
      findSubmission: (head) => this.#findSubmission(head),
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

  #findSubmission(text: string): Submission | undefined {
    const cached = this.#submissions.get(text);
    if (cached !== undefined || this.#isClosing) return cached;
    const head = parseSimpleHead(text);
    // This runs in a listener of the socket, where an error would end the process. Fastify responds to it.
    const checked = head && attempt(() => this.#checkHead(head));
    if (head === undefined || checked === undefined) return undefined;
    const submission = {
      head: new TextEncoder().encode(`${text}\r\n\r\n`),
      contentLength: head.contentLength,
      respond: this.#createResponder(checked),
    };
    if (this.#submissions.size >= cachedHeadsMax) this.#submissions.clear();
    this.#submissions.set(text, submission);
    return submission;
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

  /** Does for each request what depends on its client, its body or the moment. */
  #createResponder(head: SubmitHead): Submission['respond'] {
    const { api } = this.#app;
    const { access, channels } = api;
    const { location, headers } = head;
    const submit = createSubmitHandler(api, head);
    const corsHeaders = api.browsers.corsHeaders({ method: 'POST', headers });
    const keepAlive = `timeout=${Math.floor(api.limits.keepAliveTimeoutMs / 1000)}`;
    const openLines = formatHeaders({
      connection: 'keep-alive',
      'keep-alive': keepAlive,
      ...corsHeaders,
    });
    const closingLines = formatHeaders({ connection: 'close', ...corsHeaders });
    return async (socket, body, signal) => {
      const own: Record<string, string> = {};
      const channel = channels.find(location.name);
      const client = authorise(access, 'writer', channel?.port, { headers, socket }, own);
      let submitted: SubmitResult;
      if (isProblem(client)) submitted = client;
      else if (channel === undefined)
        submitted = missingChannelProblem(api.port, location.name, client);
      else {
        const request = { socket, channel, client, body, getSignal: () => signal };
        try {
          submitted = checkPool(api, channel.port, headers) ?? submit(request);
        } catch (error) {
          submitted = Promise.reject(error);
        }
        channels.beginWait(signal, channel.port);
      }
      // The response's headers are prepared only now, so that the batch of a lone client leaves first.
      const id = this.#nextId();
      let lines = `x-request-id: ${id}\r\n${formatHeaders(own)}`;
      const readable = !isProblem(client) && client.roles.has('reader') ? channel?.port : undefined;
      let result: HttpResponse | Problem;
      try {
        result = await submitted;
      } catch (error) {
        result = failureProblem(api, id, `${location.basePath}/transactions`, error, true);
      }
      channels.endWait(signal);
      if (readable !== undefined)
        lines += `verbatim-height: ${readable.certifiedHeight ?? readable.height}\r\n`;
      if (result.kind === 'problem') {
        access.onProblem(result);
        result = problemResponse(result, id, headers, location.prefix);
      }
      const constantLines = api.isClosing() ? closingLines : openLines;
      return formatResponse(result, lines + constantLines);
    };
  }
}
