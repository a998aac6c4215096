/**
 * Submits signed envelopes, and checks that each response is about them. An envelope may go to several
 * orderers, so some can reject it while another one has admitted it. Its outcome is unknown then.
 */

import type { ItemJson, ProblemJson, TransactionJson } from '../api/formats/json-types.ts';
import { toHex } from '../base/text.ts';
import { computeEnvelopeId, encodeList } from '../ledger/envelope.ts';
import { portableSha256 } from '../ledger/portable-hashes.ts';
import { type Attempt, hedgedRequest, PartialResponseError } from './hedged-request.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import {
  isRejection,
  isRejectionStatus,
  isTemporaryProblem,
  mayBeAccepted,
  ProblemError,
  ResponseError,
  totalFailure,
  verdictOf,
  withUnknownOutcome,
} from './request.ts';
import type { PlaceCheck } from './transaction-json.ts';

export type Submission = {
  readonly ranking: OrdererRanking;
  /** The attempt resolves to the JSON of the response. */
  readonly post: (type: string, body: Uint8Array) => Attempt<unknown>;
  /** It grows with the first response, which may accept only a part of a list. */
  readonly retryMs: () => number;
  readonly signal: AbortSignal | undefined;
  /** For a client with `trust` that waits for `certified`. */
  readonly places: PlaceCheck | undefined;
  /** True once an orderer may answer with an earlier stage. */
  readonly hasTimedOut: () => boolean;
};

/** Applications in plain JavaScript may pass an ArrayBuffer. */
function idOf(envelope: Uint8Array): string {
  const bytes = envelope instanceof ArrayBuffer ? new Uint8Array(envelope) : envelope;
  return toHex(computeEnvelopeId(portableSha256, bytes));
}

/** What the attempts so far have shown about one envelope. */
class Attempts {
  /** Attempts that are under way, or have failed in a way that does not rule out their success. */
  unconfirmedCount = 0;
  /** By orderer, why it has rejected the envelope. */
  readonly #verdicts = new Map<string, string>();
  /** The orderers that have rejected the envelope itself, as every correct one does. */
  readonly #judgedBy = new Set<string>();

  /**
   * A rejection of the envelope has its id, unless it has none. One of the request, such as for missing
   * credentials, may differ between orderers. So may a conflict with an envelope that is in no block yet.
   */
  onRejection(
    orderer: string,
    code: string | undefined,
    { id, block }: Record<string, unknown>,
  ): void {
    this.#verdicts.set(orderer, verdictOf(code, { id, block }));
    const proof = code === 'identity-conflict' ? block : id;
    if (proof !== undefined || code === 'bad-envelope') this.#judgedBy.add(orderer);
  }

  /** True if a correct orderer is among those that have rejected the envelope as this one has. */
  isRejected(orderer: string, { witnessCount }: OrdererRanking): boolean {
    const same = [...this.#verdicts.values()].filter(
      (each) => each === this.#verdicts.get(orderer),
    );
    return same.length >= witnessCount;
  }

  /** True if all orderers that have rejected the envelope may be liars, which can still have it ordered. */
  hasDoubtfulRejection({ byzantineMax }: OrdererRanking): boolean {
    return this.#verdicts.size > 0 && this.#verdicts.size <= byzantineMax;
  }

  mayBeOrdered({ witnessCount }: OrdererRanking): boolean {
    return this.unconfirmedCount > 0 && this.#judgedBy.size < witnessCount;
  }
}

const unconfirmedPlace =
  'no certified block shows the transaction at the place that an orderer names';
const unknownDetail = 'an orderer may have accepted the transaction, and none has confirmed it';

/** The error of `hedgedRequest`, for envelopes that may be ordered nevertheless. */
function unknownOutcomeOf(error: unknown): AggregateError {
  return withUnknownOutcome(
    error instanceof AggregateError ? error : totalFailure(unknownDetail, [error]),
  );
}

export function submitEnvelope(
  { ranking, post, retryMs, signal, places, hasTimedOut }: Submission,
  envelope: Uint8Array,
): Promise<TransactionJson> {
  const send = post('application/octet-stream', envelope);
  const attempts = new Attempts();
  const attempt: Attempt<TransactionJson> = async (orderer, ...rest) => {
    attempts.unconfirmedCount++;
    const result = (await send(orderer, ...rest).catch((error) => {
      if (!mayBeAccepted(error)) attempts.unconfirmedCount--;
      if (isRejection(error)) attempts.onRejection(orderer, error.code, error.problem);
      throw error;
    })) as TransactionJson | null;
    if (result?.id !== idOf(envelope))
      throw new ResponseError('the response is for another transaction');
    const isCertified = result.status === 'certified';
    if (places === undefined || (!isCertified && hasTimedOut())) return result;
    const confirmed = isCertified && (await places.confirm(orderer, result, envelope, rest[0]));
    if (confirmed) return { id: result.id, status: 'certified', ...confirmed };
    throw new ResponseError(unconfirmedPlace);
  };
  return hedgedRequest(ranking, attempt, retryMs, signal).catch((error) => {
    throw attempts.mayBeOrdered(ranking) && !signal?.aborted ? unknownOutcomeOf(error) : error;
  });
}

/**
 * Each attempt sends the items that are open: no orderer has accepted them, and too few have rejected
 * them. An item that stays open has the last result that it got, unless it may be ordered.
 *
 * An orderer whose pool was full gets only the first ones next time. If it got all, the bytes sent would
 * grow with the square of the length of a list that it takes in small parts.
 */
export async function submitEnvelopes(
  { ranking, post, retryMs, signal, places, hasTimedOut }: Submission,
  envelopes: readonly Uint8Array[],
): Promise<readonly ItemJson[]> {
  const open = new Map(envelopes.entries());
  const results: ItemJson[] = [];
  /** By index. Most lists are accepted at the first attempt, and need none. */
  const failed = new Map<number, Attempts>();
  /** The indexes of each attempt that has no result for its items, and may have had an effect. */
  const unanswered = new Set<readonly number[]>();
  const attemptsOf = (index: number): Attempts =>
    failed.get(index) ?? (failed.set(index, new Attempts()).get(index) as Attempts);
  /** By orderer, so that a liar cannot slow down the requests to the others. */
  const itemsMax = new Map<string, number>();
  const whole = encodeList(envelopes);
  const attempt: Attempt<void> = async (orderer, ...rest) => {
    const indexes = [...open.keys()].slice(0, itemsMax.get(orderer));
    const isShortened = indexes.length < open.size;
    const sent = indexes.map((index) => open.get(index) as Uint8Array);
    const body = results.length === 0 ? whole : encodeList(sent);
    const send = post('application/vnd.verbatim.envelopes', body);
    unanswered.add(indexes);
    const items = await send(orderer, ...rest).catch((error) => {
      if (!mayBeAccepted(error)) unanswered.delete(indexes);
      throw error;
    });
    if (!areResultsOf(items, sent))
      throw new ResponseError('the response does not have a result for each transaction');
    if (places !== undefined)
      for (const [at, item] of items.entries()) {
        const needsPlace = item.status === 200 || (item.status === 202 && !hasTimedOut());
        if (needsPlace) items[at] = await confirmItem(places, orderer, item, sent[at]!, rest[0]);
      }
    unanswered.delete(indexes);
    ranking.hasResponded = true;
    itemsMax.set(orderer, itemsMaxAfter(items, itemsMax.get(orderer) ?? Infinity));
    const hasAccepted = items.some(({ status }, at) => status < 400 && open.has(indexes[at]!));
    for (const [at, item] of items.entries()) {
      const index = indexes[at] as number;
      if (!open.has(index)) continue;
      results[index] = { ...item, index };
      if (item.status < 400) open.delete(index);
      else if (item.problem?.code === 'catching-up') attemptsOf(index).unconfirmedCount++;
      else if (isRejectionStatus(item.status)) {
        attemptsOf(index).onRejection(orderer, item.problem?.code, item);
        if (attemptsOf(index).isRejected(orderer, ranking)) open.delete(index);
      }
    }
    if (open.size > 0)
      throw refusalOf(
        orderer,
        results.filter(({ index }) => open.has(index)),
        { hasAccepted, isShortened },
      );
  };
  await hedgedRequest(ranking, attempt, retryMs, signal).catch((error) => {
    if (signal?.aborted) throw error;
    if (results.length === 0) throw unanswered.size > 0 ? unknownOutcomeOf(error) : error;
  });
  for (const indexes of unanswered)
    for (const index of indexes) attemptsOf(index).unconfirmedCount++;
  return results.map((item) => {
    const attempts = item.status >= 400 ? failed.get(item.index) : undefined;
    return attempts?.mayBeOrdered(ranking) || attempts?.hasDoubtfulRejection(ranking)
      ? unknownItem(item, idOf(envelopes[item.index] as Uint8Array))
      : item;
  });
}

/**
 * How many items an orderer gets after this response. While its pool is full, the number is halved, down to twice
 * what the pool had room for. Otherwise it doubles.
 */
function itemsMaxAfter(items: readonly ItemJson[], previousMax: number): number {
  const fittingCount = items.filter(({ problem }) => problem?.code !== 'pool-full').length;
  if (fittingCount === items.length) return 2 * previousMax;
  return Math.max(Math.ceil(items.length / 2), 2 * fittingCount);
}

/** An item without a confirmed place gets a result with which it is sent again. */
async function confirmItem(
  places: PlaceCheck,
  orderer: string,
  item: ItemJson,
  envelope: Uint8Array,
  signal: AbortSignal,
): Promise<ItemJson> {
  const { index, status, id = '' } = item;
  const confirmed = status === 200 && (await places.confirm(orderer, item, envelope, signal));
  if (!confirmed)
    return { index, status: 503, problem: { code: 'catching-up', detail: unconfirmedPlace } };
  // The places in a list have no hash and no time.
  const { hash, time, ...block } = confirmed.block;
  return { index, status, id, ...confirmed, block };
}

/** In the form in which an orderer reports an unknown outcome. */
function unknownItem({ index, problem }: ItemJson, id: string): ItemJson {
  const detail = `The outcome is unknown: ${unknownDetail}. The last answer was: ${problem?.detail}`;
  return { index, status: 503, id, problem: { code: 'catching-up', detail, outcome: 'unknown' } };
}

function areResultsOf(items: unknown, envelopes: readonly Uint8Array[]): items is ItemJson[] {
  if (!Array.isArray(items) || items.length !== envelopes.length) return false;
  return envelopes.every((envelope, index) => {
    const { status, id, problem } = items[index] ?? {};
    if (status === 200 || status === 202) return problem === undefined && id === idOf(envelope);
    return Number.isInteger(status) && status >= 400;
  });
}

/**
 * Tells `hedgedRequest` whether to ask this orderer again, and whether to prefer others. `hasAccepted`: the orderer
 * has just accepted other items of the list. `isShortened`: it did not get all open items, so the last results of
 * some may be those of a liar.
 */
function refusalOf(
  orderer: string,
  items: readonly ItemJson[],
  { hasAccepted, isShortened }: { readonly hasAccepted: boolean; readonly isShortened: boolean },
): Error {
  const detail = 'the orderer refused transactions of the list';
  // The code differs between orderers, because their verdicts are compared for each item, and not for the list.
  if (!isShortened && items.every(({ status }) => isRejectionStatus(status)))
    return new ProblemError({ status: 400, code: orderer, detail } as ProblemJson);
  const isTemporary =
    isShortened || items.some(({ status, problem }) => isTemporaryProblem(status, problem?.code));
  if (hasAccepted) return new PartialResponseError(detail, isTemporary);
  return new ResponseError(detail, isTemporary);
}
