/**
 * The route that submits one transaction or a list. It turns the body into a list of envelopes
 * (`submission.ts`), passes that to the channel, waits for the requested stage, and describes the result
 * (`submission-responses.ts`).
 */

import type { FastifyRequest } from 'fastify';
import { keepConnection } from '../../../base/limits/connection-limit.ts';
import { ordererNonceOf } from '../../formats/idempotency-keys.ts';
import { arrayOf, binary, described, text, type ValueOf } from '../../formats/json-schema.ts';
import { isProblem, type Problem, problem, schemaProblem } from '../../http/errors.ts';
import {
  envelopesType,
  jsonlType,
  jsonType,
  mediaTypeOf,
  ndjsonType,
  octetStreamType,
  textType,
} from '../../http/media-types.ts';
import type { HttpResponse } from '../../http/responses.ts';
import type { Api, App } from '../context.ts';
import { type Outcomes, parseIdempotencyKey, submitWithKey } from '../idempotency.ts';
import { waitForCertifiedBlocks } from '../read-waits.ts';
import {
  bodyOf,
  enumParameter,
  named,
  query,
  responses,
  timeoutParameter,
} from '../route-schemas.ts';
import { schemaRef } from '../schemas.ts';
import { readSubmission, type Submission } from '../submission.ts';
import { listResponse, singleResponse } from '../submission-responses.ts';

const jsonLines = described(
  text,
  'Each line that is not blank is a JSON value, and the data of one transaction that this orderer signs',
);

export const submitSchema = {
  operationId: 'submitTransactions',
  summary: 'Submit one transaction or a list; `Idempotency-Key` makes it safe to repeat data',
  querystring: query({
    wait: enumParameter('Stage to wait for', ['admitted', 'decided', 'certified'], 'admitted'),
    timeout: timeoutParameter,
    sign: enumParameter(
      'The octet-stream or the JSON document is data that this orderer wraps in an envelope and signs',
      ['orderer'],
    ),
    results: enumParameter('Items of a list to include in the response', ['all', 'refused'], 'all'),
  }),
  headers: named({
    'Idempotency-Key': described(
      { ...text, minLength: 1, maxLength: 256 },
      'Makes it safe to repeat data that the orderer signs, and lets `/transactions/by-key` find it',
    ),
  }),
  body: bodyOf({
    [jsonType]: {
      description:
        'With `sign=orderer`, any JSON document is the data of one transaction, byte for byte. `decode=json` reads it back',
      anyOf: [schemaRef('Submission'), arrayOf(schemaRef('Submission')), {}],
    },
    [octetStreamType]: binary,
    [envelopesType]: binary,
    [textType]: text,
    [ndjsonType]: jsonLines,
    [jsonlType]: jsonLines,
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
    handler: (request) => handleSubmit(app.api, request, request),
  });
}

/** What the head of a request says. For a simple submission, `submission-server.ts` builds it without fastify. */
export type SubmitHead = Pick<FastifyRequest, 'location' | 'headers'> & {
  readonly query: ValueOf<typeof submitSchema.querystring>;
};

/** What differs between requests with the same head. */
type SubmitRequest = Pick<FastifyRequest, 'channel' | 'client' | 'socket' | 'getSignal'> & {
  readonly body: Uint8Array;
};

/** What the body contains, and its idempotency key. */
export function readSubmitHead({ query, headers }: SubmitHead) {
  const contentType = mediaTypeOf(headers['content-type']);
  if (query.sign !== undefined && contentType === envelopesType)
    return schemaProblem('sign', `does not apply to ${envelopesType}, which are signed`);
  const key = parseIdempotencyKey(headers['idempotency-key']);
  if (typeof key === 'object') return key;
  return { contentType, key, isData: query.sign !== undefined || contentType === textType };
}

export async function handleSubmit(
  api: Api,
  head: SubmitHead,
  request: SubmitRequest,
): Promise<HttpResponse | Problem> {
  const { query } = head;
  const { channel, client, body, getSignal } = request;
  const form = readSubmitHead(head);
  if (isProblem(form)) return form;
  const { key } = form;
  const nonceOf =
    key === undefined
      ? undefined
      : (index: number) => ordererNonceOf(api.crypto.sha256, client.name, key, index);
  // A duplicate is compared with the envelope in its block, and the ledger may get that block a moment after
  // its certificate. A request with `timeout=0` cannot wait for it later, so it waits now.
  if (query.timeout === 0) await waitForCertifiedBlocks(channel, getSignal);

  const submission = await readSubmission(channel.port, body, {
    client,
    contentType: form.contentType,
    isData: form.isData,
    isRepeated:
      nonceOf &&
      (async (index) => (await channel.port.findSignedForClient(nonceOf(index))) !== undefined),
    itemsMax: api.limits.itemsMax,
    decodingBytesMax: api.limits.decodingBytesMax,
  });
  return isProblem(submission) ? submission : submit(api, head, request, submission, nonceOf);
}

/**
 * With `nonceOf`, it submits only the data that no earlier request with this `Idempotency-Key` has submitted. This function
 * is not `async`, so that it does not keep the list and the body in memory while the client waits.
 */
function submit(
  api: Api,
  { location, query }: SubmitHead,
  { channel, socket, getSignal }: SubmitRequest,
  submission: Submission,
  nonceOf: ((index: number) => Uint8Array) | undefined,
): Promise<HttpResponse | Problem> {
  const { isSingle, invalidItems = new Map(), lineNumbers } = submission;
  const { wait, timeout, results } = query;
  const timeoutMs = 1000 * timeout;
  const submitted: Promise<Outcomes | undefined> = nonceOf
    ? submitWithKey(api, channel, nonceOf, submission, { wait, timeoutMs, signal: getSignal() })
    : channel.port.submit(submission.list, {
        wait,
        timeoutMs,
        // A list with invalid items is answered item by item, too.
        needsItems: isSingle || results === 'all' || invalidItems.size > 0,
        signal: wait === 'admitted' ? undefined : getSignal(),
      });
  return submitted.then((result) => {
    if (result === undefined)
      return problem('malformed-body', 'The list cannot be split into envelopes.');
    // A writer that signs its envelopes needs no other credentials to keep its connection.
    if (result.admittedCount > 0) keepConnection(socket);
    return isSingle
      ? singleResponse(result.item(0), { channel, getSignal }, location.basePath, wait)
      : listResponse(result, invalidItems, query, lineNumbers);
  });
}
