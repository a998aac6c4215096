/** Decodes the character sets of certificates. */
import { attempt } from '../../../base/attempt.ts';

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Undefined if the bytes are not valid UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  return attempt(() => utf8.decode(bytes));
}

/** One character for each byte. `TextDecoder` would decode 0x80 to 0x9f as Windows-1252. */
export function decodeLatin1(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}

export function isAscii(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte < 0x80);
}
