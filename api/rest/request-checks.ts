/**
 * The checks of a request, as plain functions. `hooks.ts` and `bodies.ts` run them in fastify, and
 * `submission-server.ts` runs them for the submissions that bypass it.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { AccessControl, AccessRequest } from '../access/access-control.ts';
import { type Client, checkRole, type Role } from '../access/roles.ts';
import type { BrowserAccess } from '../http/browser-access.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import { bodyEncodingOf, mediaTypeOf, negotiateMediaType } from '../http/media-types.ts';
import type { ChannelPort } from '../port.ts';
import type { Api } from './context.ts';

export const clientWithoutRoles: Client = { name: undefined, roles: new Set() };

/** Checks that need neither the path nor the body. Undefined if the request passes. */
export function checkRequest(
  request: Pick<IncomingMessage, 'method' | 'headers' | 'httpVersion'>,
  browsers: BrowserAccess,
): Problem | undefined {
  const { headers, httpVersion } = request;
  if (headers.host === undefined && httpVersion !== '1.0') {
    return problem('malformed-request', 'The request has no header `Host`.');
  }
  if (headers.expect !== undefined && headers.expect.toLowerCase() !== '100-continue') {
    return problem('expectation-failed', `The expectation is "${headers.expect}".`);
  }
  return browsers.check(request);
}

/**
 * Returns the client of a request if it is within its rate limit, and may use a route of this role.
 * `channel`: undefined if it does not run. `listing`: the channel whose orderers are clients.
 */
export function authorise(
  access: AccessControl,
  role: Role | 'none',
  channel: ChannelPort | undefined,
  request: AccessRequest,
  responseHeaders: Record<string, string>,
  listing = channel,
): Client | Problem {
  if (role === 'none') {
    // Probes and the page that asks for a token need no credentials, and have no limit.
    const client = access.identify(request, listing);
    return isProblem(client) ? clientWithoutRoles : client;
  }
  const client = access.admit(request, responseHeaders, listing);
  if (isProblem(client)) return client;
  if (role !== 'writer') return checkRole(client, role) ?? client;
  // Only readers learn which channels exist.
  if (channel === undefined) return checkRole(client, 'reader') ?? client;
  // The signature of an envelope proves its writer, unless the channel does not verify it. So
  // clients can submit to orderers of other organisations that do not know them. The cost is that a
  // client without credentials can make an orderer validate bodies, within the rate of its address.
  if (client.roles.has('writer') || channel.writersAt(channel.height) === 'listed') return client;
  return checkRole(client, 'writer') ?? client;
}

/** Returns the media type of the response. It is empty for a route without a response body. */
export function negotiate(
  { accept }: IncomingHttpHeaders,
  available: readonly string[],
): string | Problem {
  if (available.length === 0) return '';
  return (
    negotiateMediaType(accept, available) ??
    problem('not-acceptable', `This path returns ${available.join(' or ')}.`, { available })
  );
}

/** Undefined if the body has one of these media types, and no encoding other than gzip. */
export function checkBodyType(
  headers: IncomingHttpHeaders,
  supported: readonly string[],
): Problem | undefined {
  const type = mediaTypeOf(headers['content-type']);
  if (!supported.includes(type)) {
    const subject =
      type === ''
        ? 'The request has no content type. Set one of'
        : `The content type "${type}" is not one of`;
    return problem('unsupported-media-type', `${subject} ${supported.join(', ')}.`, { supported });
  }
  const encoding = bodyEncodingOf(headers);
  if (encoding === undefined) return undefined;
  const detail = `The encoding "${encoding}" is not supported; send the body uncompressed, or with \`Content-Encoding: gzip\`.`;
  return problem('unsupported-media-type', detail, { supported });
}

/** Undefined if the pool of the channel has room for a submission. */
export function checkPool(
  { limits, retryAfter: scheduler }: Api,
  channel: ChannelPort,
  headers: IncomingHttpHeaders,
): Problem | undefined {
  if (!channel.isPoolFull) return undefined;
  const bytes = Math.min(Number(headers['content-length'] ?? 0), limits.bodyBytesMax);
  const retryAfter = scheduler.schedule(performance.now() / 1000, bytes);
  return problem('pool-full', 'The transaction pool is full.', { retryAfter });
}
