/** Shows data of others on a terminal, which would execute its control sequences. */
import { isUtf8 } from 'node:buffer';
import { markHiddenCharacters } from './hidden-characters.ts';

const unsafeInBytes = /[^\t\n -~]/g;

const escapeBytes = (bytes: Buffer): string => bytes.toString('hex').replace(/../g, '\\x$&');

/**
 * Replaces control characters, and characters that hide or reorder text, by `\xNN`; of data that is not
 * UTF-8, all bytes that are not ASCII, too.
 */
export function escapeForTerminal(data: Uint8Array): string {
  const bytes = Buffer.from(data);
  return isUtf8(bytes)
    ? markHiddenCharacters(bytes.toString(), (character) => escapeBytes(Buffer.from(character)))
    : bytes
        .toString('latin1')
        .replace(unsafeInBytes, (byte) => escapeBytes(Buffer.from(byte, 'latin1')));
}

export const escapeText = (text: string): string => escapeForTerminal(Buffer.from(text));
