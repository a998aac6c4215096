/**
 * Checks data that is said to be JSON, and splits lines of JSON. The bytes are never encoded again:
 * that would round numbers, and change the hash that a client may have of them.
 */
import { isUtf8 } from 'node:buffer';
import { checkJsonText, type JsonData } from '../formats/json-text.ts';
import { toBuffer } from './text.ts';

/** Submissions and `decode=json` share this check, so all data that was accepted as JSON can be read as JSON. */
export function checkJsonData(data: Uint8Array): JsonData {
  if (!isUtf8(data)) return { kind: 'invalid', defect: 'is not UTF-8' };
  return checkJsonText(toBuffer(data).toString());
}

/** `number`: from 1, as an editor counts. */
type Line = { readonly number: number; readonly data: Uint8Array };

const [tab, lineFeed, carriageReturn, space] = [0x09, 0x0a, 0x0d, 0x20];

/**
 * The lines that are not blank, without LF or CRLF, and without the byte order mark of the body.
 * Undefined if there are more than `countMax`.
 */
export function splitLines(body: Uint8Array, countMax: number): Line[] | undefined {
  const bytes = toBuffer(body);
  const lines: Line[] = [];
  let number = 1;
  let start = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0;
  for (let at = start; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === space || byte === tab || byte === carriageReturn) continue;
    if (byte !== lineFeed) {
      if (lines.length === countMax) return undefined;
      const found = bytes.indexOf(lineFeed, at);
      at = found < 0 ? bytes.length : found;
      const end = bytes[at - 1] === carriageReturn ? at - 1 : at;
      lines.push({ number, data: bytes.subarray(start, end) });
    }
    number++;
    start = at + 1;
  }
  return lines;
}
