/**
 * Text formats of the JSON interface: hex, base64 and times. Like `base/text.ts`, but with Node's
 * Buffer, which is faster.
 */

export const toBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

export const hex = (bytes: Uint8Array): string => toBuffer(bytes).toString('hex');
export const base64 = (bytes: Uint8Array): string => toBuffer(bytes).toString('base64');

/** Decodes canonical base64 with padding; undefined for anything else. */
export function fromBase64(text: string): Buffer | undefined {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? bytes : undefined;
}

/** RFC 3339 in UTC; null if the time is outside the range of Date. */
export const formatTime = (ms: number): string | null => new Date(ms).toJSON();

/** A block number or height for a message. Above 2^53 only its order of magnitude is known. */
export const formatNumber = (value: number): string =>
  Number.isSafeInteger(value) ? String(value) : `above ${Number.MAX_SAFE_INTEGER}`;
