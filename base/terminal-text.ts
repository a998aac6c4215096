/** Makes data of others safe for a terminal, which would execute its control sequences. Logs and errors end there, too. */
import { isUtf8 } from 'node:buffer';
import { markHiddenCharacters } from './hidden-characters.ts';

const unsafeInBytes = /[^\t\n -~]/g;

/** Escaping takes about half a microsecond for each character, and a client can send millions. */
const examinedLengthMax = 1_000;

const escapeCharacter = (character: string): string =>
  encodeURIComponent(character).toLowerCase().replaceAll('%', '\\x');
const escapeByte = (byte: string): string => `\\x${Buffer.from(byte, 'latin1').toString('hex')}`;

/**
 * Replaces control characters, and characters that hide or reorder text, by `\xNN`; of data that is not
 * UTF-8, all bytes that are not ASCII, too.
 */
export function escapeForTerminal(data: Uint8Array): string {
  const bytes = Buffer.from(data);
  return isUtf8(bytes)
    ? markHiddenCharacters(bytes.toString(), escapeCharacter)
    : bytes.toString('latin1').replace(unsafeInBytes, escapeByte);
}

export const escapeText = (text: string): string => escapeForTerminal(Buffer.from(text));

/**
 * Escapes each text in a value, also within arrays and plain objects. JSON itself escapes only the controls of ASCII.
 * A text is cut off `examinedLengthMax` characters after its first one that is not printable ASCII.
 */
export function escapeTexts<Value>(value: Value): Value {
  if (typeof value === 'string') {
    const start = value.search(unsafeInBytes);
    if (start < 0) return value;
    const kept = value.slice(0, start + examinedLengthMax);
    return escapeText(kept === value ? value : `${kept}…`) as Value;
  }
  if (Array.isArray(value)) return value.map(escapeTexts) as Value;
  if (!value || Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(escapeTexts(Object.entries(value))) as Value;
}
