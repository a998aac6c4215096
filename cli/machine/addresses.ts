/** Parses and formats the addresses of machines. */
import { isIP } from 'node:net';
import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { orderersMax } from './orderer-ids.ts';

export type Address = { readonly host: string; readonly port: number };

/** The host at which this machine reaches a server that listens at `host`. */
export const reachableHost = (host: string): string =>
  ({ '0.0.0.0': '127.0.0.1', '::': '::1' })[host] ?? host;

export const withoutBrackets = (host: string): string => host.replace(/^\[(.*)\]$/, '$1');

/** An address with a port, such as `10.0.0.5:7050` or `[fd00::5]:7050`. */
export function parseAddress(text: string): Address {
  const [, address = '', digits = ''] = /^(.+):(\d{1,5})$/.exec(text) ?? [];
  const host = withoutBrackets(address);
  const isAddress = isIP(host) === (host === address ? 4 : 6) || isHostName(address);
  const port = Number(digits);
  if (isAddress && port >= 1 && port <= 65_535) return { host, port };
  throw new Failure(
    'usage',
    `"${text}" is not an address with a port: use host:port, such as 10.0.0.5:7050.`,
  );
}

/** Checks the value of `--hosts`. */
export function requireHosts(hosts: readonly string[], provider?: string): void {
  if (provider === 'shm')
    throw new Failure('usage', 'With --hosts, the provider must be tcp or verbs.');
  const invalid = hosts.find((host) => isIP(host) === 0 && !isHostName(host));
  if (invalid !== undefined) {
    throw new Failure('usage', `"${invalid}" is not the name or IP address of a machine.`);
  }
  if (hosts.length > orderersMax || new Set(hosts).size < hosts.length)
    throw new Failure('usage', `--hosts needs up to ${orderersMax} different machines.`);
}

export const isHostName = (text: string): boolean =>
  text.length <= 253 &&
  text
    .replace(/\.$/, '')
    .split('.')
    .every((label) => /^[\w-]{1,63}$/i.test(label) && !/^-|-$/.test(label));

/** Checks a `host:port` that an operator has typed, and returns its usual form. */
export function normaliseAddress(text: string): string {
  return formatAddress(parseAddress(text));
}
