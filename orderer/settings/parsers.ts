/** Parsers for the values of settings. A value is JSON from the file, or the text of a flag or variable. */
import { isIP } from 'node:net';

/** Throws an Error. Its message follows the name of the setting, such as `must be host:port`. */
export type Parser<T> = (value: unknown) => T;

/** An object of JSON, or a mapping of YAML. */
export type Section = Readonly<Record<string, unknown>>;

export function isSection(value: unknown): value is Section {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function nonEmptyString(value: unknown): string {
  if (typeof value !== 'string' || value === '') throw new Error('must be a string');
  return value;
}

export function integer(min: number, max: number): Parser<number> {
  return (value) => {
    const number = typeof value === 'string' && /^\d{1,15}$/.test(value) ? Number(value) : value;
    if (typeof number === 'number' && Number.isInteger(number) && number >= min && number <= max) {
      return number;
    }
    throw new Error(`must be a whole number from ${min} to ${max}`);
  };
}

export function decimal(max: number): Parser<number> {
  return (value) => {
    const number = typeof value === 'string' && /^\d+(\.\d+)?$/.test(value) ? Number(value) : value;
    if (typeof number === 'number' && number >= 0 && number <= max) return number;
    throw new Error(`must be a number from 0 to ${max}`);
  };
}

export function parseBoolean(value: unknown): boolean {
  if (value === true || value === 'true') return true;
  if (value === false || value === 'false') return false;
  throw new Error('must be true or false');
}

export function oneOf<const T extends string>(...options: readonly T[]): Parser<T> {
  return (value) => {
    const option = options.find((candidate) => candidate === value);
    if (option === undefined) throw new Error(`must be ${options.join(' or ')}`);
    return option;
  };
}

/** `host:port`, with an IPv6 host in brackets. Port 0 selects a free port. */
export function parseAddress(value: unknown): { readonly host: string; readonly port: number } {
  const [, host, port] = String(value).match(/^(\[[0-9a-fA-F:.]+\]|[^:\s]+):(\d{1,5})$/) ?? [];
  if (host === undefined || Number(port) > 65_535) throw new Error('must be host:port');
  return Object.freeze({ host: host.replace(/^\[|\]$/g, ''), port: Number(port) });
}

/** The text of an address; undefined if it is empty. */
export const optionalAddress = optional((value) => {
  if (parseAddress(value).port === 0) throw new Error('must have a port');
  return String(value);
});

/** An array of host names, each with or without a port, or a string with commas. */
export function hostNames(value: unknown): readonly string[] {
  const items = typeof value === 'string' ? value.split(',').filter(Boolean) : value;
  const isHost = (item: unknown): boolean =>
    typeof item === 'string' && /^(\*|([\w.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?)$/i.test(item);
  if (!Array.isArray(items) || !items.every(isHost)) {
    throw new Error('must be host names such as ["ledger.example.com", "localhost:3000"]');
  }
  return Object.freeze(items.map((item: string) => item.toLowerCase()));
}

/** An array of IP addresses, each with or without the length of a prefix, or a string with commas. */
export function addressRanges(value: unknown): readonly string[] {
  const items = typeof value === 'string' ? value.split(',').filter(Boolean) : value;
  const isRange = (item: unknown): boolean => {
    const [, address = '', prefix = '0'] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(String(item)) ?? [];
    const bits = { 4: 32, 6: 128 }[isIP(address)];
    return typeof item === 'string' && bits !== undefined && Number(prefix) <= bits;
  };
  if (!Array.isArray(items) || !items.every(isRange)) {
    throw new Error('must be IP addresses or ranges such as ["10.0.0.9", "10.1.0.0/16"]');
  }
  return Object.freeze([...items]);
}

/** An object with consenter ids as keys, or a string `1=…,2=…`. */
export function perConsenter(value: unknown): Readonly<Record<number, string>> {
  const entries =
    typeof value === 'string'
      ? value.split(',').map((item) => item.split(/=(.*)/s, 2))
      : Object.entries(isSection(value) ? value : { '': '' });
  if (
    !entries.every(
      ([id, item]) => /^[1-9]\d{0,9}$/.test(id ?? '') && typeof item === 'string' && item,
    )
  ) {
    throw new Error('must have a value for each consenter id');
  }
  return Object.freeze(Object.fromEntries(entries));
}

/** The same for URLs. `host:port` stands for a URL with this scheme. */
export function urlPerConsenter(scheme: string): Parser<Readonly<Record<number, string>>> {
  return (value) => {
    const urls = Object.entries(perConsenter(value)).map(([id, url]) => [
      id,
      /^https?:\/\//i.test(url) ? url : `${scheme}://${url}`,
    ]);
    return Object.freeze(Object.fromEntries(urls));
  };
}

/** For a setting whose default is the empty string, which means that it is not given. */
export function optional<T>(parse: Parser<T>): Parser<T | undefined> {
  return (value) => (value === '' ? undefined : parse(value));
}
