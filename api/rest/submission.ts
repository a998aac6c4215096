/**
 * Converts the body of a submission to the list that `ChannelPort.submit` takes: envelopes, each
 * preceded by its length. Only the body's format is checked here; the orderer validates the
 * envelopes.
 */

import { createTurnQueue } from '../../base/turn-queue.ts';
import { countItems, encodeList } from '../../ledger/envelope.ts';
import { type Client, checkRole } from '../access/roles.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../http/errors.ts';
import { envelopesType, jsonlType, jsonType, ndjsonType } from '../http/media-types.ts';
import type { ChannelPort } from '../port.ts';
import { checkJsonData, splitLines } from './json-data.ts';
import {
  hasData,
  hasEnvelope,
  parseItem,
  parseJson,
  tooManyItems,
  withAdvice,
} from './submission-items.ts';
import { toBuffer } from './text.ts';

export type Submission = {
  readonly list: Uint8Array;
  /** True if the response is the status of one transaction, false if it is a list of results. */
  readonly isSingle: boolean;
  /** Items of a JSON array that are not in `list`, by their index in the array. */
  readonly invalidItems?: ReadonlyMap<number, Problem>;
  /** For lines of JSON: the number of the line of each item. */
  readonly lineNumbers?: readonly number[];
};

type SigningChannel = Pick<ChannelPort, 'envelopeBytesMax' | 'signForClient'>;

type SubmissionOptions = {
  readonly client: Client;
  readonly contentType: string;
  /** True if the whole body is data that this orderer wraps and signs, false if it has envelopes or items. */
  readonly isData: boolean;
  /**
   * Only if the request has an idempotency key: true if the item with this index was submitted before. `list` then has
   * the data itself, because `idempotency.ts` signs only what is new.
   */
  readonly isRepeated?: ((index: number) => Promise<boolean>) | undefined;
  readonly itemsMax: number;
  readonly decodingBytesMax: number;
};

/** A body of JSON may take several turns of the event loop. */
export async function readSubmission(
  channel: SigningChannel,
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const { contentType, isData, isRepeated, itemsMax } = options;
  if (body.length === 0) return problem('malformed-body', 'The body is empty.');
  if (contentType === jsonType)
    return readInTurns(isData ? readSingle : readJson, channel, body, options);
  if (contentType === ndjsonType || contentType === jsonlType)
    return readInTurns(readLines, channel, body, options);
  if (isRepeated && !isData) return keyWithEnvelopeProblem;
  if (contentType === envelopesType) {
    return countItems(body, itemsMax + 1) > itemsMax
      ? tooManyItems(itemsMax)
      : { list: body, isSingle: false };
  }
  if (!isData) return { list: encodeList([body]), isSingle: true };
  return readSingle(channel, body, options);
}

const keyWithEnvelopeProblem = schemaProblem(
  'Idempotency-Key',
  'applies only to data that the orderer signs; to repeat a signed envelope, send the same bytes again',
);

/** `line`: undefined unless the data is a line of the body. */
const subjectOf = (line: number | undefined): string =>
  line === undefined ? 'The data' : `Line ${line}`;

function checkJson(data: Uint8Array, line?: number): Problem | undefined {
  const checked = checkJsonData(data);
  if (checked.kind === 'json') return undefined;
  const cause = checked.cause === undefined ? '' : `: ${checked.cause}`;
  return problem('malformed-body', `${subjectOf(line)} ${checked.defect}${cause}.`, { line });
}

/** The work of one turn of the event loop, in decoded bytes. More would delay consensus. */
const costPerTurnMax = 1 << 20;
const waitForTurn = createTurnQueue();
/** Signing one envelope costs as much as decoding this number of bytes. */
export const signingCost = 1 << 16;

/** Total size of the bodies that are being decoded, or wait for a turn. */
let decodingBytes = 0;

/** Adds up the work for one body, and waits for another turn whenever that of one turn is done. */
export function createPacer(): (cost: number) => Promise<void> | undefined {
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
  channel: SigningChannel,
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

/** The whole body, which may be a JSON document, is the data of one transaction. */
async function readSingle(
  channel: SigningChannel,
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const isJson = options.contentType === jsonType;
  const item =
    checkRole(options.client, 'writer') ?? (await readData(channel, body, options, { isJson }));
  return isProblem(item) ? item : { list: encodeList([item]), isSingle: true };
}

/**
 * Each line is the data of one transaction. One bad line rejects the whole body: it may be a document
 * that spans lines, and those of its lines that are JSON by chance could never be taken back.
 */
async function readLines(
  channel: SigningChannel,
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const { client, isRepeated, itemsMax } = options;
  const roleProblem = checkRole(client, 'writer');
  if (roleProblem !== undefined) return roleProblem;
  const lines = splitLines(body, itemsMax);
  if (lines === undefined) return tooManyItems(itemsMax);
  if (lines.length === 0) return problem('malformed-body', 'The body has only blank lines.');
  const pace = createPacer();
  const items: Uint8Array[] = [];
  for (const [index, { number: line, data }] of lines.entries()) {
    const item = await readData(channel, data, options, { index, line, isJson: true });
    if (isProblem(item)) return item;
    items.push(item);
    await pace(data.length + (isRepeated ? 0 : signingCost));
  }
  const lineNumbers = lines.map(({ number }) => number);
  return { list: encodeList(items), isSingle: false, lineNumbers };
}

/**
 * `{"envelope": …}`, `{"data": …}`, or an array of these. An invalid item of an array does not affect
 * the others.
 */
async function readJson(
  channel: SigningChannel,
  body: Uint8Array,
  options: SubmissionOptions,
): Promise<Submission | Problem> {
  const { client, isRepeated, itemsMax } = options;
  const parsed = parseJson(toBuffer(body), itemsMax);
  if (isProblem(parsed)) return withAdvice(parsed);
  const isSingle = !Array.isArray(parsed.value);
  const items: readonly unknown[] = isSingle ? [parsed.value] : (parsed.value as unknown[]);
  if (items.length === 0) return problem('malformed-body', 'The array is empty.');
  const roleProblem = items.some(hasData) ? checkRole(client, 'writer') : undefined;
  if (roleProblem !== undefined) return roleProblem;
  if (isRepeated && items.some(hasEnvelope)) return keyWithEnvelopeProblem;
  const envelopes: Uint8Array[] = [];
  const invalidItems = new Map<number, Problem>();
  const pace = createPacer();
  for (const [index, item] of items.entries()) {
    const bytes = parseItem(item, isSingle ? '' : `/${index}`);
    const envelope =
      isProblem(bytes) || !hasData(item)
        ? bytes
        : await readData(channel, bytes, options, { index });
    if (isProblem(envelope)) {
      if (isSingle) return envelope;
      invalidItems.set(index, envelope);
      // Escaping the name that its problem quotes can take as long as a signature.
      await pace(signingCost);
      continue;
    }
    envelopes.push(envelope);
    await pace(envelope.length + (hasData(item) && !isRepeated ? signingCost : 0));
  }
  return { list: encodeList(envelopes), isSingle, invalidItems };
}

/** Returns the envelope that this orderer makes of the data, or with a key the data itself. */
async function readData(
  channel: SigningChannel,
  data: Uint8Array,
  { isRepeated }: SubmissionOptions,
  { index = 0, line, isJson }: { index?: number; line?: number; isJson?: boolean },
): Promise<Uint8Array | Problem> {
  const [size, limit] = [data.length, channel.envelopeBytesMax];
  // This comes before signing, which reads the data twice. A repeat gets its first answer, even under a lower limit.
  if (size > limit && !(await isRepeated?.(index))) {
    const detail = `${subjectOf(line)} has ${size} bytes; an envelope has at most ${limit}.`;
    return problem('too-large', detail, { limit, size, line });
  }
  const defect = isJson ? checkJson(data, line) : undefined;
  return defect ?? (isRepeated ? data : signForClient(channel, data));
}

export function signForClient(
  channel: SigningChannel,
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
