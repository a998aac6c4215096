/** Shows data of others on a terminal, which would execute its control sequences. */
import { isUtf8 } from 'node:buffer';

/** Control characters, and those that reverse the direction of text; not tabs and line ends. */
const unsafeInText = /(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}]/gu;
const unsafeInBytes = /[^\t\n -~]/g;

const escapeBytes = (bytes: Buffer): string => bytes.toString('hex').replace(/../g, '\\x$&');

/** Replaces unsafe bytes by `\xNN`; of data that is not UTF-8, all that are not ASCII, too. */
export function escapeForTerminal(data: Uint8Array): string {
  const encoding = isUtf8(data) ? 'utf8' : 'latin1';
  return Buffer.from(data)
    .toString(encoding)
    .replace(encoding === 'utf8' ? unsafeInText : unsafeInBytes, (character) =>
      escapeBytes(Buffer.from(character, encoding)),
    );
}
