/**
 * Signs the data of a request with the application's key, and submits it. The nonce of an entry follows from its
 * idempotency key, so a repeat has the ID of the first transaction at every orderer, and is ordered once. Every list
 * succeeds or fails as a whole.
 */
import type { ItemJson, PlaceJson, TransactionJson } from '../../api/formats/json-types.ts';
import { isProblem, type Problem, problem } from '../../api/http/errors.ts';
import { readSubmitHead, type SubmitHead } from '../../api/rest/routes/submit.ts';
import { readSubmission, type Submission, unsplitProblem } from '../../api/rest/submission.ts';
import { type Entry, keyConflictProblem } from '../../api/rest/submission-entries.ts';
import { submitDistinct } from '../../api/rest/submission-repeats.ts';
import {
  type Accepted,
  type Outcome,
  singleResponse,
  wholeListResponse,
} from '../../api/rest/submission-responses.ts';
import { toHex } from '../../base/text.ts';
import { hasUnknownOutcome, ProblemError } from '../../client/transport/request.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { computeEnvelopeId, splitList } from '../../ledger/envelope.ts';
import { type Handler, knownCode, problemOf, problemOfRejection } from './handler.ts';
import { judgeList, toEnvelope, unknownOutcome } from './list-judgement.ts';

const { sha256 } = fastestCrypto;

export const submitTransactions: Handler<SubmitHead['query']> = async (request, context) => {
  const form = readSubmitHead(request);
  if (isProblem(form)) return form;
  const { itemsMax, decodingBytesMax, bodyBytesMax } = request.server.api.limits;
  const submission = await readSubmission(request.body as Uint8Array, {
    ...form,
    client: request.client,
    dataBytesMax: bodyBytesMax,
    itemsMax,
    decodingBytesMax,
  });
  if (isProblem(submission)) return submission;
  const entries = entriesOf(submission);
  if (entries === undefined) return unsplitProblem;

  const { client, signal } = context;
  const { results, timeout: timeoutSeconds } = request.query;
  const wait = request.query.wait === 'admitted' ? 'admitted' : 'certified';
  const options = { wait, timeoutSeconds, signal } as const;
  const answering = { wait, results, unknownOutcome } as const;
  if (submission.isSingle) {
    const entry = entries[0]!;
    const envelope = toEnvelope(entry, context);
    let result: TransactionJson;
    try {
      result = await client.submit(envelope, options);
    } catch (error) {
      return singleProblem(error, entry, envelope);
    }
    const accepted = toAccepted(result.id, result.status === 'certified', result);
    return singleResponse(accepted, result.block, request.location.basePath, answering);
  }

  const deadlineMs = performance.now() + 1000 * timeoutSeconds;
  const remainingMs = (): number => Math.max(0, deadlineMs - performance.now());
  const scope = { channel: request.server.api, client: undefined };
  const outcomes = await submitDistinct(sha256, entries, scope, async (distinct, busy) => {
    const judged = await judgeList(distinct, context, remainingMs());
    if (isProblem(judged)) return judged;
    if (busy !== undefined) return busy;
    const { envelopes, repeats } = judged;
    const timeoutSeconds = Math.ceil(remainingMs() / 1000);
    const items = await client.submitList(envelopes, { ...options, timeoutSeconds });
    return items.map((item, row) =>
      itemOutcome(repeats.has(row) ? { ...item, duplicate: true } : item, distinct[row]!),
    );
  });
  return isProblem(outcomes) ? outcomes : wholeListResponse(entries, outcomes, answering);
};

/** Undefined if the envelopes cannot be split. */
function entriesOf(submission: Submission): readonly Entry[] | undefined {
  if (submission.kind === 'entries') return submission.entries;
  return splitList(submission.list)?.map((bytes, index) => {
    const origin = submission.isSingle ? undefined : { index };
    return { bytes, isSigned: true, key: undefined, origin };
  });
}

function toAccepted(
  id: string,
  isCertified: boolean,
  { duplicate = false, block }: { readonly duplicate?: boolean; readonly block?: PlaceJson },
): Accepted {
  const place = block && { block: Number(block.number), index: block.index };
  return { kind: 'admitted', id, duplicate, status: isCertified ? 'certified' : 'admitted', place };
}

function itemOutcome(item: ItemJson, entry: Entry): Outcome {
  const { status, id, block, problem: why } = item;
  if (why === undefined) return toAccepted(id!, status === 200, item);
  const extensions = { id, block, outcome: why.outcome, hasOtherData: why.hasOtherData };
  return entryProblem(entry, why.code, why.detail, extensions);
}

function singleProblem(error: unknown, entry: Entry, envelope: Uint8Array): Problem {
  if (hasUnknownOutcome(error)) {
    const failure = problemOf(error);
    const id = toHex(computeEnvelopeId(sha256, envelope));
    return { ...failure, extensions: { ...failure.extensions, id } };
  }
  if (!(error instanceof ProblemError)) throw error;
  const { type, title, status, instance, code, detail, ...extensions } = error.problem;
  return entryProblem(entry, code, detail, extensions);
}

/** For a rejection by the orderers. */
function entryProblem(
  { isSigned, key }: Entry,
  code: string,
  detail: string,
  { hasOtherData, ...extensions }: Problem['extensions'],
): Problem {
  const { id, block } = extensions;
  // A verdict on the application's own envelope does not concern the key or the channel of the sidecar.
  if (isSigned && id !== undefined) return problem(knownCode(code), detail, extensions);
  if (key === undefined || code !== 'identity-conflict')
    return problemOfRejection(code, detail, extensions);
  // The client has compared the data with the first transaction, if it could read that.
  return hasOtherData
    ? keyConflictProblem(`${id}`, { block })
    : unknownOutcome('A transaction has this key, and cannot be compared with the data yet.', {
        id,
      });
}
