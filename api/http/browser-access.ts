/**
 * Decides which web pages may use an orderer. A browser lets every page send requests to every
 * address that the user can reach, also to this machine. Two cases are dangerous:
 *
 * - A page of another site sends a request that needs no permission from the server, such as a POST
 *   of plain text. The browser adds `Origin` or `Sec-Fetch-Site`, which no page can change.
 * - DNS rebinding: the owner of a page lets its host name resolve to the address of the orderer. For
 *   the browser, page and orderer are then one site, and only `Host` shows the foreign name.
 *
 * Clients other than browsers may use any name in `Host`: a web site cannot act through them, and an
 * orderer cannot know all names of its machine and of the proxies in front of it.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { type Problem, problem } from './errors.ts';

export type BrowserAccessOptions = {
  /** Host names of this orderer, without port. Loopback names and IP addresses are always known. */
  readonly names?: readonly string[];
  /**
   * The setting `api.hosts`: further names of this orderer, and sites whose pages may use it.
   * `host` matches all ports, `host:port` one, `*` every site.
   */
  readonly hosts?: readonly string[];
};

/** Response headers that pages of listed sites may read. */
const exposedHeaders = [
  'Allow',
  'ETag',
  'Link',
  'Location',
  'RateLimit-Limit',
  'RateLimit-Remaining',
  'RateLimit-Reset',
  'Retry-After',
  'Verbatim-Accepted',
  'Verbatim-Height',
  'Verbatim-Rejected',
  'WWW-Authenticate',
  'X-Request-Id',
].join(', ');

/** Request headers that have a meaning here. A wildcard would not include `Authorization`. */
const requestHeaders = [
  'Authorization',
  'Content-Type',
  'Idempotency-Key',
  'If-None-Match',
  'Last-Event-ID',
  'X-Request-Id',
];

/** Ours, and those that the page asks for, such as the headers of a tracing library. */
function allowedHeaders(headers: IncomingHttpHeaders): string {
  const requested = headers['access-control-request-headers']?.match(/[\w-]+/g) ?? [];
  const isOurs = (name: string) =>
    requestHeaders.some((own) => own.toLowerCase() === name.toLowerCase());
  return [...requestHeaders, ...requested.filter((name) => !isOurs(name))].join(', ');
}

type Request = { readonly method?: string | undefined; readonly headers: IncomingHttpHeaders };
type Host = { readonly name: string; readonly port: string };

export class BrowserAccess {
  readonly #names: ReadonlySet<string>;
  readonly #hosts: ReadonlySet<string>;

  constructor({ names = [], hosts = [] }: BrowserAccessOptions) {
    this.#names = new Set(names.map((name) => name.toLowerCase()));
    this.#hosts = new Set(hosts.map((host) => host.toLowerCase()));
  }

  /** Undefined if the request is allowed. */
  check({ method, headers }: Request): Problem | undefined {
    const { origin, host: hostHeader } = headers;
    const site = headers['sec-fetch-site'];
    if (this.#hosts.has('*') || (origin !== undefined && this.#isListed(parseOrigin(origin)))) {
      return undefined;
    }
    // Browsers send `Sec-Fetch-Site` only to HTTPS and loopback URLs. Neither can be rebound: the
    // certificate would not match, and loopback names are not looked up.
    if (site === 'same-origin' || site === 'none') return undefined;
    if (site !== undefined) {
      const isLink = origin === undefined && method === 'GET' && isNavigation(headers);
      return isLink ? undefined : foreignPageProblem(origin);
    }
    const host = parseHost(hostHeader ?? '');
    if (origin !== undefined && !isSameHost(parseOrigin(origin), host)) {
      return foreignPageProblem(origin);
    }
    if (hostHeader === undefined || this.#isKnown(host)) return undefined;
    return origin !== undefined || isBrowser(headers) ? unknownHostProblem(hostHeader) : undefined;
  }

  /** Response headers that let a page of a listed site read the response. */
  corsHeaders({ method, headers }: Request): Record<string, string> {
    if (this.#hosts.size === 0) return {};
    const { origin } = headers;
    const isAllowed =
      origin !== undefined && (this.#hosts.has('*') || this.#isListed(parseOrigin(origin)));
    if (!isAllowed) return { vary: 'origin' };
    return {
      vary: 'origin',
      'access-control-allow-origin': origin,
      'access-control-expose-headers': exposedHeaders,
      // For client certificates, which a browser presents without the page knowing them.
      ...(this.#isListed(parseOrigin(origin)) && { 'access-control-allow-credentials': 'true' }),
      ...(method === 'OPTIONS' && {
        'access-control-allow-methods': 'GET, HEAD, POST',
        'access-control-allow-headers': allowedHeaders(headers),
        'access-control-max-age': '600',
      }),
    };
  }

  #isKnown(host: Host | undefined): boolean {
    if (host === undefined) return false;
    const { name } = host;
    const isLoopback = name === 'localhost' || name.endsWith('.localhost');
    return isLoopback || isIP(name) !== 0 || this.#names.has(name) || this.#isListed(host);
  }

  #isListed(host: Host | undefined): boolean {
    if (host === undefined) return false;
    const name = host.name.includes(':') ? `[${host.name}]` : host.name;
    return this.#hosts.has(name) || this.#hosts.has(`${name}:${host.port}`);
  }
}

/** Parses `Host`. The name is in lower case, without brackets and final dot. */
function parseHost(text: string): Host | undefined {
  const [, literal, name = literal, port = '80'] =
    /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d+))?$/.exec(text.toLowerCase()) ?? [];
  return name === undefined ? undefined : { name: name.replace(/\.$/, ''), port };
}

/** Parses `Origin`; undefined for `null`, which hides the site. */
function parseOrigin(text: string): Host | undefined {
  const [, scheme, host = ''] = /^(https?):\/\/(.*)$/i.exec(text) ?? [];
  const parsed = parseHost(host);
  const isDefaultPort = !/:\d+$/.test(host);
  return parsed && scheme?.toLowerCase() === 'https' && isDefaultPort
    ? { ...parsed, port: '443' }
    : parsed;
}

/** A proxy with TLS passes on a `Host` without port, whose default is then 443. */
function isSameHost(origin: Host | undefined, host: Host | undefined): boolean {
  if (origin === undefined || origin.name !== host?.name) return false;
  return origin.port === host.port || (origin.port === '443' && host.port === '80');
}

/** True if the user follows a link: the page with the link cannot read the response. */
function isNavigation(headers: IncomingHttpHeaders): boolean {
  return headers['sec-fetch-mode'] === 'navigate' && headers['sec-fetch-dest'] === 'document';
}

/**
 * True if the request may come from a browser. Every browser sends `Accept-Language`, and a page can
 * change but not remove it. Node's `fetch` sends it, too, but with a `Sec-Fetch-Mode` that a browser
 * never sends without `Sec-Fetch-Site`.
 */
function isBrowser(headers: IncomingHttpHeaders): boolean {
  if (headers['sec-fetch-mode'] !== undefined) return false;
  return (
    headers['accept-language'] !== undefined ||
    headers['user-agent']?.startsWith('Mozilla/') === true
  );
}

const remedy = 'add it to the setting `api.hosts` of this orderer';

function foreignPageProblem(origin: string | undefined): Problem {
  if (origin === undefined || parseOrigin(origin) === undefined) {
    return problem('foreign-site', 'A page of another web site sent this request.');
  }
  const host = origin.slice(origin.indexOf('//') + 2);
  const detail = `A page of ${origin} sent this request. To allow "${host}", ${remedy}.`;
  return problem('foreign-site', detail);
}

function unknownHostProblem(host: string): Problem {
  const name = parseHost(host)?.name ?? host;
  return problem(
    'foreign-site',
    `A browser sent this request to "${name}", which is not a known name of this orderer. If it is one, ${remedy}.`,
  );
}
