/**
 * Puts bytes into a block of ASCII that survives mail, quoting, and the encodings and line ends of Windows. A block
 * is base64 of the bytes and their CRC-32C, between two lines with a label. The checksum shows accidents, not forgery.
 */
import { crc32c } from './crc32c.ts';
import { fromBase64, toBase64 } from './text.ts';

const checksumBytes = 4;
const lineBytes = 48;

/** The largest file that is read for this much content. It has room for UTF-16, quoting, and the rest of a mail. */
export const armoredBytesMax = (bytesMax: number): number => 4 * bytesMax + (64 << 10);

/** `label`: one word in capitals. */
export function armor(label: string, bytes: Uint8Array): string {
  const summed = new Uint8Array(bytes.length + checksumBytes);
  summed.set(bytes);
  new DataView(summed.buffer).setUint32(bytes.length, crc32c(bytes));
  const lines = [`-----BEGIN VERBATIM ${label}-----`];
  // There is no padding, because mail programs escape that character.
  for (let at = 0; at < summed.length; at += lineBytes)
    lines.push(toBase64(summed.subarray(at, at + lineBytes)).replaceAll('=', ''));
  return `${lines.join('\n')}\n-----END VERBATIM ${label}-----\n`;
}

/**
 * The contents of all blocks with this label, of which there is at least one, or else the cause as a string. Other
 * text is ignored. `bytesMax` is the limit for all contents together.
 */
export function unarmor(
  input: string | Uint8Array,
  label: string,
  bytesMax: number,
): Uint8Array[] | string {
  const name = label.toLowerCase();
  const tooLarge = `the ${name} is too large: it may hold ${bytesMax} bytes`;
  if (input.length > armoredBytesMax(bytesMax)) return tooLarge;
  const characters = keepSignificant(input);
  // The longest string has 512 MiB.
  if (characters.length >= 500 << 20) return tooLarge;
  const text = new TextDecoder().decode(characters);
  // The spaces of these lines were dropped, too.
  const [begin, end] = [`-BEGINVERBATIM${label}-`, `-ENDVERBATIM${label}-`];
  const [before = '', ...blocks] = text.split(begin);
  const noBeginning = `the ${name} is cut off: its line with BEGIN is missing`;
  if (before.includes(end)) return noBeginning;
  const contents: Uint8Array[] = [];
  let total = 0;
  for (const block of blocks) {
    const [body = '', ...after] = block.split(end, 3);
    if (after.length === 0) return `the ${name} is cut off: its line with END is missing`;
    if (after.length > 1) return noBeginning;
    // The body still has the other dashes of its first and last lines.
    const content = decodeBody(body.replace(/^-{0,8}/, '').split('-', 1)[0]!);
    if (content === undefined) return `the ${name} is damaged: its checksum does not match`;
    total += content.length;
    if (total > bytesMax) return tooLarge;
    contents.push(content);
  }
  if (contents.length > 0) return contents;
  const other = /-BEGINVERBATIM([A-Z]{1,20})-/.exec(text)?.[1]?.toLowerCase();
  if (other === undefined) return `it has no line with BEGIN VERBATIM ${label}`;
  return `it is ${/^[aeiou]/.test(other) ? 'an' : 'a'} ${other}, and no ${name}`;
}

/** True if the text has the first or the last line of a block with this label, which may be damaged. */
export function hasArmor(input: Uint8Array, label: string): boolean {
  const text = new TextDecoder().decode(keepSignificant(input));
  return ['BEGIN', 'END'].some((word) => text.includes(`-${word}VERBATIM${label}-`));
}

/** The PEM of a public key in its usual form, from a text that has passed through mail. Undefined if it has none. */
export function findPublicKeyPem(input: Uint8Array): string | undefined {
  const text = new TextDecoder().decode(keepSignificant(input));
  const body = /-BEGINPUBLICKEY-+([^-]+)-+ENDPUBLICKEY-/.exec(text)?.[1];
  return body && `-----BEGIN PUBLIC KEY-----\n${pad(body)}\n-----END PUBLIC KEY-----\n`;
}

const equalsSign = 0x3d;
/** Mail programs put one of these before each quoted line. */
const [greaterThanSign, verticalBar] = [0x3e, 0x7c];

/**
 * Drops white space, the marks of quoting, and all but ASCII. That also decodes UTF-16, even in a part of a file. In a
 * mail that is quoted-printable, an equals sign ends a line that goes on, or begins the hex digits of a byte.
 */
function keepSignificant(input: string | Uint8Array): Uint8Array {
  const bytes = typeof input === 'string' ? new TextEncoder().encode(input) : input;
  const kept = new Uint8Array(bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    let byte = bytes[at]!;
    if (byte === equalsSign && isHexDigit(bytes[at + 1]) && isHexDigit(bytes[at + 2]))
      byte = Number.parseInt(String.fromCharCode(bytes[++at]!, bytes[++at]!), 16);
    const isMark = byte === greaterThanSign || byte === verticalBar || byte === equalsSign;
    if (byte > 0x20 && byte < 0x7f && !isMark) kept[length++] = byte;
  }
  return kept.subarray(0, length);
}

const isHexDigit = (byte = 0): boolean =>
  (byte >= 0x30 && byte <= 0x39) || (byte >= 0x41 && byte <= 0x46);

const pad = (base64: string): string => base64.padEnd(4 * Math.ceil(base64.length / 4), '=');

function decodeBody(body: string): Uint8Array | undefined {
  const summed = fromBase64(pad(body));
  if (summed === undefined || summed.length < checksumBytes) return undefined;
  const content = summed.subarray(0, -checksumBytes);
  const checksum = new DataView(summed.buffer).getUint32(content.length);
  return checksum === crc32c(content) ? content : undefined;
}
