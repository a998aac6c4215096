/** Prints a policy as Go prints a common.Policy, for errors that clients compare or parse. */

import type { Policy } from './config-tree.ts';
import { decodeUtf8 } from './x509/text.ts';

export function formatPolicy({ type, value }: Policy): string {
  const fields = [
    type === 0 ? [] : `type:${type}`,
    value.length === 0 ? [] : `value:"${escapeBytes(value)}"`,
  ];
  return fields.flat().join(' ');
}

const escapes = new Map([
  ['"', '\\"'],
  ['\\', '\\\\'],
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
]);

/** Valid UTF-8 stays readable; control characters and other bytes are escaped. */
function escapeBytes(bytes: Uint8Array): string {
  const parts: string[] = [];
  for (let at = 0; at < bytes.length; ) {
    const [text, length] = decodeCharacter(bytes, at);
    const code = text?.codePointAt(0) ?? (bytes[at] as number);
    const hex = code.toString(16);
    if (text === undefined || code < 0x20 || code === 0x7f) {
      parts.push(escapes.get(text ?? '') ?? `\\x${hex.padStart(2, '0')}`);
    } else if (code >= 0x80 && code <= 0x9f) parts.push(`\\u${hex.padStart(4, '0')}`);
    else parts.push(escapes.get(text) ?? text);
    at += length;
  }
  return parts.join('');
}

/** The character at `at` and its length in bytes; undefined if the byte there begins none. */
function decodeCharacter(bytes: Uint8Array, at: number): [string | undefined, number] {
  const first = bytes[at] as number;
  if (first < 0x80) return [String.fromCharCode(first), 1];
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  const text = decodeUtf8(bytes.subarray(at, at + length));
  return [text, text === undefined ? 1 : length];
}
