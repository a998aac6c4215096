/**
 * Checks data that is said to be JSON, and splits lines of JSON. The bytes are never encoded again:
 * that would round numbers, and change the hash that a client may have of them.
 */
import { isUtf8 } from 'node:buffer';
import { toBuffer } from './text.ts';

/** Many parsers reject deeper values, and would lose a whole list because of one transaction. */
const jsonDepthMax = 64;

export type JsonData =
  /** `text`: without a byte order mark. */
  | { readonly kind: 'json'; readonly text: string }
  /** `defect` completes a sentence about the data. `cause` is the message of the parser. */
  | { readonly kind: 'invalid'; readonly defect: string; readonly cause?: string };

/** Submissions and `decode=json` share this check, so all data that was accepted as JSON can be read as JSON. */
export function checkJsonData(data: Uint8Array): JsonData {
  if (!isUtf8(data)) return { kind: 'invalid', defect: 'is not UTF-8' };
  const text = toBuffer(data)
    .toString()
    .replace(/^\ufeff/, '');
  if (isDeeperThan(text, jsonDepthMax))
    return { kind: 'invalid', defect: `is nested more than ${jsonDepthMax} levels deep` };
  try {
    JSON.parse(text);
    return { kind: 'json', text };
  } catch (error) {
    return { kind: 'invalid', defect: 'is not JSON', cause: (error as Error).message };
  }
}

function isDeeperThan(json: string, depthMax: number): boolean {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length && depth <= depthMax; at++) {
    const character = json[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '[' || character === '{') depth++;
    else if (character === ']' || character === '}') depth--;
  }
  return depth > depthMax;
}

/** `number`: from 1, as an editor counts. */
export type Line = { readonly number: number; readonly data: Uint8Array };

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
