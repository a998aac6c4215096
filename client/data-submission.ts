/** Submits data that an orderer signs. Two orderers would make two transactions of it. */
import { headerKeyPattern, headerKeyRule } from '../api/formats/idempotency-keys.ts';
import type { TransactionJson } from '../api/formats/json-types.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import {
  type FetchOptions,
  fetchSmallJson,
  groupProblems,
  isRejection,
  isTemporary,
  mayBeAccepted,
  ProblemError,
  ResponseError,
  totalFailure,
  withUnknownOutcome,
} from './request.ts';
import { pause, retryPauseMs } from './retry-pause.ts';
import { doubledTimeoutMs } from './stall-timer.ts';

export type DataSubmission = {
  readonly path: string;
  readonly data: Uint8Array;
  readonly idempotencyKey: string | undefined;
  /** Time that the orderer may wait before it responds. */
  readonly waitMs: number;
};

/**
 * Sends the data to an orderer that responds, and to the next one only if it was certainly not
 * accepted. With a key, it is repeated at an orderer that may have accepted it.
 */
export async function submitToOne(
  ranking: OrdererRanking,
  request: Pick<FetchOptions, 'fetch' | 'signal'>,
  { path, data, idempotencyKey, waitMs }: DataSubmission,
  retryMs: number,
): Promise<TransactionJson> {
  const { signal } = request;
  if (idempotencyKey !== undefined && !headerKeyPattern.test(idempotencyKey))
    throw new TypeError(`an idempotency key has ${headerKeyRule}`);
  const silenceMs = ranking.defaultSilenceMs;
  const headers =
    idempotencyKey === undefined ? {} : { 'idempotency-key': JSON.stringify(idempotencyKey) };
  const content = { ...request, type: 'application/octet-stream', body: data, headers };
  const retryUntil = performance.now() + retryMs;
  /** The orderer that may have accepted the data. */
  let unconfirmed: { readonly orderer: string; readonly error: unknown } | undefined;
  for (let round = 1; ; round++) {
    const errors: unknown[] = [];
    for (const orderer of unconfirmed
      ? [unconfirmed.orderer]
      : ranking.listForKey(idempotencyKey)) {
      let isSent = false;
      try {
        await fetchSmallJson(`${orderer}/chain`, {
          ...request,
          timeoutMs: doubledTimeoutMs(silenceMs, round - 1),
        });
        isSent = true;
        const result = await fetchSmallJson<TransactionJson>(`${orderer}/${path}`, {
          ...content,
          timeoutMs: waitMs + silenceMs,
        });
        ranking.onResponse(orderer);
        if (idempotencyKey && result.status !== 'certified')
          ranking.onKeyHeld(idempotencyKey, orderer);
        return result;
      } catch (error) {
        const isUnconfirmed = isSent && (signal?.aborted || mayBeAccepted(error));
        if (idempotencyKey && isUnconfirmed) ranking.onKeyHeld(idempotencyKey, orderer);
        signal?.throwIfAborted();
        errors.push(error);
        if (isRejection(error)) {
          // Another orderer may not know the key yet, and would order the data.
          const isKeyUsed = idempotencyKey !== undefined && isSent && error.problem.status === 409;
          if (isKeyUsed) throw error;
          // The rejection of a repeat says nothing about the first attempt.
          if (unconfirmed) throw unconfirmedError(unconfirmed.error);
          continue;
        }
        ranking.onFailure(orderer);
        if (isUnconfirmed) {
          if (idempotencyKey === undefined) throw unconfirmedError(error);
          unconfirmed = { orderer, error };
          break;
        }
      }
    }
    const rejections = errors.filter(isRejection);
    if (!unconfirmed && rejections.length > ranking.byzantineMax)
      throw groupProblems(rejections)[0]![0];
    if (!errors.some(isTemporary) || performance.now() >= retryUntil) {
      throw unconfirmed
        ? unconfirmedError(unconfirmed.error)
        : totalFailure('no orderer accepted the data', errors);
    }
    await pause(retryPauseMs(round, errors.at(-1)), signal);
  }
}

/** The data may have been accepted. Responses and timeouts keep their type or name. */
function unconfirmedError(error: unknown): unknown {
  if (error instanceof ProblemError || error instanceof ResponseError)
    return withUnknownOutcome(error);
  const message =
    'The connection failed after the data was sent, which may have been accepted: look for it in the chain before you submit it again';
  const { name } = error as Error;
  return withUnknownOutcome(Object.assign(new Error(message, { cause: error }), { name }));
}
