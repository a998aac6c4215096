/**
 * Converts the body of a submission to the list that `ChannelPort.submit` takes: envelopes, each
 * preceded by its length. Only the body's format is checked here; the orderer validates the
 * envelopes.
 */
import { isUtf8 } from 'node:buffer';
import { countItems, encodeList } from '../../ledger/envelope.ts';
import { type Client, checkRole } from '../access/roles.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../http/errors.ts';
import { envelopesType, jsonlType, jsonType, ndjsonType } from '../http/media-types.ts';
import type { ChannelPort } from '../port.ts';
import { checkJsonData, splitLines } from './json-data.ts';
import { fromBase64 } from './text.ts';
import { createTurnQueue } from './turn-queue.ts';

export type Submission = {
  readonly list: Uint8Array;
  /** True if the response is the status of one transaction, false if it is a list of results. */
  readonly isSingle: boolean;
  /** Items of a JSON array that are not in `list`, by their index in the array. */
  readonly invalidItems?: ReadonlyMap<number, Problem>;
  /** For lines of JSON: the number of the line of each item. */
  readonly lineNumbers?: readonly number[];
};

export type SubmissionOptions = {
  readonly client: Client;
  readonly contentType: string;
  /** True if the whole body is data that this orderer wraps and signs, false if it has envelopes or items. */
  readonly isData: boolean;
  /**
   * True if the request has an idempotency key. `list` then has the data itself, because
   * `idempotency.ts` signs only what is new.
   */
  readonly hasKey: boolean;
  readonly itemsMax: number;
  readonly decodingBytesMax: number;
};

/** A body of JSON may take several turns of the event loop. */
export async function readSubmission(
  channel: ChannelPort,
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const { client, contentType, isData, hasKey, itemsMax } = options;
  if (body.length === 0) return problem('malformed-body', 'The body is empty.');
  if (contentType === jsonType)
    return readInTurns(isData ? readDocument : readJson, channel, body, options);
  if (contentType === ndjsonType || contentType === jsonlType)
    return readInTurns(readLines, channel, body, options);
  if (hasKey && !isData) return keyWithEnvelopeProblem;
  if (contentType === envelopesType) {
    return countItems(body, itemsMax + 1) > itemsMax
      ? tooManyItems(itemsMax)
      : { list: body, isSingle: false };
  }
  if (!isData) return { list: encodeList([body]), isSingle: true };
  const item = checkRole(client, 'writer') ?? readData(channel, body, hasKey);
  return isProblem(item) ? item : { list: encodeList([item]), isSingle: true };
}

const keyWithEnvelopeProblem = schemaProblem(
  'Idempotency-Key',
  'applies only to data that the orderer signs; to repeat a signed envelope, send the same bytes again',
);

/** `line`: undefined unless the data is a line of the body. */
const subjectOf = (line: number | undefined): string =>
  line === undefined ? 'The data' : `Line ${line}`;

function checkSize(
  { envelopeBytesMax: limit }: ChannelPort,
  { length: size }: Uint8Array,
  line?: number,
): Problem | undefined {
  if (size <= limit) return undefined;
  const detail = `${subjectOf(line)} has ${size} bytes; an envelope has at most ${limit}.`;
  return problem('too-large', detail, { limit, size, line });
}

function checkJson(data: Uint8Array, line?: number): Problem | undefined {
  const checked = checkJsonData(data);
  if (checked.kind === 'json') return undefined;
  const cause = checked.cause === undefined ? '' : `: ${checked.cause}`;
  return problem('malformed-body', `${subjectOf(line)} ${checked.defect}${cause}.`, { line });
}

const tooManyItems = (limit: number): Problem =>
  problem('too-large', `A list has at most ${limit} transactions.`, { limit });

/** The work of one turn of the event loop, in decoded bytes. More would delay consensus. */
const costPerTurnMax = 1 << 20;
const waitForTurn = createTurnQueue();
/** Signing one envelope costs as much as decoding this number of bytes. */
const signingCost = 1 << 16;

/** Total size of the bodies that are decoded in this thread, or wait for a turn. */
let decodingBytes = 0;

/** Adds up the work for one body, and waits for another turn whenever that of one turn is done. */
function createPacer(): (cost: number) => Promise<void> | undefined {
  let sum = 0;
  return (cost) => {
    sum += cost;
    if (sum <= costPerTurnMax) return undefined;
    sum = 0;
    return waitForTurn();
  };
}

async function readInTurns(
  read: typeof readJson,
  channel: ChannelPort,
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  if (body.length > costPerTurnMax && decodingBytes + body.length > options.decodingBytesMax)
    return problem(
      'pool-full',
      'The bodies that wait to be decoded have reached the memory limit.',
    );
  decodingBytes += body.length;
  try {
    // Parsing cannot be divided, but each large body can have a turn of its own.
    if (body.length > costPerTurnMax) await waitForTurn();
    return await read(channel, body, options);
  } finally {
    decodingBytes -= body.length;
  }
}

/** A JSON document is the data of one transaction. */
async function readDocument(
  channel: ChannelPort,
  body: Uint8Array,
  { client, hasKey }: SubmissionOptions,
): Promise<Submission | Problem> {
  const defect = checkRole(client, 'writer') ?? checkSize(channel, body) ?? checkJson(body);
  const item = defect ?? readData(channel, body, hasKey);
  return isProblem(item) ? item : { list: encodeList([item]), isSingle: true };
}

/**
 * Each line is the data of one transaction. One bad line rejects the whole body: it may be a document
 * that spans lines, and those of its lines that are JSON by chance could never be taken back.
 */
async function readLines(
  channel: ChannelPort,
  body: Uint8Array,
  { client, hasKey, itemsMax }: SubmissionOptions,
): Promise<Submission | Problem> {
  const roleProblem = checkRole(client, 'writer');
  if (roleProblem !== undefined) return roleProblem;
  const lines = splitLines(body, itemsMax);
  if (lines === undefined) return tooManyItems(itemsMax);
  if (lines.length === 0) return problem('malformed-body', 'The body has only blank lines.');
  const pace = createPacer();
  const items: Uint8Array[] = [];
  for (const { number, data } of lines) {
    const defect = checkSize(channel, data, number) ?? checkJson(data, number);
    const item = defect ?? readData(channel, data, hasKey);
    if (isProblem(item)) return item;
    items.push(item);
    await pace(data.length + (hasKey ? 0 : signingCost));
  }
  const lineNumbers = lines.map(({ number }) => number);
  return { list: encodeList(items), isSingle: false, lineNumbers };
}

/** For a body that is not in the form of a submission. It may be meant as data, which is never guessed. */
function withAdvice(rejection: Problem): Problem {
  const advice = `To submit a JSON document as data, add \`?sign=orderer\`. For lines of JSON, send \`Content-Type: ${ndjsonType}\`.`;
  return { ...rejection, detail: `${rejection.detail.replace(/\.$/, '')}. ${advice}` };
}

/**
 * `{"envelope": …}`, `{"data": …}`, or an array of these. An invalid item of an array does not affect
 * the others.
 */
async function readJson(
  channel: ChannelPort,
  body: Uint8Array,
  { client, hasKey, itemsMax }: SubmissionOptions,
): Promise<Submission | Problem> {
  const parsed = parseJson(Buffer.from(body.buffer, body.byteOffset, body.length), itemsMax);
  if (isProblem(parsed)) return withAdvice(parsed);
  const isSingle = !Array.isArray(parsed.value);
  const items: readonly unknown[] = isSingle ? [parsed.value] : (parsed.value as unknown[]);
  if (items.length === 0) return problem('malformed-body', 'The array is empty.');
  const roleProblem = items.some(hasData) ? checkRole(client, 'writer') : undefined;
  if (roleProblem !== undefined) return roleProblem;
  if (hasKey && items.some(hasEnvelope)) return keyWithEnvelopeProblem;
  const envelopes: Uint8Array[] = [];
  const invalidItems = new Map<number, Problem>();
  const pace = createPacer();
  for (const [index, item] of items.entries()) {
    const envelope = readItem(channel, item, isSingle ? '' : `/${index}`, hasKey);
    if (isProblem(envelope)) {
      if (isSingle) return envelope;
      invalidItems.set(index, envelope);
      continue;
    }
    envelopes.push(envelope);
    await pace(envelope.length + (hasData(item) && !hasKey ? signingCost : 0));
  }
  return { list: encodeList(envelopes), isSingle, invalidItems };
}

const byteOrderMark = '\ufeff';

/**
 * Parses the JSON of a submission. First it counts brackets, braces and commas: a valid body has
 * few of them, and base64 has none. This rejects a body that would expand into millions of small or
 * nested values before it is parsed.
 */
function parseJson(bytes: Buffer, itemsMax: number): { readonly value: unknown } | Problem {
  if (countByte(bytes, '[', 2) > 1) return schemaProblem('/', 'nested arrays are not allowed');
  if (countByte(bytes, '{', itemsMax + 1) > itemsMax) return tooManyItems(itemsMax);
  if (countByte(bytes, ',', itemsMax + 1) > itemsMax) {
    return schemaProblem('/', 'too many members');
  }
  if (!isUtf8(bytes)) return problem('malformed-body', 'The body is not UTF-8.');
  const text = bytes.toString();
  try {
    return { value: JSON.parse(text.startsWith(byteOrderMark) ? text.slice(1) : text) };
  } catch (error) {
    return problem('malformed-body', `The body is not JSON: ${(error as Error).message}.`);
  }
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
const hasData = (item: unknown): boolean => isObject(item) && 'data' in item;
const hasEnvelope = (item: unknown): boolean => isObject(item) && 'envelope' in item;

/** Characters of an unknown member that a problem repeats. */
const nameLengthMax = 100;

/** `pointer`: the place of the item in the body, for problems. */
function readItem(
  channel: ChannelPort,
  item: unknown,
  pointer: string,
  hasKey: boolean,
): Uint8Array | Problem {
  const members = isObject(item) ? Object.entries(item) : [];
  const [member] = members;
  if (member === undefined || members.length > 1) {
    const detail = 'must be an object with one member, envelope or data';
    return withAdvice(schemaProblem(pointer || '/', detail));
  }
  const [name, value] = member;
  const memberPointer = `${pointer}/${name.slice(0, nameLengthMax)}`;
  if (name !== 'envelope' && name !== 'data')
    return withAdvice(schemaProblem(memberPointer, 'unknown member'));
  const bytes = typeof value === 'string' ? fromBase64(value) : undefined;
  if (bytes === undefined) {
    const detail = 'must be base64 in the standard alphabet, with padding and without line breaks';
    return withAdvice(schemaProblem(memberPointer, detail));
  }
  return name === 'envelope' ? bytes : readData(channel, bytes, hasKey);
}

/** Returns the envelope that this orderer makes of the data, or with `hasKey` the data itself. */
function readData(channel: ChannelPort, data: Uint8Array, hasKey: boolean): Uint8Array | Problem {
  // The size is checked before signing, which reads the data twice.
  return checkSize(channel, data) ?? (hasKey ? data : signForClient(channel, data));
}

export function signForClient(
  channel: ChannelPort,
  data: Uint8Array,
  nonce?: Uint8Array,
): Uint8Array | Problem {
  return (
    channel.signForClient(data, nonce) ??
    problem(
      'not-a-writer',
      'This orderer does not sign for clients: send a signed envelope, or set `api.signForClients`.',
    )
  );
}
