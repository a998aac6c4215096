/** Route that submits one transaction or a list, and waits for the requested stage. */

import { isProblem, type Problem, problem, problems, schemaProblem } from '../../http/errors.ts';
import { envelopesType, jsonType, octetStreamType, textType } from '../../http/media-types.ts';
import type { ItemJson, TransactionJson } from '../../json-types.ts';
import type { ItemResult, ListResult, TransactionStage } from '../../port.ts';
import { parseIdempotencyKey, submitWithKey } from '../idempotency.ts';
import {
  type ChannelContext,
  channelRoute,
  type HttpResponse,
  httpResponse,
  noStore,
} from '../route.ts';
import { enumParameter, integerParameter } from '../schemas/parameters.ts';
import { arrayOf, binary, plainText } from '../schemas/values.ts';
import { schemaRef } from '../schemas.ts';
import { readSubmission } from '../submission.ts';
import { placeJson, readPlaceJson } from './transactions.ts';

type AdmittedItem = Extract<ItemResult, { kind: 'admitted' }>;
type RejectedItem = Extract<ItemResult, { kind: 'rejected' }>;

export const submitRoute = channelRoute({
  method: 'POST',
  path: '/transactions',
  operationId: 'submitTransactions',
  summary: 'Submit one transaction or a list; `Idempotency-Key` makes it safe to repeat data',
  parameters: {
    wait: enumParameter('Stage to wait for', ['admitted', 'decided', 'certified'], 'admitted'),
    timeout: integerParameter('Maximum time to wait, in seconds', 0, 120, 30),
    sign: enumParameter(
      'The octet-stream is data that this orderer wraps in an envelope and signs',
      ['orderer'],
      undefined,
    ),
    results: enumParameter('Items of a list to include in the response', ['all', 'refused'], 'all'),
  },
  consumes: {
    [jsonType]: { oneOf: [schemaRef('Submission'), arrayOf(schemaRef('Submission'))] },
    [octetStreamType]: binary,
    [envelopesType]: binary,
    [textType]: plainText,
  },
  produces: { [jsonType]: { oneOf: [schemaRef('Transaction'), arrayOf(schemaRef('Item'))] } },
  requestHeaders: ['Idempotency-Key'],
  responseHeaders: ['Location', 'Link', 'Verbatim-Accepted', 'Verbatim-Rejected'],
  statusDescriptions: { 202: 'Accepted, but the requested stage was not reached in time' },
  async handler(request) {
    const { channel, client, basePath, limits, query, contentType, body, getSignal } = request;
    const { wait, sign, results } = query;
    if (sign !== undefined && contentType !== octetStreamType) {
      return schemaProblem('sign', `requires the content type ${octetStreamType}`);
    }
    const key = parseIdempotencyKey(request.headers['idempotency-key']);
    if (typeof key === 'object') return key;
    const { port } = channel;
    const submission = await readSubmission(port, body, {
      client,
      contentType,
      isData: sign !== undefined || contentType === textType,
      hasKey: key !== undefined,
      itemsMax: limits.itemsMax,
    });
    if (isProblem(submission)) return submission;
    const { list, isSingle, invalidItems = noItems } = submission;
    if (key !== undefined) {
      const options = { wait, timeoutMs: query.timeout * 1000, signal: getSignal() };
      const { result, refusedItems } = await submitWithKey(request, key, submission, options);
      if (!isSingle) return listResponse(result, refusedItems, wait, results === 'refused');
      return refusedItems.get(0) ?? singleResponse(channel, basePath, result.item(0), wait);
    }
    const submitted = port.submit(list, {
      wait,
      timeoutMs: query.timeout * 1000,
      ...(wait !== 'admitted' && { signal: getSignal() }),
    });
    // The callback must not use `list`, so that it can be freed while the client waits.
    return submitted.then((result) => {
      if (result === undefined)
        return problem('malformed-body', 'The list cannot be split into envelopes.');
      return isSingle
        ? singleResponse(channel, basePath, result.item(0), wait)
        : listResponse(result, invalidItems, wait, results === 'refused');
    });
  },
});

const noItems: ReadonlyMap<number, Problem> = new Map();

async function singleResponse(
  channel: ChannelContext,
  base: string,
  result: ItemResult,
  wait: TransactionStage,
): Promise<HttpResponse | Problem> {
  if (result.kind === 'rejected') {
    const { code, detail, id, place } = result;
    return problem(code, detail, {
      id,
      ...(code === 'too-large' && { limit: channel.port.envelopeBytesMax }),
      ...(place && { block: placeJson(place) }),
    });
  }
  const { id, duplicate, status, place } = result;
  const block = await readPlaceJson(channel, status, place);
  const body: TransactionJson = { id, status, duplicate, ...(block && { block }) };
  const location = `${base}/transactions/${id}`;
  const receipt = status === 'certified' && { link: `<${location}/receipt>; rel="receipt"` };
  const headers = { location, ...noStore, ...receipt };
  return httpResponse(jsonType, JSON.stringify(body), headers, httpStatus(result, wait));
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
        items.push(invalidItemJson(index, invalid));
        continue;
      }
      const result = list.item(listIndex++);
      if (result.kind === 'rejected') items.push(rejectedItemJson(index, result));
      else if (!rejectedOnly) items.push(admittedItemJson(index, result, wait));
    }
  }
  const headers = {
    'verbatim-accepted': String(list.admittedCount),
    'verbatim-rejected': String(rejectedCount),
    ...noStore,
  };
  return httpResponse(jsonType, JSON.stringify(items), headers, list.isComplete ? 200 : 202);
}

function admittedItemJson(index: number, result: AdmittedItem, wait: TransactionStage): ItemJson {
  const { id, duplicate, place } = result;
  const block = place && { block: placeJson(place) };
  return { index, status: httpStatus(result, wait), id, duplicate, ...block };
}

function rejectedItemJson(index: number, { id, code, detail, place }: RejectedItem): ItemJson {
  return {
    index,
    status: problems[code].status,
    ...(id !== undefined && { id }),
    ...(place && { block: placeJson(place) }),
    problem: { code, detail },
  };
}

function invalidItemJson(index: number, { code, detail, extensions }: Problem): ItemJson {
  const problem = { code, detail } as NonNullable<ItemJson['problem']>;
  const { id, block } = extensions as Pick<ItemJson, 'id' | 'block'>;
  return {
    index,
    status: problems[code].status,
    ...(id && { id }),
    ...(block && { block }),
    problem,
  };
}
