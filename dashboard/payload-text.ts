/** Turns the bytes of a payload into text, indented JSON or a hex dump. */
import { attempt, succeeds } from '../base/attempt.ts';

export type PayloadForm = 'JSON' | 'Text' | 'Hex';

/** A page shows no more than this. The user can download the rest. */
const textLengthMax = 65_536;
const hexBytesMax = 4096;
const indentsMax = 20;

/** Undefined unless the bytes are UTF-8. A byte order mark is kept, so that the page shows it. */
function decodeText(bytes: Uint8Array): string | undefined {
  return attempt(() => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes));
}

/** The forms that suit the bytes, the best one first. */
export function findForms(bytes: Uint8Array): readonly PayloadForm[] {
  const text = decodeText(bytes);
  if (text === undefined) return ['Hex'];
  if (/^\s*[[{]/.test(text) && succeeds(() => JSON.parse(text))) return ['JSON', 'Text', 'Hex'];
  const controls = text.match(/(?![\t\n\r])\p{Cc}/gu)?.length ?? 0;
  return 10 * controls > text.length ? ['Hex', 'Text'] : ['Text', 'Hex'];
}

export function formatPayload(
  bytes: Uint8Array,
  form: PayloadForm,
): { readonly text: string; readonly isCut: boolean } {
  if (form === 'Hex')
    return { text: hexDump(bytes.subarray(0, hexBytesMax)), isCut: bytes.length > hexBytesMax };
  const whole = decodeText(bytes) ?? '';
  const text = form === 'JSON' ? indentJson(whole) : whole;
  return { text: text.slice(0, textLengthMax), isCut: text.length > textLengthMax };
}

/** Changes only white space. Parsing would round large numbers, and hide repeated members. */
function indentJson(json: string): string {
  let depth = 0;
  let text = '';
  const newLine = () => `\n${'  '.repeat(Math.min(depth, indentsMax))}`;
  for (const [token] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|\S/g)) {
    if (text.length > textLengthMax) break;
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') {
      depth--;
      text += newLine();
    }
    text += token === ':' ? ': ' : token;
    if (token === '{' || token === '[' || token === ',') text += newLine();
  }
  return text;
}

const toHexDigits = (bytes: Uint8Array, separator = ''): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(separator);

function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const ascii = String.fromCharCode(...row.map((byte) => (byte >= 32 && byte < 127 ? byte : 46)));
    lines.push(
      `${at.toString(16).padStart(4, '0')}  ${toHexDigits(row, ' ').padEnd(47)}  ${ascii}`,
    );
  }
  return lines.join('\n');
}

/** One line for a table: the beginning of the text, or of the hex digits. */
export function formatBriefly(bytes: Uint8Array): string {
  const isText = findForms(bytes)[0] !== 'Hex';
  const text = isText ? (decodeText(bytes) ?? '') : `0x${toHexDigits(bytes.subarray(0, 200))}`;
  const lengthMax = isText ? 300 : 66;
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}… (${bytes.length} bytes)` : text;
}
