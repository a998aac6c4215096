/** Converts bytes to hex and base64 and back, and checks texts, without any Node API. */

const digits = new TextEncoder().encode('0123456789abcdef');
const decoder = new TextDecoder();

/**
 * Decodes one buffer of digits. Concatenating them one by one would take about 50 times the
 * string's length in memory.
 */
export function toHex(bytes: Uint8Array): string {
  const text = new Uint8Array(2 * bytes.length);
  for (let index = 0; index < bytes.length; index++) {
    const byte = bytes[index] as number;
    text[2 * index] = digits[byte >> 4] as number;
    text[2 * index + 1] = digits[byte & 15] as number;
  }
  return decoder.decode(text);
}

/** Undefined unless the text consists of whole pairs of lowercase hex digits. */
export function fromHex(text: string): Uint8Array | undefined {
  if (!/^([0-9a-f]{2})*$/.test(text)) return undefined;
  const bytes = new Uint8Array(text.length / 2);
  for (let index = 0; index < bytes.length; index++) {
    bytes[index] = Number.parseInt(text.slice(2 * index, 2 * index + 2), 16);
  }
  return bytes;
}

/** Base64 with padding (RFC 4648). */
export function toBase64(bytes: Uint8Array): string {
  const chunk = 0x6000; // a multiple of 3, and below the limit of arguments for one call
  let text = '';
  for (let at = 0; at < bytes.length; at += chunk) {
    text += btoa(String.fromCharCode(...bytes.subarray(at, at + chunk)));
  }
  return text;
}

/** Undefined unless the text is padded base64 without white space. */
export function fromBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) return undefined;
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let index = 0; index < bytes.length; index++) bytes[index] = binary.charCodeAt(index);
  return bytes;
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
