/** Turns the results of a submission into its response: the status of one transaction, or a list of items. */

import { unknownIndex } from '../../ledger/types.ts';
import type {
  ItemJson,
  PlaceJson,
  TransactionJson,
  TransactionStage,
} from '../formats/json-types.ts';
import { isProblem, type Problem, problem, problems, unknownOutcome } from '../http/errors.ts';
import { type HttpResponse, jsonResponse, noStore } from '../http/responses.ts';
import type { CancelSignal, ItemResult } from '../port.ts';
import { placeInSummary, placeJson } from './block-head.ts';
import type { ChannelContext } from './channel-contexts.ts';
import type { Outcome, Outcomes } from './idempotency.ts';
import { waitForCertifiedBlocks } from './read-waits.ts';

type AdmittedItem = Extract<ItemResult, { kind: 'admitted' }>;

type SubmitQuery = { readonly wait: TransactionStage; readonly results: 'all' | 'refused' };
type ChannelRequest = { readonly channel: ChannelContext; readonly getSignal: () => CancelSignal };

/** `basePath`: the path of the channel, with which the links of the response begin. */
export async function singleResponse(
  result: Outcome,
  request: ChannelRequest,
  basePath: string,
  wait: TransactionStage,
): Promise<HttpResponse | Problem> {
  if (result.kind !== 'admitted')
    return rejectionProblem(result, request.channel.port.envelopeBytesMax);
  const { id, status, duplicate } = result;
  const block = await describePlace(result, request);
  const body: TransactionJson = { id, status, duplicate, ...(block && { block }) };
  const location = `${basePath}/transactions/${id}`;
  const headers: Record<string, string> = { location, ...noStore };
  if (status === 'certified') headers['link'] = `<${location}/receipt>; rel="receipt"`;
  return jsonResponse(body, headers, httpStatus(result, wait));
}

/** The place of a certified transaction also has the hash and the time of its block. */
async function describePlace(
  { status, place, block }: AdmittedItem,
  { channel, getSignal }: ChannelRequest,
): Promise<PlaceJson | undefined> {
  if (place === undefined) return undefined;
  if (status !== 'certified') return placeJson(place);
  if (block !== undefined) return placeInSummary(block, place.index);
  await waitForCertifiedBlocks(channel, getSignal);
  return channel.blockCache.readPlace(place);
}

/** 200 if the transaction is certified, or decided and that was requested; else 202. */
function httpStatus({ status }: AdmittedItem, wait: TransactionStage): number {
  return status === 'certified' || (status === 'decided' && wait === 'decided') ? 200 : 202;
}

/**
 * `invalidItems`: the items of the request that never reached the channel, by their index in the request.
 * `list` has the results of the others, in the same order. `lineNumbers`: by that index, if the body had lines.
 */
export function listResponse(
  list: Outcomes,
  invalidItems: ReadonlyMap<number, Problem>,
  { wait, results }: SubmitQuery,
  lineNumbers?: readonly number[],
): HttpResponse {
  const items: ItemJson[] = [];
  const rejectedCount = list.rejectedCount + invalidItems.size;
  if (results === 'all' || rejectedCount > 0) {
    let listIndex = 0;
    for (let index = 0; index < list.count + invalidItems.size; index++) {
      const result = invalidItems.get(index) ?? list.item(listIndex++);
      if (result.kind !== 'admitted') items.push(refusedItemJson(index, rejectionProblem(result)));
      else if (results === 'all') items.push(admittedItemJson(index, result, wait));
    }
  }
  const headers = {
    'verbatim-accepted': String(list.admittedCount),
    'verbatim-rejected': String(rejectedCount),
    ...noStore,
  };
  const body = lineNumbers
    ? items.map((item) => ({ ...item, line: lineNumbers[item.index] }))
    : items;
  return jsonResponse(body, headers, list.isComplete ? 200 : 202);
}

function admittedItemJson(index: number, result: AdmittedItem, wait: TransactionStage): ItemJson {
  const { id, duplicate, place } = result;
  const block = place && { block: placeJson(place) };
  return { index, status: httpStatus(result, wait), id, duplicate, ...block };
}

function rejectionProblem(result: Exclude<Outcome, AdmittedItem>, limit?: number): Problem {
  if (isProblem(result)) return result;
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

export function refusedItemJson(index: number, { code, detail, extensions }: Problem): ItemJson {
  const { id, block, outcome } = extensions as Pick<ItemJson, 'id' | 'block'> & {
    outcome?: 'unknown';
  };
  const problem = { code, detail, ...(outcome && { outcome }) } as NonNullable<ItemJson['problem']>;
  const { status } = problems[code];
  return { index, status, ...(id && { id }), ...(block && { block }), problem };
}
