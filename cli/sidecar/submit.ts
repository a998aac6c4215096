/**
 * Signs the data of a request with the application's key, and submits it. The nonce of an item follows from the
 * `Idempotency-Key` and its index, so a repeat has the ID of the first transaction at every orderer, and is ordered once.
 */
import { writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import type { ItemJson } from '../../api/formats/json-types.ts';
import { isProblem, problem } from '../../api/http/errors.ts';
import { jsonResponse, noStore } from '../../api/http/responses.ts';
import { readSubmitHead, type SubmitHead } from '../../api/rest/routes/submit.ts';
import { createPacer, readSubmission, signingCost } from '../../api/rest/submission.ts';
import { refusedItemJson } from '../../api/rest/submission-responses.ts';
import { toHex } from '../../base/text.ts';
import { hasUnknownOutcome } from '../../client/transport/request.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId, splitList } from '../../ledger/envelope.ts';
import { type Result, resolveRepeat, submitGroup } from '../client/submit-inputs.ts';
import { type Handler, knownCode, problemOf } from './handler.ts';

const { sha256 } = nodeCrypto;

export const submitTransactions: Handler<SubmitHead['query']> = async (
  request,
  { client, sign },
) => {
  const form = readSubmitHead(request);
  if (isProblem(form)) return form;
  const { limits } = request.server.api;
  const { key } = form;
  // With a key, the list has the data itself. The orderers judge its size, because they know the config.
  const submission = await readSubmission(
    { envelopeBytesMax: limits.bodyBytesMax, signForClient: sign },
    request.body as Uint8Array,
    {
      ...limits,
      ...form,
      client: request.client,
      isRepeated: key === undefined ? undefined : async () => false,
    },
  );
  if (isProblem(submission)) return submission;
  const { list, isSingle, invalidItems = new Map(), lineNumbers } = submission;
  const envelopes = splitList(list);
  if (envelopes === undefined)
    return problem('malformed-body', 'The list cannot be split into envelopes.');
  const indexes = [...Array(envelopes.length + invalidItems.size).keys()].filter(
    (index) => !invalidItems.has(index),
  );
  const pace = createPacer();
  for (const [row, data] of key === undefined ? [] : envelopes.entries()) {
    envelopes[row] = sign(data, writerNonceOf(sha256, key!, indexes[row]));
    await pace(signingCost + data.length);
  }

  // Only a certified block proves anything, so that is the default here.
  const wait = /[?&]wait=/.test(request.url) ? request.query.wait : 'certified';
  const settings = { wait, timeout: request.query.timeout, idempotencyKey: key, lines: true };
  let results: readonly Result[];
  try {
    results = envelopes.length === 0 ? [] : await submitGroup(client, envelopes, settings);
  } catch (error) {
    const failure = problemOf(error);
    if (!isSingle || !hasUnknownOutcome(error)) return failure;
    const id = toHex(computeEnvelopeId(sha256, envelopes[0]!));
    return { ...failure, extensions: { ...failure.extensions, id } };
  }
  if (key !== undefined) results = results.map(resolveRepeat);
  if (isSingle) return singleResponse(results[0]!, request.location.basePath);

  const items: ItemJson[] = [...invalidItems].map(([index, each]) => refusedItemJson(index, each));
  for (const [row, result] of results.entries())
    items.push(Object.assign({ index: 0 }, result, { index: indexes[row]! }));
  const refusedCount = items.filter(({ problem }) => problem !== undefined).length;
  const headers = {
    'verbatim-accepted': `${items.length - refusedCount}`,
    'verbatim-rejected': `${refusedCount}`,
    ...noStore,
  };
  const shown = items
    .filter(({ problem }) => problem !== undefined || request.query.results === 'all')
    .sort((a, b) => a.index - b.index)
    .map((item) => ({ ...item, line: lineNumbers?.[item.index] }));
  const isLate = wait !== 'admitted' && items.some(({ status }) => status === 202);
  return jsonResponse(shown, headers, isLate ? 202 : 200);
};

function singleResponse({ status, id, duplicate, block, problem: why }: Result, basePath: string) {
  if (why !== undefined)
    return problem(knownCode(why.code), why.detail, { id, block, outcome: why.outcome });
  const body = { id, status: status === 200 ? 'certified' : 'admitted', duplicate, block };
  return jsonResponse(body, { location: `${basePath}/transactions/${id}`, ...noStore }, status);
}
