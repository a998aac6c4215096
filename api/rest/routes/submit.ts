/**
 * The route that submits one transaction or a list. It reads the body (`submission.ts`), signs its data
 * (`submission-signing.ts`), passes the envelopes to the channel, waits for the requested stage, and describes the result
 * (`submission-responses.ts`).
 */

import type { FastifyRequest } from 'fastify';
import { keepConnection } from '../../../base/limits/connection-limit.ts';
import { encodeList } from '../../../ledger/envelope.ts';
import type { ValueOf } from '../../formats/json-schema.ts';
import { isProblem, type Problem, schemaProblem, unknownOutcome } from '../../http/errors.ts';
import { envelopesType, mediaTypeOf, octetStreamType, textType } from '../../http/media-types.ts';
import type { HttpResponse } from '../../http/responses.ts';
import { placeInSummary, placeJson } from '../block-head.ts';
import type { Api, App } from '../context.ts';
import { parseIdempotencyKey } from '../idempotency.ts';
import { waitForCertifiedBlocks } from '../read-waits.ts';
import { type BodyForm, readSubmission, unsplitProblem } from '../submission.ts';
import { readAttachment } from '../submission-attachment.ts';
import {
  type Answering,
  envelopeListResponse,
  type Outcome,
  outcomeOf,
  singleResponse,
  wholeListResponse,
} from '../submission-responses.ts';
import { createSubmissionSchema } from '../submission-schema.ts';
import { signData, submitEntries } from '../submission-signing.ts';

export const submitSchema = createSubmissionSchema({
  signing: 'this orderer signs',
  wait: 'Stage to wait for. If it is not reached in time, the answer is 503 with `outcome: unknown`',
  success:
    'All is certified, or decided with `wait=decided`. Only a list of signed envelopes has a result for each item, which may be another one',
});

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

export function readSubmitHead({ query, headers }: SubmitHead): BodyForm | Problem {
  const { sign, keyField } = query;
  const contentType = mediaTypeOf(headers['content-type']);
  if (sign !== undefined && contentType === envelopesType)
    return schemaProblem('sign', `does not apply to ${envelopesType}, which are signed`);
  if (keyField !== undefined && [envelopesType, octetStreamType, textType].includes(contentType))
    return schemaProblem('keyField', `applies only to JSON and its lines, not to ${contentType}`);
  const key = parseIdempotencyKey(headers['idempotency-key']);
  if (typeof key === 'object') return key;
  return { contentType, key, keyField, isData: sign !== undefined || contentType === textType };
}

export async function handleSubmit(
  api: Api,
  head: SubmitHead,
  request: SubmitRequest,
): Promise<HttpResponse | Problem> {
  const { wait, timeout } = head.query;
  const { channel, client, body, getSignal } = request;
  const form = readSubmitHead(head);
  if (isProblem(form)) return form;
  // A duplicate is compared with the envelope in its block, and the ledger may get that block a moment after
  // its certificate. A request with `timeout=0` cannot wait for it later, so it waits now.
  if (timeout === 0) await waitForCertifiedBlocks(channel, getSignal);

  const { envelopeBytesMax } = channel.port;
  const submission = await readSubmission(body, {
    contentType: form.contentType,
    isData: form.isData,
    key: form.key,
    keyField: form.keyField,
    client,
    dataBytesMax: envelopeBytesMax,
    itemsMax: api.limits.itemsMax,
    decodingBytesMax: api.limits.decodingBytesMax,
  });
  if (isProblem(submission)) return submission;
  const { isSingle } = submission;
  if (submission.kind === 'envelopes') return submitList(head, request, submission.list, isSingle);

  const { entries } = submission;
  if (isSingle && entries[0]!.key === undefined) {
    const envelope = signData(channel.port, entries[0]!.bytes, envelopeBytesMax);
    return isProblem(envelope) ? envelope : submitList(head, request, encodeList([envelope]), true);
  }
  const outcomes = await submitEntries(api, entries, {
    channel,
    client: client.name,
    envelopeBytesMax,
    wait,
    timeoutMs: 1000 * timeout,
    signal: getSignal(),
  });
  if (isProblem(outcomes)) return outcomes;
  if (!outcomes.every(isProblem)) keepConnection(request.socket);
  return isSingle
    ? describeSingle(outcomes[0]!, head, request)
    : wholeListResponse(entries, outcomes, answeringOf(head));
}

const answeringOf = ({ query: { wait, results } }: SubmitHead): Answering => ({
  wait,
  results,
  unknownOutcome,
});

/** This function is not `async`, so that it does not keep the list and the body in memory while the client waits. */
function submitList(
  head: SubmitHead,
  { channel, client, socket, getSignal }: SubmitRequest,
  list: Uint8Array,
  isSingle: boolean,
): Promise<HttpResponse | Problem> {
  const { wait, timeout, results } = head.query;
  const { port } = channel;
  const submitted = port.submit(list, {
    wait,
    timeoutMs: 1000 * timeout,
    needsItems: isSingle || results === 'all',
    signal: wait === 'admitted' ? undefined : getSignal(),
  });
  return submitted.then((result) => {
    if (result === undefined) return unsplitProblem;
    // A writer that signs its envelopes needs no other credentials to keep its connection.
    if (result.admittedCount > 0) keepConnection(socket);
    if (!isSingle) return envelopeListResponse(result, answeringOf(head));
    const outcome = outcomeOf(result.item(0), port.envelopeBytesMax);
    return describeSingle(outcome, head, { channel, client, getSignal });
  });
}

/** The place of a certified transaction also has the hash and the time of its block. */
async function describeSingle(
  outcome: Outcome,
  head: SubmitHead,
  { channel, client, getSignal }: Pick<SubmitRequest, 'channel' | 'client' | 'getSignal'>,
): Promise<HttpResponse | Problem> {
  if (isProblem(outcome)) return outcome;
  const { id, status, place, block } = outcome;
  let described = place && (block ? placeInSummary(block, place.index) : placeJson(place));
  if (place !== undefined && status === 'certified' && block === undefined) {
    await waitForCertifiedBlocks(channel, getSignal);
    described = await channel.blockCache.readPlace(place);
  }
  const { prefer } = head.headers;
  const attached =
    prefer && place && status === 'certified' && client.roles.has('reader')
      ? await readAttachment(channel, prefer, { id, block: place.block }, getSignal)
      : undefined;
  return singleResponse(outcome, described, head.location.basePath, answeringOf(head), attached);
}
