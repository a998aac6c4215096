/** Writes the elements of certificates in DER (ITU-T X.690). */

import { encodeElement, tags } from '../../ledger/der.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';

export const sequence = (...elements: readonly Uint8Array[]): Uint8Array =>
  encodeElement(tags.sequence, ...elements);
export const set = (...elements: readonly Uint8Array[]): Uint8Array =>
  encodeElement(tags.set, ...elements);
export const octetString = (contents: Uint8Array): Uint8Array =>
  encodeElement(tags.octetString, contents);
export const derTrue = encodeElement(tags.boolean, Uint8Array.of(0xff));

/** `unusedBits`: how many of the last bits do not count. */
export function bitString(bytes: Uint8Array, unusedBits = 0): Uint8Array {
  return encodeElement(tags.bitString, Uint8Array.of(unusedBits), bytes);
}

/** An INTEGER from its big-endian digits, which are unsigned. */
export function unsignedInteger(digits: Uint8Array): Uint8Array {
  const first = digits.findIndex((digit) => digit !== 0);
  const minimal = first < 0 ? Uint8Array.of(0) : digits.subarray(first);
  return encodeElement(
    tags.integer,
    ...((minimal[0] ?? 0) >= 0x80 ? [Uint8Array.of(0)] : []),
    minimal,
  );
}

/** An OBJECT IDENTIFIER, such as `2.5.4.3`. */
export function objectId(text: string): Uint8Array {
  const [first = 0, second = 0, ...others] = text.split('.').map(Number);
  const bytes = [first * 40 + second, ...others].flatMap((part) => {
    const groups = [part % 128];
    for (let rest = Math.floor(part / 128); rest > 0; rest = Math.floor(rest / 128))
      groups.unshift((rest % 128) + 128);
    return groups;
  });
  return encodeElement(tags.objectIdentifier, Uint8Array.from(bytes));
}

/** A PrintableString if its characters allow it, else a UTF8String. */
export function text(value: string): Uint8Array {
  const isPrintable = /^[A-Za-z0-9 '()+,\-./:=?]*$/.test(value);
  return encodeElement(isPrintable ? tags.printableString : tags.utf8String, toUtf8(value));
}

/** A UTCTime, or from the year 2050 on a GeneralizedTime (RFC 5280, 4.1.2.5). */
export function time(ms: number): Uint8Array {
  const digits = new Date(ms).toISOString().replace(/\.\d+|[-:T]/g, '');
  const isShort = digits < '2050';
  const tag = isShort ? tags.utcTime : tags.generalizedTime;
  return encodeElement(tag, toUtf8(isShort ? digits.slice(2) : digits));
}
