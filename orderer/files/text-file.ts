/**
 * Reads text files that people edit: settings, keys, receipts. Some editors put a byte order mark in
 * front, or save as UTF-16.
 */
import { readBoundedFile } from './stored-file.ts';

/** A list of 100,000 clients has about 25 MB. */
const textFileBytesMax = 64 << 20;
/** Keys and certificates. The bundle of all public CAs has about 250 kB. */
const pemFileBytesMax = 4 << 20;

/** Throws as `readBoundedFile`. */
export const readTextFile = (file: string, remedy?: string, bytesMax = textFileBytesMax): string =>
  decodeText(readBoundedFile(file, bytesMax, remedy));

/** For a file with keys or certificates. */
export const readPemFile = (file: string, remedy?: string): string =>
  readTextFile(file, remedy, pemFileBytesMax);

/** Decodes UTF-8, or UTF-16 with a byte order mark. The mark is not part of the text. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(utf16Encoding(bytes) ?? 'utf-8').decode(bytes);
}

/** The encoding that a byte order mark of UTF-16 names. Undefined without one. */
export function utf16Encoding([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : undefined;
}
