/** The checks that decide whether a request is served at all: its form, its web page, its client. */
import type { IncomingMessage } from 'node:http';
import type { AccessControl, AccessRequest } from '../access/access-control.ts';
import { type Client, checkRole } from '../access/roles.ts';
import type { BrowserAccess } from '../http/browser-access.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { CommonHeaders } from '../http/respond.ts';
import type { ChannelPort } from '../port.ts';
import type { Route } from './route.ts';

const clientWithoutRoles: Client = { name: undefined, roles: new Set() };

/** Checks that need neither the path nor the body. Undefined if the request passes. */
export function checkRequest(
  request: IncomingMessage,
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
 * Returns the client of a request if it may use the route. `channel`: undefined if the orderer does
 * not serve it.
 */
export function authorise(
  access: AccessControl,
  route: Route,
  channel: ChannelPort | undefined,
  request: AccessRequest,
  responseHeaders: CommonHeaders,
): Client | Problem {
  if (route.scope === 'orderer') {
    // Probes and the page that asks for a token need no credentials, and have no limit.
    const client = access.identify(request);
    return isProblem(client) ? clientWithoutRoles : client;
  }
  const client = access.admit(request, responseHeaders);
  if (isProblem(client)) return client;
  if (route.isForOperators) return checkRole(client, 'operator') ?? client;
  if (route.method === 'GET' || channel === undefined) return checkRole(client, 'reader') ?? client;
  // The signature of an envelope proves its writer, unless the channel does not verify it.
  if (client.roles.has('writer') || channel.writersAt(channel.height) === 'listed') return client;
  return checkRole(client, 'writer') ?? client;
}
