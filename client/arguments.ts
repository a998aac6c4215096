/**
 * Checks arguments of applications in plain JavaScript, where the compiler does not: an object in place
 * of bytes would be ordered as zeros, and a missing `http://` would only show as a failed request.
 */

import { type Cursor, parsePosition } from '../api/formats/positions.ts';
import { requireEncodable } from '../base/text.ts';

export function requireBytes(name: string, value: unknown): Uint8Array {
  const { BYTES_PER_ELEMENT: size } = (value ?? {}) as { readonly BYTES_PER_ELEMENT?: number };
  if (ArrayBuffer.isView(value) && size === 1) return value as Uint8Array;
  throw new TypeError(`${name} must be a Uint8Array`);
}

/** The bytes that are ordered. */
export function toDataBytes(data: Uint8Array | string): Uint8Array {
  if ((data as unknown) instanceof ArrayBuffer) return new Uint8Array(data as never);
  if (typeof data !== 'string') return requireBytes('data that is not a string', data);
  return new TextEncoder().encode(requireEncodable('data', data));
}

/** The number 17 would give another nonce than the text '17'. An empty key mostly comes from a missing value. */
export function requireKey(key: unknown): string {
  if (typeof key === 'string' && key !== '') return key;
  throw new TypeError('`idempotencyKey` must be a string that is not empty; write a hash in hex');
}

export function requireCount(name: string, value: number): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw new TypeError(`\`${name}\` must be a whole number`);
}

/** Web pages may also use a path on their own site. */
export function requireUrls(orderers: unknown): void {
  if (!Array.isArray(orderers)) throw new TypeError('orderers must be a list of URLs');
  const invalid = orderers.find((url) => !/^(https?:\/\/|\/|$)/i.test(String(url)));
  if (invalid === undefined) return;
  throw new TypeError(`"${invalid}" is not a URL of an orderer, such as http://localhost:8001`);
}

/** A number, a hash, `latest`, `oldest`, or a time: the first block of that time or a later one. */
export type BlockName = number | string | Date;

export const encodeBlockName = (name: BlockName): string =>
  encodeURIComponent(name instanceof Date ? name.toISOString() : name);

/** The URLs below which the orderers serve a channel, each once. */
export function channelBases(orderers: readonly string[], channel: string | undefined): string[] {
  const base = channel === undefined ? 'v1' : `v1/channels/${encodeURIComponent(channel)}`;
  return [...new Set(orderers.map((orderer) => `${orderer.replace(/\/$/, '')}/${base}`))];
}

/** A decimal string that is exact as a number. */
export const isBlockNumber = (number: unknown): number is string =>
  typeof number === 'string' && /^\d{1,15}$/.test(number);

export const isDigest = (value: unknown): value is string =>
  typeof value === 'string' && /^[\da-f]{64}$/.test(value);

export function requirePosition(position: unknown): Required<Cursor> {
  const cursor = typeof position === 'string' ? parsePosition(position) : undefined;
  if (cursor?.known !== undefined) return { ...cursor, known: cursor.known };
  throw new TypeError('`position` must be that of a transaction, such as 7:2@<hash of block 7>');
}
