/**
 * Reads text files that people edit: settings, keys, receipts. Some editors put a byte order mark in
 * front, or save as UTF-16.
 */
import { readStoredFile } from './stored-file.ts';

/** Throws as `readStoredFile`. */
export const readTextFile = (file: string, remedy?: string): string =>
  decodeText(readStoredFile(file, remedy));

/** Decodes UTF-8, or UTF-16 with a byte order mark. The mark is not part of the text. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(utf16Encoding(bytes) ?? 'utf-8').decode(bytes);
}

/** The encoding that a byte order mark of UTF-16 names. Undefined without one. */
export function utf16Encoding([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : undefined;
}
