/** What the parsers of proofs, checkpoints and policies share. Each value has one accepted spelling. */
import { fromBase64, toBase64 } from '../base/text.ts';
import { type Rejected, Rejection, toRejected } from '../ledger/verify/rejection.ts';

export type { Rejected };

/** The text is malformed. The message is a phrase that names the cause. */
export class InvalidText extends Rejection {
  constructor(why: string) {
    super('damaged', why);
  }
}

/** Runs a verifier, and turns its `Rejection` into a verdict. */
export function toVerdict<Result>(
  verify: () => Result,
): (Result & { readonly ok: true }) | Rejected {
  try {
    return { ok: true, ...verify() };
  } catch (error) {
    if (error instanceof Rejection) return toRejected(error);
    throw error;
  }
}

/** Throws unless the value is a text. `what`: such as "the proof". */
export function requireText(what: string, text: unknown, lengthMax: number): void {
  if (typeof text !== 'string') throw new InvalidText(`${what} is not a string`);
  if (text.length > lengthMax) throw new InvalidText(`${what} is longer than ${lengthMax} bytes`);
  if (text.trim() === '') throw new InvalidText(`${what} is empty`);
}

/** As `requireText`, for a text of whole lines. */
export function requireLines(what: string, text: string, lengthMax: number): void {
  requireText(what, text, lengthMax);
  if (!text.endsWith('\n')) throw new InvalidText(`${what} ends in the middle of a line`);
}

export function parseBase64(what: string, text: string, length?: number): Uint8Array {
  const bytes = fromBase64(text);
  if (bytes === undefined || toBase64(bytes) !== text)
    throw new InvalidText(`${what} is not valid base64`);
  if (length !== undefined && bytes.length !== length)
    throw new InvalidText(`${what} has ${bytes.length} bytes instead of ${length}`);
  return bytes;
}

export function parseDecimal(what: string, text: string): number {
  if (/^(0|[1-9]\d{0,14})$/.test(text)) return Number(text);
  throw new InvalidText(`${what} is not a decimal number of at most 15 digits`);
}
