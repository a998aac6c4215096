/**
 * Finds the channel that a URL names. `/channels/<name>` is a base URL, below which the whole
 * interface is served with that channel as its default, so that any client can use any channel.
 * `/v1/channels/<name>/…` names the channel of one route.
 */
import type { Client } from '../access/roles.ts';
import { type Problem, problem } from '../http/errors.ts';
import type { Port } from '../port.ts';

export type ChannelLocation = {
  /** Undefined: the default channel of the orderer. */
  readonly name: string | undefined;
  /** The path under which a proxy serves this orderer. */
  readonly proxyPrefix: string;
  /** `proxyPrefix` and the base URL. Links begin with it. */
  readonly prefix: string;
  /** `prefix`, and the path of the channel as used by the client: `/v1` or `/v1/channels/<name>`. */
  readonly basePath: string;
};

const baseUrlPattern = /^\/channels\/([\w.~-]+)(?=$|[/?])/;

/** The URL that the router sees. */
export function withoutBaseUrl(url: string): string {
  const rest = url.replace(baseUrlPattern, '');
  return rest === url || rest.startsWith('/') ? rest : `/${rest}`;
}

/** `nameInPath`: the parameter `channel` of the route. `proxyPrefix`: from `X-Forwarded-Prefix`. */
export function locateChannel(
  url: string,
  nameInPath: string | undefined,
  proxyPrefix: string,
): ChannelLocation {
  const base = baseUrlPattern.exec(url);
  const prefix = proxyPrefix + (base?.[0] ?? '');
  const basePath =
    nameInPath === undefined ? `${prefix}/v1` : `${prefix}/v1/channels/${nameInPath}`;
  return { name: nameInPath ?? base?.[1], proxyPrefix, prefix, basePath };
}

/** Undefined if the orderer has joined the channel. Only readers learn the names of the others. */
export function checkJoined(
  port: Port,
  name: string | undefined,
  client: Client,
): Problem | undefined {
  const wanted = name ?? port.defaultChannel;
  // Probes need no credentials, and the list runs the readiness checks of every channel.
  if (wanted !== undefined && port.channel(wanted) !== undefined) return undefined;
  const names = port.channels().map(({ name }) => name);
  if (wanted !== undefined && names.includes(wanted)) return undefined;
  if (names.length === 0) return problem('no-such-channel', 'This orderer has joined no channel.');
  const bases = client.roles.has('reader')
    ? `one of ${names.map((name) => `/channels/${name}`).join(', ')}`
    : '/channels/<name>';
  const cause = name === undefined ? '' : `This orderer does not serve channel "${name}". `;
  return problem('no-such-channel', `${cause}The URL must begin with ${bases}.`);
}

/** The problem for a channel that `Port.channel` does not return. */
export function missingChannelProblem(
  port: Port,
  name: string | undefined,
  client: Client,
): Problem {
  const detail = `Channel "${name ?? port.defaultChannel}" is not running on this orderer.`;
  return checkJoined(port, name, client) ?? problem('catching-up', detail);
}
