/** Route that submits one transaction or a list, and waits for the requested stage. */

import type { FastifyRequest } from 'fastify';
import { keepConnection } from '../../../base/limits/connection-limit.ts';
import { unknownIndex } from '../../../ledger/types.ts';
import {
  isProblem,
  type Problem,
  problem,
  problems,
  schemaProblem,
  unknownOutcome,
} from '../../http/errors.ts';
import {
  envelopesType,
  jsonType,
  mediaTypeOf,
  octetStreamType,
  textType,
} from '../../http/media-types.ts';
import { type HttpResponse, httpResponse, noStore } from '../../http/responses.ts';
import { arrayOf, binary, text, type ValueOf } from '../../json-schema.ts';
import type { ItemJson, PlaceJson, TransactionJson, TransactionStage } from '../../json-types.ts';
import type { ItemResult, ListResult } from '../../port.ts';
import { placeInSummary, placeJson } from '../block-head.ts';
import type { Api, App } from '../context.ts';
import { parseIdempotencyKey, submitWithKey } from '../idempotency.ts';
import { waitForCertifiedBlocks } from '../read-waits.ts';
import { bodyOf, idempotencyKeyHeader, responses } from '../schemas/operations.ts';
import { enumParameter, query, timeoutParameter } from '../schemas/parameters.ts';
import { schemaRef } from '../schemas.ts';
import { readSubmission, type Submission } from '../submission.ts';

type AdmittedItem = Extract<ItemResult, { kind: 'admitted' }>;
type RejectedItem = Extract<ItemResult, { kind: 'rejected' }>;

export const submitSchema = {
  operationId: 'submitTransactions',
  summary: 'Submit one transaction or a list; `Idempotency-Key` makes it safe to repeat data',
  querystring: query({
    wait: enumParameter('Stage to wait for', ['admitted', 'decided', 'certified'], 'admitted'),
    timeout: timeoutParameter,
    sign: enumParameter(
      'The octet-stream is data that this orderer wraps in an envelope and signs',
      ['orderer'],
      undefined,
    ),
    results: enumParameter('Items of a list to include in the response', ['all', 'refused'], 'all'),
  }),
  headers: idempotencyKeyHeader,
  body: bodyOf({
    [jsonType]: { oneOf: [schemaRef('Submission'), arrayOf(schemaRef('Submission'))] },
    [octetStreamType]: binary,
    [envelopesType]: binary,
    [textType]: text,
  }),
  response: responses(
    { [jsonType]: { oneOf: [schemaRef('Transaction'), arrayOf(schemaRef('Item'))] } },
    {
      headers: ['Location', 'Link', 'Verbatim-Accepted', 'Verbatim-Rejected'],
      statuses: {
        200: 'Success',
        202: 'Accepted, but the requested stage was not reached in time',
      },
    },
  ),
};

export async function submitRoutes(app: App): Promise<void> {
  app.post('/transactions', {
    schema: submitSchema,
    config: { role: 'writer' },
    handler: (request) => createSubmitHandler(app.api, request)(request),
  });
}

/** What the head of a request says. `submission-server.ts` provides it in the form of fastify. */
export type SubmitHead = Pick<FastifyRequest, 'location' | 'headers'> & {
  readonly query: ValueOf<typeof submitSchema.querystring>;
};

/** What differs between requests with the same head. */
type SubmitRequest = Pick<FastifyRequest, 'channel' | 'client' | 'socket' | 'getSignal'> & {
  readonly body: Uint8Array;
};

export type SubmitResult = HttpResponse | Problem | Promise<HttpResponse | Problem>;

/** Returns the handler of all requests with this head. */
export function createSubmitHandler(
  api: Api,
  { location: { basePath }, query, headers }: SubmitHead,
): (request: SubmitRequest) => SubmitResult {
  const contentType = mediaTypeOf(headers['content-type']);
  const { wait, sign, results } = query;
  if (sign !== undefined && contentType !== octetStreamType)
    return () => schemaProblem('sign', `requires the content type ${octetStreamType}`);
  const key = parseIdempotencyKey(headers['idempotency-key']);
  if (typeof key === 'object') return () => key;
  const isData = sign !== undefined || contentType === textType;
  const hasKey = key !== undefined;
  const timeoutMs = query.timeout * 1000;
  const { itemsMax, decodingBytesMax } = api.limits;

  const submitKeyed = async (request: SubmitRequest, key: string, submission: Submission) => {
    const { channel, client, getSignal } = request;
    const options = { wait, timeoutMs, signal: getSignal() };
    const { result, refusedItems } = await submitWithKey(
      { api, channel, client },
      key,
      submission,
      options,
    );
    if (!submission.isSingle)
      return listResponse(result, refusedItems, wait, results === 'refused');
    return refusedItems.get(0) ?? singleResponse(request, basePath, result.item(0), wait);
  };

  const submit = (request: SubmitRequest, submission: Submission | Problem): SubmitResult => {
    if (isProblem(submission)) return submission;
    if (key !== undefined) return submitKeyed(request, key, submission);
    const { channel, socket, getSignal } = request;
    const { list, isSingle, invalidItems = noItems } = submission;
    const submitted = channel.port.submit(list, {
      wait,
      timeoutMs,
      // A list with invalid items is answered item by item, too.
      needsItems: isSingle || results === 'all' || invalidItems.size > 0,
      signal: wait === 'admitted' ? undefined : getSignal(),
    });
    // The callback must not use `list`, so that it can be freed while the client waits.
    return submitted.then((result) => {
      if (result === undefined)
        return problem('malformed-body', 'The list cannot be split into envelopes.');
      // A writer that signs its envelopes needs no other credentials to keep its connection.
      if (result.admittedCount > 0) keepConnection(socket);
      return isSingle
        ? singleResponse({ channel, getSignal }, basePath, result.item(0), wait)
        : listResponse(result, invalidItems, wait, results === 'refused');
    });
  };

  const handle = (request: SubmitRequest): SubmitResult => {
    const { channel, client, body } = request;
    const options = { client, contentType, isData, hasKey, itemsMax, decodingBytesMax };
    const submission = readSubmission(channel.port, body, options);
    return submission instanceof Promise
      ? submission.then((submission) => submit(request, submission))
      : submit(request, submission);
  };

  if (timeoutMs > 0) return handle;
  // A repeat is compared with its block, for which this request has no time to wait later.
  return (request) =>
    waitForCertifiedBlocks(request.channel, request.getSignal).then(() => handle(request));
}

const noItems: ReadonlyMap<number, Problem> = new Map();
const cacheControl = noStore['cache-control'];

function singleResponse(
  { channel, getSignal }: Pick<SubmitRequest, 'channel' | 'getSignal'>,
  base: string,
  result: ItemResult,
  wait: TransactionStage,
): SubmitResult {
  if (result.kind === 'rejected') return rejectionProblem(result, channel.port.envelopeBytesMax);
  const { id, duplicate, status, place } = result;
  const location = `${base}/transactions/${id}`;
  const headers: Record<string, string> = { location, 'cache-control': cacheControl };
  if (status === 'certified') headers['link'] = `<${location}/receipt>; rel="receipt"`;
  const respond = (block: PlaceJson | undefined): HttpResponse => {
    const body: TransactionJson = block
      ? { id, status, duplicate, block }
      : { id, status, duplicate };
    return httpResponse(jsonType, JSON.stringify(body), headers, httpStatus(result, wait));
  };
  if (place === undefined || status !== 'certified') return respond(place && placeJson(place));
  if (result.block !== undefined) return respond(placeInSummary(result.block, place.index));
  return waitForCertifiedBlocks(channel, getSignal)
    .then(() => channel.blockCache.readPlace(place))
    .then(respond);
}

/** 200 if the transaction is certified, or decided and that was requested; else 202. */
function httpStatus({ status }: AdmittedItem, wait: TransactionStage): number {
  return status === 'certified' || (status === 'decided' && wait === 'decided') ? 200 : 202;
}

/** `invalidItems`: items that are not in `list`, by their index in the request. */
function listResponse(
  list: ListResult,
  invalidItems: ReadonlyMap<number, Problem>,
  wait: TransactionStage,
  rejectedOnly: boolean,
): HttpResponse {
  const items: ItemJson[] = [];
  const rejectedCount = list.rejectedCount + invalidItems.size;
  if (!rejectedOnly || rejectedCount > 0) {
    let listIndex = 0;
    for (let index = 0; index < list.count + invalidItems.size; index++) {
      const invalid = invalidItems.get(index);
      if (invalid !== undefined) {
        items.push(refusedItemJson(index, invalid));
        continue;
      }
      const result = list.item(listIndex++);
      if (result.kind === 'rejected') items.push(refusedItemJson(index, rejectionProblem(result)));
      else if (!rejectedOnly) items.push(admittedItemJson(index, result, wait));
    }
  }
  const headers = {
    'verbatim-accepted': String(list.admittedCount),
    'verbatim-rejected': String(rejectedCount),
    'cache-control': cacheControl,
  };
  const body = items.length === 0 ? '[]' : JSON.stringify(items);
  return httpResponse(jsonType, body, headers, list.isComplete ? 200 : 202);
}

function admittedItemJson(index: number, result: AdmittedItem, wait: TransactionStage): ItemJson {
  const { id, duplicate, place } = result;
  const block = place && { block: placeJson(place) };
  return { index, status: httpStatus(result, wait), id, duplicate, ...block };
}

function rejectionProblem({ code, detail, id, place }: RejectedItem, limit?: number): Problem {
  const extensions = {
    id,
    ...(code === 'too-large' && { limit }),
    ...(place && place.index !== unknownIndex && { block: placeJson(place) }),
  };
  return code === 'catching-up'
    ? unknownOutcome(detail, extensions)
    : problem(code, detail, extensions);
}

function refusedItemJson(index: number, { code, detail, extensions }: Problem): ItemJson {
  const { id, block, outcome } = extensions as Pick<ItemJson, 'id' | 'block'> & {
    outcome?: 'unknown';
  };
  const problem = { code, detail, ...(outcome && { outcome }) } as NonNullable<ItemJson['problem']>;
  const { status } = problems[code];
  return { index, status, ...(id && { id }), ...(block && { block }), problem };
}
