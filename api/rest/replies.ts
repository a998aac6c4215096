/**
 * Turns the results of handlers, and all errors, into replies. fastify sends them, except for streams
 * and responses in parts, which are written at the speed of their clients.
 */

import type { OutgoingHttpHeaders } from 'node:http';
import type { ErrorObject } from 'ajv';
import type { FastifyError, FastifyReply, FastifyRequest } from 'fastify';
import { isProblem, type Problem, problem, unknownOutcome } from '../http/errors.ts';
import { eventStreamHeaders } from '../http/event-stream.ts';
import {
  compactText,
  type HandlerResult,
  type HttpResponse,
  noCache,
  type PartsResponse,
  problemResponse,
  type ResponseHeaders,
  type StreamResponse,
  tagOf,
} from '../http/responses.ts';
import { writeStream } from '../http/stream-writer.ts';
import { ChannelStoppedError } from '../port.ts';
import type { Api } from './context.ts';
import { addCurrentHeaders } from './hooks.ts';
import { validationProblem } from './validation.ts';

/** Without a result, the client has disconnected. */
export function sendResult(reply: FastifyReply, result: HandlerResult | undefined): void {
  if (result?.kind === 'response') sendResponse(reply, withEtag(result));
  else if (result?.kind === 'problem') sendProblem(reply, result);
  else if (result?.kind === 'parts') sendParts(reply, result);
  else if (result?.kind === 'stream') sendStream(reply, result);
}

/** Adds an ETag to responses that may change, so that an unchanged one need not be sent again. */
function withEtag(response: HttpResponse): HttpResponse {
  const { headers, body } = response;
  if (headers['cache-control'] !== noCache['cache-control'] || headers['etag']) return response;
  return { ...response, headers: { ...headers, etag: `"${tagOf(body)}"` } };
}

/** Replies with 304 if the client already has this representation (RFC 9110 §13.1.2). */
function sendIfUnchanged(reply: FastifyReply, headers: ResponseHeaders): boolean {
  const { etag } = headers;
  const condition = reply.request.headers['if-none-match'];
  if (etag === undefined || condition === undefined) return false;
  const tags = condition.split(',').map((tag) => tag.trim().replace(/^W\//, ''));
  if (!tags.includes(etag) && !tags.includes('*')) return false;
  reply.code(304).headers(headers).removeHeader('content-length').send();
  return true;
}

const asItIs = (text: string): string => text;

function sendResponse(reply: FastifyReply, { status, type, body, headers }: HttpResponse): void {
  if (sendIfUnchanged(reply, headers)) return;
  const content = typeof body === 'string' ? compactText(body) : body;
  // With a serializer, fastify appends no charset to the media types of JSON.
  reply.code(status).headers(headers).type(type).serializer(asItIs).send(content);
  const { raw } = reply;
  if (raw.destroyed) return;
  // Over HTTP/2, fastify writes a large body piece by piece, and keeps all of it until the end.
  reply.server.api.responseBuffers.add(raw, raw.writableEnded ? undefined : content.length);
}

function sendProblem(reply: FastifyReply, reason: Problem): void {
  const { id, headers, location } = reply.request;
  reply.server.api.access.onProblem(reason);
  sendResponse(reply, problemResponse(reason, id, headers, location.prefix));
}

function sendParts(reply: FastifyReply, result: PartsResponse): void {
  if (sendIfUnchanged(reply, result.headers)) return;
  hijack(reply, { ...result.headers, 'content-type': result.type });
  const written = writeStream(reply.raw, result.parts, reply.server.api.responseBuffers);
  written.catch((error) => abortResponse(reply, error));
}

function sendStream(reply: FastifyReply, stream: StreamResponse): void {
  const { limits, access, streams, responseBuffers: buffers } = reply.server.api;
  const { slowReaderTimeoutMs } = limits;
  // A faulty orderer must not take all streams from the clients.
  const streamsMax = Math.ceil(limits.streamsMax / (reply.request.client.isGuest ? 2 : 1));
  if (streams.size >= streamsMax) {
    sendProblem(reply, problem('too-many-streams', `${streamsMax} streams are open.`));
    return;
  }
  const mayRead = (): boolean => {
    const client = access.identify(reply.request.raw, reply.request.channel?.port);
    return !isProblem(client) && client.roles.has('reader');
  };
  // The items of a binary stream have lengths, and it ends with its connection. Chunks of HTTP would
  // only make four writes of each one.
  if (stream.type !== undefined) reply.raw.removeHeader('transfer-encoding');
  hijack(reply, { ...eventStreamHeaders, ...(stream.type && { 'content-type': stream.type }) });
  streams.add(stream);
  writeStream(reply.raw, stream.chunks, buffers, { slowReaderTimeoutMs, mayRead })
    .catch((error) => abortResponse(reply, error))
    .finally(() => streams.delete(stream));
}

/** Takes the response from fastify, and writes its head with the headers of the hooks. */
function hijack(reply: FastifyReply, headers: ResponseHeaders): void {
  addCurrentHeaders(reply.request, reply);
  const allHeaders = reply.headers(headers).hijack().getHeaders();
  reply.raw.writeHead(200, allHeaders as OutgoingHttpHeaders);
}

/** After the head has been sent, only the end of the connection can tell the client of a failure. */
function abortResponse({ request, raw }: FastifyReply, error: unknown): void {
  failureProblem(request.server.api, request.id, request.routeOptions.url, error);
  raw.destroy();
}

/**
 * The problem for an exception of a handler. It is logged, unless its channel has stopped. The exception
 * of a submission may have come after its envelopes were sent to the other orderers.
 */
export function failureProblem(
  { logger }: Api,
  requestId: string,
  path: string | undefined,
  error: unknown,
  isSubmission = false,
): Problem {
  if (error instanceof ChannelStoppedError) {
    return isSubmission
      ? unknownOutcome(
          'The channel has stopped on this orderer. The transaction may be ordered nevertheless.',
        )
      : problem('shutting-down', 'The channel has stopped on this orderer.');
  }
  const reason = error instanceof Error ? error.stack : String(error);
  logger?.error({ requestId, path, reason }, 'request failed');
  const extensions = isSubmission ? { outcome: 'unknown' } : {};
  return problem('internal', 'The orderer failed to process the request.', extensions);
}

/** Gets the problems of hooks, the errors of fastify, and the exceptions of handlers. */
export function handleError(error: unknown, request: FastifyRequest, reply: FastifyReply): void {
  const { code, validation, message } = Object(error) as FastifyError;
  if (isProblem(Object(error))) sendProblem(reply, error as Problem);
  else if (validation) sendProblem(reply, validationProblem(validation as ErrorObject[]));
  else if (code === 'FST_ERR_CTP_INVALID_MEDIA_TYPE') {
    sendProblem(reply, problem('unsupported-media-type', message));
  } else {
    const { server, id, routeOptions } = request;
    const isSubmission = routeOptions.config.role === 'writer';
    sendProblem(reply, failureProblem(server.api, id, routeOptions.url, error, isSubmission));
  }
}

/** Replies to a request whose path and method match no route. */
export function handleUnmatched(
  { server, method, url }: FastifyRequest,
  reply: FastifyReply,
): void {
  const [path = ''] = url.split('?', 1);
  const methods = ['POST', 'GET', 'HEAD', 'DELETE'].filter((method) => {
    const route = server.findRoute({ method, url: path });
    // The router also matches an empty parameter, as in `/v1/blocks/`.
    return route && Object.values(route.params).every((value) => value !== '');
  });
  const allow = [...methods, 'OPTIONS'].join(', ');
  if (methods.length === 0) sendProblem(reply, problem('not-found', `${path} does not exist.`));
  else if (method === 'OPTIONS') reply.code(204).header('allow', allow).send();
  else sendProblem(reply, problem('method-not-allowed', `${path} supports ${allow}.`, { allow }));
}
