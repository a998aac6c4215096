/**
 * Checks arguments of applications in plain JavaScript, where the compiler does not: a text in place
 * of bytes would be ordered as zeros, and a missing `http://` would only show as a failed request.
 */

export function requireBytes(data: unknown): void {
  const { BYTES_PER_ELEMENT: size } = (data ?? {}) as { readonly BYTES_PER_ELEMENT?: number };
  if (ArrayBuffer.isView(data) && size === 1) return;
  throw new TypeError('data must be a Uint8Array, such as new TextEncoder().encode(text)');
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
export const isBlockNumber = (number: string | undefined): boolean =>
  typeof number === 'string' && /^\d{1,15}$/.test(number);
