/** Rate limits: counts the requests of each client, finds its address, and makes the headers of the limit. */
import type { IncomingHttpHeaders } from 'node:http';
import { BlockList, isIP } from 'node:net';
import { familyOf } from '../../base/address-guard.ts';
import { networkOf, withoutMapping } from '../../base/limits/network-of.ts';

const windowMs = 1_000;

/** Counts the requests of each client in windows of a second. It remembers only the clients of the last two seconds. */
export class RequestCounter {
  readonly #windows = new Map<string, { readonly endMs: number; count: number }>();
  #nextCleaningMs = 0;

  /** Returns the number of requests of this client in its window, including this one. */
  add(key: string, nowMs = 1000 * process.uptime()): number {
    if (nowMs >= this.#nextCleaningMs) {
      this.#nextCleaningMs = nowMs + windowMs;
      for (const [other, { endMs }] of this.#windows)
        if (endMs <= nowMs) this.#windows.delete(other);
    }
    const window = this.#windows.get(key);
    if (window !== undefined && nowMs < window.endMs) return ++window.count;
    this.#windows.set(key, { endMs: nowMs + windowMs, count: 1 });
    return 1;
  }
}

export function rateLimitHeaders(limit: number, count: number): Record<string, string> {
  return {
    'ratelimit-limit': String(limit),
    'ratelimit-remaining': String(Math.max(0, limit - count)),
    'ratelimit-reset': String(windowMs / 1000),
  };
}

/** `ranges`: IP addresses, each with or without the length of a prefix. */
export function createAddressList(ranges: readonly string[]): BlockList {
  const list = new BlockList();
  for (const [address = '', prefix] of ranges.map((range) => range.split('/'))) {
    if (prefix === undefined) list.addAddress(address, familyOf(address));
    else list.addSubnet(address, Number(prefix), familyOf(address));
  }
  return list;
}

/**
 * The address that a limit applies to: that of the connection, or the one that a trusted proxy has
 * appended to `X-Forwarded-For`. Earlier entries come from the client.
 */
export function findClientAddress(
  remoteAddress: string,
  headers: IncomingHttpHeaders,
  trustedProxies: BlockList,
): string {
  let address = withoutMapping(remoteAddress);
  const forwarded = headers['x-forwarded-for'];
  for (const entry of typeof forwarded === 'string' ? forwarded.split(',').reverse() : []) {
    const previous = withoutMapping(entry.trim());
    if (isIP(previous) === 0 || !trustedProxies.check(address, familyOf(address))) break;
    address = previous;
  }
  return networkOf(address);
}
