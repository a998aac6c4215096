/**
 * Turns the results of a submission into its response, for an orderer and for the sidecar. A success means that all
 * transactions have reached the requested stage. Only an orderer's `envelopeListResponse` can also have rejected ones.
 */

import { unknownIndex } from '../../ledger/types.ts';
import type {
  AttachedJson,
  ItemJson,
  PlaceJson,
  TransactionJson,
  TransactionStage,
} from '../formats/json-types.ts';
import { isProblem, type Problem, problem, problems, unknownOutcome } from '../http/errors.ts';
import { type HttpResponse, jsonResponse, noStore } from '../http/responses.ts';
import type { ItemResult, ListResult } from '../port.ts';
import { placeJson } from './block-head.ts';
import { type Entry, withOrigin } from './submission-entries.ts';

export type Accepted = Extract<ItemResult, { kind: 'admitted' }>;
export type Outcome = Accepted | Problem;

export type Answering = {
  readonly wait: TransactionStage;
  readonly results: 'all' | 'refused';
  /** Makes the 503 for transactions that may be ordered, or may have been. */
  readonly unknownOutcome: typeof unknownOutcome;
};

/** 200 if the transaction is certified, or decided and that was requested; else 202. */
const httpStatus = ({ status }: Accepted, wait: TransactionStage): number =>
  status === 'certified' || (status === 'decided' && wait === 'decided') ? 200 : 202;

const isLate = (result: Accepted, wait: TransactionStage): boolean =>
  wait !== 'admitted' && httpStatus(result, wait) === 202;

/** The earlier request may still be lost while its transaction has no place. */
const isDuplicate = ({ duplicate, place }: Accepted): boolean => duplicate && place !== undefined;

const lateListProblem = ({ wait, unknownOutcome }: Answering): Problem =>
  unknownOutcome(`Not all transactions of the list were ${wait} in time. They may still be.`);

/** `basePath`: the path of the channel, with which the links of the response begin. */
export function singleResponse(
  result: Accepted,
  block: PlaceJson | undefined,
  basePath: string,
  { wait, unknownOutcome }: Answering,
  attached?: AttachedJson,
): HttpResponse | Problem {
  const { id, status } = result;
  if (isLate(result, wait))
    return unknownOutcome(`The transaction was not ${wait} in time. It may still be.`, { id });
  const duplicate = isDuplicate(result);
  const body: TransactionJson = { id, status, duplicate, ...(block && { block }) };
  const location = `${basePath}/transactions/${id}`;
  const headers: Record<string, string> = { location, ...noStore };
  if (status === 'certified') headers['link'] = `<${location}/receipt>; rel="receipt"`;
  return jsonResponse(attached ? { ...body, attached } : body, headers, httpStatus(result, wait));
}

/** For a list that succeeds or fails as a whole. It has one outcome for each entry. */
export function wholeListResponse(
  entries: readonly Entry[],
  outcomes: readonly Outcome[],
  answering: Answering,
): HttpResponse | Problem {
  const { wait, results } = answering;
  if (outcomes.some(isProblem)) return listProblem(entries, outcomes, answering);
  const accepted = outcomes as readonly Accepted[];
  if (accepted.some((result) => isLate(result, wait))) return lateListProblem(answering);
  const items = (results === 'all' ? accepted : []).map((result, index) => ({
    ...acceptedItemJson(index, result, wait),
    ...entries[index]!.origin,
  }));
  const isPlaced = accepted.every((result) => httpStatus(result, wait) === 200);
  return jsonResponse(items, countHeaders(accepted.length, 0), isPlaced ? 200 : 202);
}

/** A rejection that no repeat cures comes first. The problem does not deny what has become of the other entries. */
function listProblem(
  entries: readonly Entry[],
  outcomes: readonly Outcome[],
  { unknownOutcome }: Answering,
): Problem {
  const isFinal = (outcome: Outcome): boolean =>
    isProblem(outcome) && problems[outcome.code].status < 500;
  const index = outcomes.findIndex(outcomes.some(isFinal) ? isFinal : isProblem);
  const reason = withOrigin(outcomes[index] as Problem, entries[index]!.origin);
  const mayBeOrdered = outcomes.some((outcome) =>
    isProblem(outcome) ? outcome.extensions['outcome'] === 'unknown' : !isDuplicate(outcome),
  );
  if (!mayBeOrdered) return reason;
  const detail = `${reason.detail} Other transactions of the list may be ordered.`;
  return isFinal(reason)
    ? problem(reason.code, detail, { ...reason.extensions, outcome: 'unknown' })
    : unknownOutcome(detail, reason.extensions);
}

/** For a list of signed envelopes at an orderer. Clients join unrelated calls into it, so each item has its own result. */
export function envelopeListResponse(
  list: ListResult,
  answering: Answering,
): HttpResponse | Problem {
  const { wait, results } = answering;
  if (!list.isComplete) return lateListProblem(answering);
  const items: ItemJson[] = [];
  if (results === 'all' || list.rejectedCount > 0) {
    for (let index = 0; index < list.count; index++) {
      const result = list.item(index);
      if (result.kind === 'rejected') items.push(refusedItemJson(index, rejectionProblem(result)));
      else if (isLate(result, wait)) return lateListProblem(answering);
      else if (results === 'all') items.push(acceptedItemJson(index, result, wait));
    }
  }
  const headers = countHeaders(list.admittedCount, list.rejectedCount);
  return jsonResponse(withoutOwnDuplicates(items), headers);
}

/** Admission calls an envelope a duplicate also if only this list has had it before. */
function withoutOwnDuplicates(items: readonly ItemJson[]): readonly ItemJson[] {
  if (!items.some(({ duplicate }) => duplicate)) return items;
  const newIds = new Set(items.filter(({ duplicate }) => duplicate === false).map(({ id }) => id));
  return items.map((item) =>
    item.duplicate && newIds.has(item.id) ? { ...item, duplicate: false } : item,
  );
}

const countHeaders = (acceptedCount: number, rejectedCount: number) => ({
  'verbatim-accepted': String(acceptedCount),
  'verbatim-rejected': String(rejectedCount),
  ...noStore,
});

function acceptedItemJson(index: number, result: Accepted, wait: TransactionStage): ItemJson {
  const { id, place } = result;
  const block = place && { block: placeJson(place) };
  return { index, status: httpStatus(result, wait), id, duplicate: isDuplicate(result), ...block };
}

/** `limit`: the size of an envelope that the channel allows. */
export const outcomeOf = (result: ItemResult, limit: number): Outcome =>
  result.kind === 'admitted' ? result : rejectionProblem(result, limit);

export function rejectionProblem(result: Exclude<ItemResult, Accepted>, limit?: number): Problem {
  const { code, detail, id, place } = result;
  const extensions = {
    id,
    ...(code === 'too-large' && { limit }),
    ...(place && place.index !== unknownIndex && { block: placeJson(place) }),
  };
  if (code === 'pruned') return problem(code, detail, { ...extensions, outcome: 'unknown' });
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
