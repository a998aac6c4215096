/**
 * Checks data that is said to be JSON, and splits lines and arrays of JSON. The bytes are never encoded again:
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
const [quote, comma, colon, backslash] = [0x22, 0x2c, 0x3a, 0x5c];
const [openingBracket, closingBracket, openingBrace, closingBrace] = [0x5b, 0x5d, 0x7b, 0x7d];

const isBlank = (byte: number | undefined): boolean =>
  byte === space || byte === lineFeed || byte === tab || byte === carriageReturn;

const skipByteOrderMark = (bytes: Uint8Array): number =>
  bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0;

/**
 * The lines that are not blank, without LF or CRLF, and without the byte order mark of the body.
 * Undefined if there are more than `countMax`.
 */
export function splitLines(body: Uint8Array, countMax: number): Line[] | undefined {
  const bytes = toBuffer(body);
  const lines: Line[] = [];
  let number = 1;
  let start = skipByteOrderMark(bytes);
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

/**
 * Bytes that should be one JSON value. `markCount` counts its commas, colons, and opening brackets and braces outside
 * of strings. It tells what parsing would cost, and is two for each member of an object of strings and numbers.
 */
export type JsonValue = { readonly data: Uint8Array; readonly markCount: number };

type SplitJson =
  | { readonly kind: 'value'; readonly value: JsonValue }
  | { readonly kind: 'array'; readonly values: readonly JsonValue[] }
  | { readonly kind: 'too-many' }
  | { readonly kind: 'malformed' };

/** Finds the elements of an array, without the blanks around them. It parses none, so each of them may be malformed. */
export function splitJson(body: Uint8Array, countMax: number): SplitJson {
  const bytes = toBuffer(body);
  let at = skipBlanks(bytes, skipByteOrderMark(bytes));
  if (bytes[at] !== openingBracket)
    return { kind: 'value', value: { data: body, markCount: scanValue(bytes, at).markCount } };
  const values: JsonValue[] = [];
  do {
    if (values.length === countMax) return { kind: 'too-many' };
    const start = skipBlanks(bytes, at + 1);
    const { end, markCount } = scanValue(bytes, start);
    let last = end;
    while (last > start && isBlank(bytes[last - 1])) last--;
    const isEmptyArray = values.length === 0 && last === start && bytes[end] === closingBracket;
    if (!isEmptyArray) values.push({ data: bytes.subarray(start, last), markCount });
    at = end;
  } while (bytes[at] === comma);
  const isClosed = bytes[at] === closingBracket && skipBlanks(bytes, at + 1) === bytes.length;
  return isClosed ? { kind: 'array', values } : { kind: 'malformed' };
}

function skipBlanks(bytes: Buffer, start: number): number {
  let at = start;
  while (isBlank(bytes[at])) at++;
  return at;
}

/** `end`: the first comma or closing mark that is not part of the value, or the end of the bytes. */
function scanValue(bytes: Buffer, start: number): { end: number; markCount: number } {
  let [depth, markCount] = [0, 0];
  for (let at = start; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === quote) at = findEndOfString(bytes, at);
    else if (byte === openingBracket || byte === openingBrace) {
      depth++;
      markCount++;
    } else if (byte === closingBracket || byte === closingBrace) {
      if (depth-- === 0) return { end: at, markCount };
    } else if (byte === comma && depth === 0) return { end: at, markCount };
    else if (byte === comma || byte === colon) markCount++;
  }
  return { end: bytes.length, markCount };
}

/** The closing quote, or the end of the bytes. With the search, items in base64 are read twice as fast. */
function findEndOfString(bytes: Buffer, opening: number): number {
  let at = bytes.indexOf(quote, opening + 1);
  if (at < 0) return bytes.length;
  if (bytes[at - 1] !== backslash) return at;
  for (at = opening + 1; at < bytes.length && bytes[at] !== quote; at++)
    if (bytes[at] === backslash) at++;
  return at;
}
