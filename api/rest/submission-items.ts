/** Parses the JSON form of a submission: an item with `envelope` or `data` in base64, or an array of items. */
import { isUtf8 } from 'node:buffer';
import { type Problem, problem, schemaProblem } from '../http/errors.ts';
import { ndjsonType } from '../http/media-types.ts';
import { fromBase64 } from './text.ts';

export const tooManyItems = (limit: number): Problem =>
  problem('too-large', `A list has at most ${limit} transactions.`, { limit });

/** For a body that is not in the form of a submission. It may be meant as data, which is never guessed. */
export function withAdvice(rejection: Problem): Problem {
  const advice = `To submit a JSON document as data, add \`?sign=orderer\`. For lines of JSON, send \`Content-Type: ${ndjsonType}\`.`;
  return { ...rejection, detail: `${rejection.detail.replace(/\.$/, '')}. ${advice}` };
}

const byteOrderMark = '\ufeff';

/**
 * Parses the JSON of a submission. First it counts brackets, braces and commas: a valid body has
 * few of them, and base64 has none. This rejects a body that would expand into millions of small or
 * nested values before it is parsed.
 */
export function parseJson(bytes: Buffer, itemsMax: number): { readonly value: unknown } | Problem {
  if (countByte(bytes, '[', 2) > 1) return schemaProblem('/', 'nested arrays are not allowed');
  if (countByte(bytes, '{', itemsMax + 1) > itemsMax) return tooManyItems(itemsMax);
  if (countByte(bytes, ',', itemsMax + 1) > itemsMax) {
    return schemaProblem('/', 'too many fields');
  }
  if (!isUtf8(bytes)) return problem('malformed-body', 'The body is not UTF-8.');
  const text = bytes.toString();
  let value: unknown;
  try {
    value = JSON.parse(text.startsWith(byteOrderMark) ? text.slice(1) : text);
  } catch (error) {
    return problem('malformed-body', `The body is not JSON: ${(error as Error).message}.`);
  }
  return hasRepeatedMember(bytes, value) ? schemaProblem('/', 'a field is repeated') : { value };
}

/**
 * Of two members with one name, the parser silently drops the first, and with it a transaction. Each member has a
 * colon, which base64 does not have, so the colons show that. Other colons belong to items that are rejected anyway.
 */
function hasRepeatedMember(bytes: Buffer, value: unknown): boolean {
  const items = [value].flat();
  if (countByte(bytes, ':', items.length + 1) <= items.length) return false;
  const members = items.flatMap((item) => (isObject(item) ? Object.entries(item) : [[item]]));
  const isPlain = (text: unknown): boolean => typeof text === 'string' && !text.includes(':');
  return (
    members.flat().every(isPlain) && countByte(bytes, ':', members.length + 1) > members.length
  );
}

function countByte(bytes: Buffer, character: string, countMax: number): number {
  const byte = character.charCodeAt(0);
  let count = 0;
  for (
    let position = bytes.indexOf(byte);
    position >= 0 && count < countMax;
    position = bytes.indexOf(byte, position + 1)
  ) {
    count++;
  }
  return count;
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
export const hasData = (item: unknown): boolean => isObject(item) && 'data' in item;
export const hasEnvelope = (item: unknown): boolean => isObject(item) && 'envelope' in item;

/** Characters of an unknown member that a problem repeats. */
const nameLengthMax = 100;

/** Returns the bytes of the item's envelope or data. `pointer`: the place of the item in the body, for problems. */
export function parseItem(item: unknown, pointer: string): Uint8Array | Problem {
  const members = isObject(item) ? Object.entries(item) : [];
  const [member] = members;
  if (member === undefined || members.length > 1) {
    const detail = 'must be an object with one field, envelope or data';
    return withAdvice(schemaProblem(pointer || '/', detail));
  }
  const [name, value] = member;
  const memberPointer = `${pointer}/${name.slice(0, nameLengthMax)}`;
  if (name !== 'envelope' && name !== 'data')
    return withAdvice(schemaProblem(memberPointer, 'unknown field'));
  const bytes = typeof value === 'string' ? fromBase64(value) : undefined;
  if (bytes === undefined) {
    const detail = 'must be base64 in the standard alphabet, with padding and without line breaks';
    return withAdvice(schemaProblem(memberPointer, detail));
  }
  return bytes;
}
