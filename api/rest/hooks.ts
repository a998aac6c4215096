/**
 * The hooks through which a request passes before its body is read, cheapest first. A hook rejects a
 * request by returning a problem, which fastify passes to the error handler (`replies.ts`).
 */

import type { FastifyReply, FastifyRequest, HookHandlerDoneFunction } from 'fastify';
import { checkProposal } from '../access/orderer-clients.ts';
import { ClientSignal } from '../http/client-signal.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import { forwardedPrefix } from '../http/respond.ts';
import { locateChannel, missingChannelProblem } from './channel-urls.ts';
import type { App } from './context.ts';
import { authorise, checkRequest, clientWithoutRoles, negotiate } from './request-checks.ts';
import { responseTypesOf } from './route-schemas.ts';
import { type Validator, validationProblem } from './validation.ts';

type RequestCheck = (request: FastifyRequest, reply: FastifyReply) => Problem | undefined;

/** Turns a check into a hook of fastify. */
export const rejectIf =
  (check: RequestCheck) =>
  (request: FastifyRequest, reply: FastifyReply, done: HookHandlerDoneFunction): void =>
    done(check(request, reply) as Error | undefined);

/** For all requests, also those that match no route. */
export function addRequestHooks(app: App): void {
  for (const name of ['response', 'client', 'accept', 'location', 'channel', 'getSignal']) {
    app.decorateRequest(name);
  }
  app.decorateRequest('hasNewestBlocks', false);
  app.addHook('onRequest', rejectIf(beginRequest));
  app.addHook('onSend', (request, reply, payload, done) => {
    addCurrentHeaders(request, reply);
    done(null, payload);
  });
}

export function addRouteHooks(app: App): void {
  app.addHook('onRequest', checkAccess);
  app.addHook('onRequest', rejectIf(checkAccept));
  app.addHook('onRequest', rejectIf(checkQuery));
}

function beginRequest(request: FastifyRequest, reply: FastifyReply): Problem | undefined {
  const { browsers } = request.server.api;
  const { channel } = request.params as { channel?: string };
  request.response = reply.raw;
  request.client = clientWithoutRoles;
  request.location = locateChannel(request.originalUrl, channel, forwardedPrefix(request.raw));
  const headers = browsers.corsHeaders(request.raw);
  if (responseTypesOf(request.routeOptions.schema?.response).length > 1) {
    headers['vary'] = headers['vary'] === undefined ? 'accept' : `accept, ${headers['vary']}`;
  }
  reply.headers(headers).header('x-request-id', request.id);
  // fastify has no `mediaType` for a header that it cannot parse.
  if (request.method === 'POST' && 'content-type' in request.headers && !request.mediaType) {
    return problem('unsupported-media-type', 'The header `Content-Type` is malformed.');
  }
  return checkRequest(request.raw, browsers);
}

/** Adds the headers that depend on the moment of the response. */
export function addCurrentHeaders(request: FastifyRequest, reply: FastifyReply): void {
  const { channels, isClosing } = request.server.api;
  if (isClosing()) reply.header('connection', 'close');
  if (!request.routeOptions.config.isOfChannel || !request.client.roles.has('reader')) return;
  const channel = request.channel ?? channels.find(request.location.name);
  if (channel !== undefined)
    reply.header('verbatim-height', String(channel.port.certifiedHeight ?? channel.port.height));
}

/** Only the request of a client with a proposal or a pass may have to wait. */
function checkAccess(
  request: FastifyRequest,
  reply: FastifyReply,
  done: HookHandlerDoneFunction,
): void {
  const { channels, access } = request.server.api;
  const { roleFor, role: usualRole = 'reader' } = request.routeOptions.config;
  const role = roleFor?.(request.params as Record<string, unknown>) ?? usualRole;
  const find = () => channels.find(request.location.name)?.port;
  // The orderers of the first channel may learn that another one is missing.
  const listing = find() ?? channels.find()?.port;
  const check = (): Error | undefined => {
    const rateLimitHeaders = {};
    // The channel may start during the wait, and then its own config decides.
    const client = authorise(
      access,
      role,
      find(),
      request.raw,
      rateLimitHeaders,
      find() ?? listing,
    );
    reply.headers(rateLimitHeaders);
    if (isProblem(client)) return client as object as Error;
    request.client = client;
    return undefined;
  };
  const checking = checkProposal(request.raw.socket, listing);
  if (checking === undefined) done(check());
  else void checking.then(check, check).then(done, done);
}

function checkAccept(request: FastifyRequest): Problem | undefined {
  const accept = negotiate(request.headers, responseTypesOf(request.routeOptions.schema?.response));
  if (typeof accept !== 'string') return accept;
  request.accept = accept;
  return undefined;
}

/** fastify would validate the query only after a body has been read, or a read has waited. */
function checkQuery(request: FastifyRequest): Problem | undefined {
  const validate = request.getValidationFunction('querystring') as unknown as Validator;
  const result = validate(request.query as Record<string, unknown>);
  return result === true ? undefined : validationProblem(result.error);
}

export function findChannel(request: FastifyRequest): Problem | undefined {
  const { port, channels } = request.server.api;
  const { response, location } = request;
  const channel = channels.find(location.name);
  if (channel === undefined) return missingChannelProblem(port, location.name, request.client);
  let signal: ClientSignal | undefined;
  const createSignal = (): ClientSignal => {
    const signal = new ClientSignal();
    if (response.destroyed) {
      signal.abort();
      return signal;
    }
    channels.beginWait(signal, channel.port);
    response.once('close', () => {
      channels.endWait(signal);
      if (!response.writableEnded) signal.abort();
    });
    return signal;
  };
  request.channel = channel;
  request.getSignal = () => (signal ??= createSignal());
  return undefined;
}
