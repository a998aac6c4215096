/** Converts bytes to hex and base64 and back, and checks texts, without any Node API. */
import { attempt } from './attempt.ts';

export const toHex = (bytes: Uint8Array): string => bytes.toHex();

/** Undefined unless the text consists of whole pairs of lowercase hex digits. */
export const fromHex = (text: string): Uint8Array | undefined =>
  text.length % 2 === 0 && !/[^0-9a-f]/.test(text) ? Uint8Array.fromHex(text) : undefined;

/** Base64 with padding (RFC 4648). */
export const toBase64 = (bytes: Uint8Array): string => bytes.toBase64();

/** Undefined unless the text is padded base64 without white space. */
export function fromBase64(text: string): Uint8Array | undefined {
  const bytes = attempt(() => Uint8Array.fromBase64(text));
  // The decoder skips white space, and does without padding. Either gives another length.
  const paddingLength = text.endsWith('==') ? 2 : Number(text.endsWith('='));
  const isPlain = text.length % 4 === 0 && bytes?.length === (3 * text.length) / 4 - paddingLength;
  return isPlain ? bytes : undefined;
}

/** Throws a TypeError for half of a surrogate pair. UTF-8 has no form for it, and encoders would silently replace it. */
export function requireEncodable(name: string, text: string): string {
  if (!/\p{Surrogate}/u.test(text)) return text;
  throw new TypeError(
    `${name} has half of a surrogate pair, as a text that was cut within an emoji`,
  );
}

/** `host:port`, with an IPv6 address in brackets. */
export function formatAddress({
  host,
  port,
}: {
  readonly host: string;
  readonly port: number;
}): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
