/**
 * Finds the client of a request, and applies its rate limit. The policy may change at any time, and
 * applies from the next request on, also on open connections. `docs/access.md` gives the rules.
 */

import type { IncomingHttpHeaders } from 'node:http';
import type { BlockList, Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { keepConnection } from '../../base/limits/connection-limit.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import { type ProvedKey, provedKeyOf } from '../http/key-handshakes.ts';
import type { ChannelPort } from '../port.ts';
import type { ClientList } from './client-list.ts';
import { findOrdererClient } from './orderer-clients.ts';
import { findClientAddress, RequestCounter, rateLimitHeaders } from './rate-limits.ts';
import { type Client, unrestrictedClient } from './roles.ts';

/** The setting `api.access`. */
export type AccessRule =
  | { readonly kind: 'anyone' }
  /** `isOwner` is called for each request. `remedy` ends the detail of a refusal, in place of that of an orderer. */
  | {
      readonly kind: 'owner';
      readonly isOwner: (socket: Socket) => boolean;
      readonly remedy?: string;
    }
  | { readonly kind: 'clients'; readonly clients: ClientList };

export type AccessPolicy = {
  readonly rule: AccessRule;
  /** For each client with credentials, and for each address of the others. 0: no limit. */
  readonly requestsPerSecond: number;
  readonly trustedProxies: BlockList;
};

export type AccessRequest = { readonly headers: IncomingHttpHeaders; readonly socket: Socket };

/** The problems that `deniedCounts` has. */
const deniedCodes = [
  'no-credentials',
  'not-a-reader',
  'not-a-writer',
  'not-an-operator',
  'not-an-administrator',
  'foreign-user',
  'rate-limited',
] as const;

const hasProxyHeader = (headers: AccessRequest['headers']): boolean =>
  (headers.forwarded ?? headers['x-forwarded-for'] ?? headers['x-real-ip']) !== undefined;

/** `commonName` is undefined if the certificate is not valid, and `fault` says why. */
type PeerCertificate = {
  readonly commonName: string | undefined;
  readonly fault: string;
  readonly expiresAtMs: number;
};

export class AccessControl {
  readonly #getPolicy: () => AccessPolicy | undefined;
  readonly #counter = new RequestCounter();
  /** Requests that were rejected for their client, by problem code. */
  readonly deniedCounts = new Map<string, number>(deniedCodes.map((code) => [code, 0]));

  /** Without a policy, every client has all roles and no limit. */
  constructor(getPolicy: () => AccessPolicy | undefined = () => undefined) {
    this.#getPolicy = getPolicy;
  }

  /** Counts the problem if it is one of `deniedCounts`. */
  onProblem({ code }: Problem): void {
    const count = this.deniedCounts.get(code);
    if (count !== undefined) this.deniedCounts.set(code, count + 1);
  }

  /** A problem if the request has invalid credentials, or comes from another user. The orderers of `channel` are clients, too. */
  identify(
    request: AccessRequest,
    channel: ChannelPort | undefined,
    policy = this.#getPolicy(),
  ): Client | Problem {
    const client = findClient(request, policy?.rule);
    const key = provedKeyOf(request.socket);
    const guest = key && channel && findOrdererClient(key, channel);
    // Its connections are not kept, so that a faulty orderer cannot take those of the clients.
    if (guest)
      return isProblem(client) || !client.roles.has('reader')
        ? guest
        : { ...guest, roles: client.roles };
    // Where clients need no credentials, each of them has roles.
    if (!isProblem(client) && client.roles.size > 0) keepConnection(request.socket);
    return client;
  }

  /**
   * Like `identify`, but only a connection with credentials is kept. Others give way to new ones, so
   * that idle clients cannot lock out the probes at the operations port.
   */
  identifyAtOperationsPort(request: AccessRequest): Client | Problem {
    const client = findClient(request, this.#getPolicy()?.rule);
    if (!isProblem(client) && client.name !== undefined) keepConnection(request.socket);
    return client;
  }

  /**
   * Like `identify`, and counts the request towards the limit of its client. Adds the headers of the
   * limit to `responseHeaders`.
   */
  admit(
    request: AccessRequest,
    responseHeaders: Record<string, string>,
    channel?: ChannelPort,
  ): Client | Problem {
    const policy = this.#getPolicy();
    const client = this.identify(request, channel, policy);
    if (policy === undefined) return client;
    const known = isProblem(client) ? undefined : client;
    const limit = known?.requestsPerSecond ?? policy.requestsPerSecond;
    if (limit === 0) return client;
    const key =
      known?.name === undefined
        ? `Address ${findClientAddress(request.socket.remoteAddress ?? '', request.headers, policy.trustedProxies)}`
        : `Client "${known.name}"`;
    const count = this.#counter.add(key);
    Object.assign(responseHeaders, rateLimitHeaders(limit, count));
    if (count <= limit) return client;
    return problem('rate-limited', `${key} is above its limit of requests per second, ${limit}.`, {
      limit,
    });
  }
}

function findClient(request: AccessRequest, rule: AccessRule | undefined): Client | Problem {
  if (rule === undefined || rule.kind === 'anyone') return unrestrictedClient;
  if (rule.kind === 'clients') return identifyClient(request, rule.clients);
  const isForwarded = hasProxyHeader(request.headers);
  if (!isForwarded && rule.isOwner(request.socket)) return unrestrictedClient;
  const source = isForwarded ? 'a proxy' : 'another user';
  const {
    remedy = '`api.access` is owner. `verbatim network access clients` lets in clients with a token.',
  } = rule;
  return problem('foreign-user', `The request comes from ${source}, and ${remedy}`);
}

/** A token decides before a certificate: a proxy may have a certificate, and pass tokens on. */
function identifyClient({ headers, socket }: AccessRequest, clients: ClientList): Client | Problem {
  // Other schemes are meant for a proxy.
  const bearer = /^bearer(?: +(.*))?$/is.exec(headers.authorization ?? '');
  if (bearer !== null) {
    return (
      clients.findByToken(bearer[1] ?? '') ??
      problem('no-credentials', 'The token is unknown, or was removed.', {
        error: 'invalid_token',
      })
    );
  }
  const key = provedKeyOf(socket);
  if (key !== undefined) return identifyKey(key, clients);
  const certificate = certificateOf(socket);
  if (certificate === undefined) return clients.anonymous;
  const { commonName, fault, expiresAtMs } = certificate;
  if (commonName === undefined || Date.now() > expiresAtMs) {
    return problem('no-credentials', `The client certificate ${fault}.`);
  }
  const detail = `No client has the common name ${JSON.stringify(commonName)} of this certificate.`;
  return clients.findByCommonName(commonName) ?? problem('no-credentials', detail);
}

/** An orderer that follows a public chain has a key that nobody lists. */
function identifyKey({ id }: ProvedKey, clients: ClientList): Client | Problem {
  const { anonymous } = clients;
  const detail =
    'The token is unknown, or was removed. If the client is an orderer, its key is neither in the channel config nor in an approved, current proposal of the consortium.';
  return (
    clients.findByKey(id) ??
    (anonymous.roles.size > 0 ? anonymous : problem('no-credentials', detail))
  );
}

/** Undefined if the client has presented none. */
const certificateOf = oncePerObject((socket: Socket): PeerCertificate | undefined => {
  if (!(socket instanceof TLSSocket)) return undefined;
  const { subject, raw, valid_to: validTo } = socket.getPeerCertificate() ?? {};
  if (raw === undefined) return undefined;
  const invalid = (fault: string) => ({ commonName: undefined, fault, expiresAtMs: 0 });
  if (!socket.authorized) return invalid(`is not valid: ${socket.authorizationError}`);
  // An array if the subject has several.
  const commonName: unknown = subject?.CN;
  if (typeof commonName !== 'string') return invalid('must have exactly one common name');
  return { commonName, fault: 'has expired', expiresAtMs: Date.parse(validTo) };
});
