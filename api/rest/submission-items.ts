/**
 * Reads the items of a JSON body: objects with `envelope` or `data` in base64, and perhaps an `idempotencyKey`. Any
 * other JSON value is data itself. What resembles an item counts as one, so that a mistake is rejected and not ordered.
 */
import { headerKeyPattern, headerKeyRule } from '../formats/idempotency-keys.ts';
import { type Problem, problem, schemaProblem } from '../http/errors.ts';
import { ndjsonType } from '../http/media-types.ts';
import { type Key, type Origin, subjectOf } from './submission-entries.ts';
import { fromBase64 } from './text.ts';

export type ParsedJson = { readonly text: string; readonly value: unknown };
type Item = {
  readonly bytes: Uint8Array;
  readonly isSigned: boolean;
  readonly key: Key | undefined;
};

const keyMember = 'idempotencyKey';
const itemMembers = ['envelope', 'data', keyMember];
/** See `JsonValue`. */
export const itemMarksMax = 2 * itemMembers.length;
/** Characters of a name from the request that a problem repeats. */
const nameLengthMax = 100;

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export function isItem(value: unknown): boolean {
  if (!isObject(value)) return false;
  if (keyMember in value) return true;
  if (typeof value['envelope'] === 'string' || typeof value['data'] === 'string') return true;
  const names = Object.keys(value);
  // Go and C# write the members of a type with capitals.
  return names.length > 0 && names.every((name) => /^(envelope|data|idempotencyKey)$/i.test(name));
}

/** For a body that may be meant in another way, which is never guessed. */
export function withAdvice(rejection: Problem): Problem {
  const advice = `To submit each line as it is, send \`Content-Type: ${ndjsonType}\`. For JSON that only resembles an item, add \`?keyField=\` or \`?sign=orderer\`.`;
  return { ...rejection, detail: `${rejection.detail.replace(/\.$/, '')}. ${advice}` };
}

/** `path`: the member of the item, with a slash before it. */
export function itemProblem(origin: Origin | undefined, path: string, detail: string): Problem {
  const pointer = `${origin === undefined ? '' : `/${origin.index}`}${path}` || '/';
  const reason = withAdvice(schemaProblem(pointer, detail));
  return { ...reason, extensions: { ...reason.extensions, ...origin } };
}

/** The value must pass `isItem`. */
export function parseItem(
  json: ParsedJson,
  markCount: number,
  origin: Origin | undefined,
): Item | Problem {
  const item = json.value as Readonly<Record<string, unknown>>;
  const names = Object.keys(item);
  const unknown = names.find((name) => !itemMembers.includes(name));
  if (unknown !== undefined)
    return itemProblem(origin, `/${unknown.slice(0, nameLengthMax)}`, 'unknown field of an item');
  const isSigned = 'envelope' in item;
  if (isSigned ? names.length > 1 : !('data' in item))
    return itemProblem(origin, '', `must have only envelope, or data and perhaps ${keyMember}`);
  const name = isSigned ? 'envelope' : 'data';
  const text = item[name];
  const bytes = typeof text === 'string' ? fromBase64(text) : undefined;
  if (bytes === undefined) {
    const detail = 'must be base64 in the standard alphabet, with padding and without line breaks';
    return itemProblem(origin, `/${name}`, detail);
  }
  const key = keyMember in item ? readOwnKey(json, keyMember, origin) : undefined;
  if (key !== undefined && 'kind' in key) return key;
  // Of two members with one name, the parser silently drops the first, and with it a transaction.
  if (markCount > 2 * names.length) return itemProblem(origin, '', 'a field is repeated');
  return { bytes, isSigned, key };
}

/** The idempotency key in a field of an object. A number counts as it is written, because parsing may round it. */
export function readOwnKey(
  { text, value }: ParsedJson,
  field: string,
  origin: Origin | undefined,
): Key | Problem {
  let key = isObject(value) && Object.hasOwn(value, field) ? value[field] : undefined;
  if (typeof key === 'number')
    key = JSON.parse(text, (_name, each, context?: { readonly source?: string }) =>
      typeof each === 'number' ? context?.source : each,
    )[field];
  if (typeof key === 'string' && headerKeyPattern.test(key)) return { text: key, index: 0 };
  const name = JSON.stringify(field.slice(0, nameLengthMax));
  const defect =
    key === undefined
      ? `lacks the field ${name} with its idempotency key`
      : `has no idempotency key in the field ${name}, which must be a number or ${headerKeyRule}`;
  return problem('schema', `${subjectOf(origin)} ${defect}.`, origin);
}
