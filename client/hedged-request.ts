/**
 * Hedged requests: the same request goes to one orderer after another until one returns a valid
 * response. Some orderers may be Byzantine: not respond, reject without a reason or return an invalid
 * response.
 */
import { anySignal } from '../base/signals.ts';
import type { OrdererRanking } from './orderer-ranking.ts';
import {
  groupProblems,
  isRejection,
  isTemporary,
  type ProblemError,
  ResponseError,
  totalFailure,
} from './request.ts';
import { pause, retryPauseMs } from './retry-pause.ts';

/**
 * Sends the request to one orderer. Throws if there is no valid response. `failedAttempts`: how
 * often the same request has failed at this orderer.
 */
export type Attempt<T> = (
  orderer: string,
  signal: AbortSignal,
  failedAttempts: number,
) => Promise<T>;

/**
 * An orderer has done a part of the request, and may do the rest later. The pauses and the time for repeating begin
 * anew, because otherwise a long list would fail at an orderer that is working through it.
 */
export class PartialResponseError extends ResponseError {}

/** Time for a response that only one orderer may have. A faulty one could send it without end. */
export const slowResponseMsMax = 120_000;

type Settled<T> = { readonly orderer: string; readonly value?: T; readonly error?: unknown };
/** The last failure at one orderer. `retryAt` is Infinity if the request is not repeated there. */
type Failure = { readonly error: unknown; readonly count: number; readonly retryAt: number };

/**
 * Returns the first valid response. After some time without one, the request also goes to the next
 * orderer, while the earlier ones may still respond. Where it fails for a temporary reason, it is
 * repeated for `retryMs`, which may be a function if it changes meanwhile.
 *
 * Throws the ProblemError when at least half of the orderers reject the request (`isRejection`),
 * because then one of them is correct. A 404 or 410 is final only when all orderers were tried:
 * others may be further ahead, or keep older blocks. So is the rejection by one of two. Throws an
 * AggregateError when all orderers fail in another way.
 */
export async function hedgedRequest<T>(
  ranking: OrdererRanking,
  attempt: Attempt<T>,
  retryMs: number | (() => number),
  signal?: AbortSignal,
): Promise<T> {
  const finished = new AbortController();
  const signals = anySignal(signal, finished.signal);
  let progressAt = performance.now();
  const untried = ranking.list();
  /** By orderer, in the order of their start. */
  const pending = new Map<string, Promise<Settled<T>>>();
  const failures = new Map<string, Failure>();
  /** End of the time that the pending orderers have before the next one is asked. */
  let silentAt = 0;
  const rejections: ProblemError[] = [];
  /** Pending orderers have until then to refute a rejection. A 404 is too common to wait so long. */
  let refuteUntil = 0;
  let rejection: ProblemError | undefined;

  const start = (orderer: string): void => {
    const failedAttempts = failures.get(orderer)?.count ?? 0;
    const settled = attempt(orderer, signals, failedAttempts).then(
      (value) => ({ orderer, value }),
      (error: unknown) => ({ orderer, error }),
    );
    pending.set(orderer, settled);
  };

  try {
    for (;;) {
      const now = performance.now();
      if (untried.length > 0 && now >= silentAt) {
        const orderer = untried.shift() as string;
        silentAt = now + ranking.silenceMs(orderer);
        start(orderer);
      }
      const retry = rejection ? undefined : findNextRetry(failures, pending);
      if (retry && retry.at <= now) {
        start(retry.orderer);
        continue;
      }
      const mayEnd = untried.length === 0 && (rejection || retry === undefined);
      const endAt = rejection ? Math.max(silentAt, refuteUntil) : Infinity;
      if (mayEnd && (pending.size === 0 || now >= endAt)) break;
      const hedgeAt = untried.length > 0 ? silentAt : endAt;
      const wakeAt = Math.min(hedgeAt, retry?.at ?? Infinity);
      const settled = await waitForSettled(pending.values(), wakeAt - now, signals);
      if (settled === undefined) continue;

      const { orderer, error } = settled;
      if ('value' in settled) {
        reportOrder(ranking, pending.keys(), orderer);
        return settled.value as T;
      }
      signal?.throwIfAborted();
      pending.delete(orderer);
      if (untried.length > 0) silentAt = 0;
      const hasProgress = error instanceof PartialResponseError;
      const count = hasProgress ? 1 : 1 + (failures.get(orderer)?.count ?? 0);
      if (isRejection(error)) {
        rejections.push(error);
        const same = groupProblems(rejections)[0]!;
        const { status } = same[0]!.problem;
        if (status !== 404 && status !== 410 && same.length >= ranking.witnessCount) throw same[0];
        if (rejections.length > ranking.byzantineMax) rejection = same[0];
        if (error.problem.status !== 404) refuteUntil = performance.now() + slowResponseMsMax;
      } else ranking.onFailure(orderer);
      const failedAt = performance.now();
      if (hasProgress) progressAt = failedAt;
      const retryUntil = progressAt + (typeof retryMs === 'number' ? retryMs : retryMs());
      const retryAt =
        isTemporary(error) && failedAt < retryUntil
          ? Math.min(retryUntil, failedAt + retryPauseMs(count, error))
          : Infinity;
      failures.set(orderer, { error, count, retryAt });
    }
  } finally {
    finished.abort();
  }
  throw (
    rejection ??
    totalFailure(
      'no orderer returned a valid response',
      [...failures.values()].map(({ error }) => error),
    )
  );
}

/** Orderers that were asked earlier than the one that responded first were too slow. */
function reportOrder(ranking: OrdererRanking, started: Iterable<string>, first: string): void {
  for (const orderer of started) {
    if (orderer === first) break;
    ranking.onFailure(orderer);
  }
  ranking.onResponse(first);
}

function findNextRetry(
  failures: ReadonlyMap<string, Failure>,
  pending: ReadonlyMap<string, unknown>,
): { readonly orderer: string; readonly at: number } | undefined {
  let next: { readonly orderer: string; readonly at: number } | undefined;
  for (const [orderer, { retryAt }] of failures) {
    if (retryAt < (next?.at ?? Infinity) && !pending.has(orderer)) next = { orderer, at: retryAt };
  }
  return next;
}

/** Undefined if no attempt settles within the time. */
async function waitForSettled<T>(
  pending: Iterable<Promise<T>>,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<T | undefined> {
  if (timeoutMs === Infinity) return Promise.race(pending);
  const settled = new AbortController();
  const timeout = pause(timeoutMs, anySignal(signal, settled.signal));
  try {
    return await Promise.race([...pending, timeout.then(() => undefined)]);
  } finally {
    settled.abort();
  }
}
