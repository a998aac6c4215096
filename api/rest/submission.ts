/**
 * Reads the body of a submission, for an orderer and for the sidecar. Only its format is checked here: nothing is
 * signed, and no envelope is validated. One malformed item or line rejects the whole body. That may be a document
 * which spans lines, and those of its lines that are JSON by chance could never be taken back.
 */

import { countItems, encodeList } from '../../ledger/envelope.ts';
import { type Client, checkRole } from '../access/roles.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../http/errors.ts';
import { envelopesType, jsonlType, jsonType, ndjsonType } from '../http/media-types.ts';
import { checkJsonData, type JsonValue, splitJson, splitLines } from './json-data.ts';
import { type Entry, type Origin, subjectOf } from './submission-entries.ts';
import {
  isItem,
  itemMarksMax,
  itemProblem,
  type ParsedJson,
  parseItem,
  readOwnKey,
  withAdvice,
} from './submission-items.ts';
import { createPacer, workInTurns } from './submission-pace.ts';

/** `isSingle`: true if the response is the status of one transaction, false if it is a list of results. */
export type Submission =
  /** Only signed envelopes, each preceded by its length. */
  | { readonly kind: 'envelopes'; readonly list: Uint8Array; readonly isSingle: boolean }
  /** At least one of them is data. */
  | { readonly kind: 'entries'; readonly entries: readonly Entry[]; readonly isSingle: boolean };

/** What the head of a request says about its body. */
export type BodyForm = {
  readonly contentType: string;
  /** True if the whole body is the data of one transaction, unless it has lines of JSON. */
  readonly isData: boolean;
  /** The header `Idempotency-Key`. */
  readonly key: string | undefined;
  /** The field in which each JSON value has its own key. */
  readonly keyField: string | undefined;
};

type SubmissionOptions = BodyForm & {
  readonly client: Client;
  /** Longer data is not parsed. The caller must reject it, unless it repeats a transaction. */
  readonly dataBytesMax: number;
  readonly itemsMax: number;
  readonly decodingBytesMax: number;
};

/** Parsing a JSON value costs as much as decoding this number of bytes, however short it is. */
const parsingCost = 1 << 10;

export const unsplitProblem = problem('malformed-body', 'The list cannot be split into envelopes.');

const keyWithEnvelopeProblem = schemaProblem(
  'Idempotency-Key',
  'applies only to data that is not signed yet; to repeat a signed envelope, send the same bytes again',
);

const tooManyItems = (limit: number): Problem =>
  problem('too-large', `A list has at most ${limit} transactions.`, { limit });

/** A body of JSON may take several turns of the event loop. */
export async function readSubmission(
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const { contentType, isData, itemsMax, decodingBytesMax } = options;
  if (body.length === 0) return problem('malformed-body', 'The body is empty.');
  if (contentType === jsonType && !isData)
    return workInTurns(body.length, decodingBytesMax, () => readJson(body, options));
  const hasLines = contentType === ndjsonType || contentType === jsonlType;
  if (isData || hasLines) {
    const roleProblem = checkRole(options.client, 'writer');
    if (roleProblem !== undefined) return roleProblem;
    if (!hasLines && contentType !== jsonType) return single(dataEntry(body, undefined, options));
    return workInTurns(body.length, decodingBytesMax, async () =>
      hasLines ? readLines(body, options) : single(readJsonData(body, undefined, options)),
    );
  }
  if (options.key !== undefined) return keyWithEnvelopeProblem;
  if (contentType !== envelopesType)
    return { kind: 'envelopes', list: encodeList([body]), isSingle: true };
  return countItems(body, itemsMax + 1) > itemsMax
    ? tooManyItems(itemsMax)
    : { kind: 'envelopes', list: body, isSingle: false };
}

const single = (entry: Entry | Problem): Submission | Problem =>
  isProblem(entry) ? entry : { kind: 'entries', entries: [entry], isSingle: true };

/** With the key of the request, if that has one. */
function dataEntry(bytes: Uint8Array, origin: Origin | undefined, { key }: BodyForm): Entry {
  const index = origin?.index ?? 0;
  return { bytes, isSigned: false, key: key === undefined ? key : { text: key, index }, origin };
}

function parseJson(data: Uint8Array, origin: Origin | undefined): ParsedJson | Problem {
  const checked = checkJsonData(data);
  if (checked.kind === 'json') return checked;
  const cause = checked.cause === undefined ? '' : `: ${checked.cause}`;
  return problem('malformed-body', `${subjectOf(origin)} ${checked.defect}${cause}.`, origin);
}

/** A JSON value that is data, whatever members it has. */
function readJsonData(
  data: Uint8Array,
  origin: Origin | undefined,
  options: SubmissionOptions,
): Entry | Problem {
  const { keyField, dataBytesMax } = options;
  const entry = dataEntry(data, origin, options);
  if (data.length > dataBytesMax) return entry;
  const json = parseJson(data, origin);
  if (isProblem(json)) return json;
  if (keyField === undefined) return entry;
  const key = readOwnKey(json, keyField, origin);
  return isProblem(key) ? key : { ...entry, key };
}

/** Each line is the data of one transaction. */
async function readLines(
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const lines = splitLines(body, options.itemsMax);
  if (lines === undefined) return tooManyItems(options.itemsMax);
  if (lines.length === 0) return problem('malformed-body', 'The body has only blank lines.');
  const pace = createPacer();
  const entries: Entry[] = [];
  for (const [index, { number: line, data }] of lines.entries()) {
    const entry = readJsonData(data, { index, line }, options);
    if (isProblem(entry)) return entry;
    entries.push(entry);
    await pace(parsingCost + data.length);
  }
  return { kind: 'entries', entries, isSingle: false };
}

/** An array is a list. Its elements are all items, or all data, so that the misspelt member of an item is noticed. */
async function readJson(
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const split = splitJson(body, options.itemsMax);
  if (split.kind === 'too-many') return tooManyItems(options.itemsMax);
  if (split.kind === 'malformed')
    return withAdvice(problem('malformed-body', 'The body is not one complete JSON array.'));
  const isSingle = split.kind === 'value';
  const values = isSingle ? [split.value] : split.values;
  if (values.length === 0) return problem('malformed-body', 'The array is empty.');
  const pace = createPacer();
  const entries: Entry[] = [];
  let hasItems: boolean | undefined;
  for (const [index, value] of values.entries()) {
    const origin = isSingle ? undefined : { index };
    const entry = readJsonValue(value, origin, options);
    if (isProblem(entry)) return entry;
    // The bytes of an item are decoded from it.
    const isFromItem = entry.bytes !== value.data;
    hasItems ??= isFromItem;
    if (isFromItem !== hasItems)
      return itemProblem(origin, '', 'a list has either items with envelope or data, or none');
    entries.push(entry);
    await pace(parsingCost + value.data.length);
  }
  return entries.every(({ isSigned }) => isSigned)
    ? { kind: 'envelopes', list: encodeList(entries.map(({ bytes }) => bytes)), isSingle }
    : { kind: 'entries', entries, isSingle };
}

function readJsonValue(
  { data, markCount }: JsonValue,
  origin: Origin | undefined,
  options: SubmissionOptions,
): Entry | Problem {
  const roleProblem = checkRole(options.client, 'writer');
  // What cannot be a valid item may expand into millions of values. It is parsed only if it could be ordered as data.
  const isCostly =
    markCount > itemMarksMax && (roleProblem !== undefined || data.length > options.dataBytesMax);
  if (options.keyField !== undefined || isCostly)
    return roleProblem ?? readJsonData(data, origin, options);
  const json = parseJson(data, origin);
  if (isProblem(json)) return withAdvice(json);
  if (!isItem(json.value)) return roleProblem ?? dataEntry(data, origin, options);
  const item = parseItem(json, markCount, origin);
  if (isProblem(item)) return item;
  if (item.isSigned)
    return options.key === undefined ? { ...item, origin } : keyWithEnvelopeProblem;
  const entry = dataEntry(item.bytes, origin, options);
  return roleProblem ?? { ...entry, key: item.key ?? entry.key };
}
