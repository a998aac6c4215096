/**
 * Decides which orderer is asked, when another one is asked, and when a question ends.
 *
 * A liar need not send anything false to do harm. It can stay silent, send its answer a byte at a time, or fail and
 * recover in turn. Every reader therefore asks through this one loop, which keeps three rules:
 *
 * 1. An attempt that is under way keeps other orderers from being asked only for the time of silence.
 * 2. A question has a deadline, which only progress that its caller has verified can move.
 * 3. The loop never waits for an attempt to end. It aborts the attempt, and goes on.
 *
 * It has no I/O and no clock of its own, so a test can run thousands of schedules.
 */

export interface Runtime {
  /** In ms. It never goes back. */
  now(): number;
  /** Returns the function that cancels the timer. */
  after(ms: number, onTime: () => void): () => void;
  /** 32 bytes that no orderer can predict, in hex. */
  nonce(): string;
}

/** One attempt at one source. */
export type Turn<S> = {
  readonly source: S;
  readonly signal: AbortSignal;
  /** How often this question has failed at this source. */
  readonly failureCount: number;
  /** Begins the deadline anew. Call it only for what a liar cannot repeat at will. */
  readonly onProgress: () => void;
};

/** What the sources have said to one question so far. */
export type Round<S, T> = {
  /** In the order of their arrival. */
  readonly answers: ReadonlyMap<S, T>;
  /** The last error of each source without an answer. When the question has ended, each of these has one. */
  readonly errors: ReadonlyMap<S, unknown>;
  readonly pendingCount: number;
  /** The time at which the remaining sources have had this long, by default the time of silence. It never moves back. */
  grace(ms?: number): number;
};

export type Question<S, T> = {
  readonly sources: readonly S[];
  /** Rejects unless the source gives a valid answer. */
  readonly attempt: (turn: Turn<S>) => Promise<T>;
  /**
   * The time at which the question ends: 0 if it is settled, and Infinity while it lacks answers. With any other time,
   * all remaining sources are asked at once. Default: the first answer settles it.
   */
  readonly judge?: (round: Round<S, T>) => number;
  /** How many sources are asked from the start. Default 1. */
  readonly width?: number | undefined;
  /** The source that is asked before all others. */
  readonly first?: S | undefined;
  /**
   * True for one of many questions that read a long range. The source that has taken the least time so far then comes
   * first. So a liar that sends each part just before the time of silence gets no more time than any other source.
   */
  readonly isBulk?: boolean | undefined;
  /** True if no source may be asked while an attempt is under way. */
  readonly isExclusive?: boolean | undefined;
  /** For how long after the last progress a source is asked again. Default: never. */
  readonly retryMs?: () => number;
  /** When the source is asked again after this error, and whether other sources should be preferred from now on. */
  readonly assess?: (error: unknown, count: number) => { pauseMs: number; isFault: boolean };
  /** For how long a correct source may hold its answer back, as until a transaction is certified. */
  readonly waitMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
};

/** The time for one response. A faulty source could send its response without end. */
export const responseMsMax = 120_000;
/** How long a source comes last after its first fault. It doubles with each further one. */
const demotionMs = { first: 15_000, max: 600_000 };
/** The longest time of a timer. */
const timerMsMax = 2 ** 31 - 1;

/** `isLate`: it became due after the time for repeating, so it does not keep its question open. */
type Pending = { isLate: boolean; readonly startMs: number; readonly controller: AbortController };

export class Scheduler<S> {
  readonly #runtime: Runtime;
  /** After this time without an answer, another source is asked as well. */
  readonly silenceMs: number;
  readonly #faults = new Map<S, { readonly count: number; readonly untilMs: number }>();
  readonly #spentMs = new Map<S, number>();

  constructor(runtime: Runtime, silenceMs = 2_000) {
    this.#runtime = runtime;
    this.silenceMs = silenceMs;
  }

  /** Long enough for a source that works. One that has failed the last time gets no more. */
  get shortSilenceMs(): number {
    return this.silenceMs / 10;
  }

  /** Resolves when the question is settled, when no source is left to ask, or at the deadline. Rejects only on abort. */
  async ask<T>(question: Question<S, T>): Promise<Round<S, T>> {
    const { sources, attempt, width = 1, waitMs = 0, retryMs = () => 0, signal } = question;
    const { judge = ({ answers }) => (answers.size > 0 ? 0 : Infinity) } = question;
    const { assess = () => ({ pauseMs: Infinity, isFault: true }) } = question;
    const runtime = this.#runtime;
    const [answers, errors] = [new Map<S, T>(), new Map<S, unknown>()];
    const untried = this.#sort(question);
    const pending = new Map<S, Pending>();
    const retries = new Map<S, { readonly dueMs: number; readonly isFault: boolean }>();
    const failureCounts = new Map<S, number>();
    let [progressMs, graceEndMs, answeredStartMs] = [runtime.now(), Infinity, Infinity];
    let wake = (): void => {};
    const onEvent = (): void => wake();
    const round: Round<S, T> = {
      answers,
      errors,
      get pendingCount() {
        return pending.size;
      },
      grace: (
        ms = Math.max(0, ...[...untried, ...pending.keys(), ...retries.keys()].map(silenceOf)),
      ) => (graceEndMs = Math.min(graceEndMs, runtime.now() + ms)),
    };
    const silenceOf = (source: S): number =>
      this.#faults.has(source) ? this.shortSilenceMs : this.silenceMs;

    const start = (source: S, dueMs: number): void => {
      const isLate = dueMs > progressMs + retryMs();
      const own = { isLate, startMs: runtime.now(), controller: new AbortController() };
      const onProgress = (): void => {
        own.isLate = false;
        progressMs = runtime.now();
        failureCounts.delete(source);
        wake();
      };
      const settle = (record: () => void): void => {
        if (!pending.delete(source)) return;
        this.charge(source, runtime.now() - own.startMs);
        record();
        wake();
      };
      const onAnswer = (answer: T): void => {
        answers.set(source, answer);
        errors.delete(source);
        answeredStartMs = own.startMs;
        this.#faults.delete(source);
      };
      const onError = (error: unknown): void => {
        const count = 1 + (failureCounts.get(source) ?? 0);
        const { pauseMs, isFault } = assess(error, count);
        failureCounts.set(source, count);
        errors.set(source, error);
        if (isFault && !signal?.aborted) this.demote(source);
        // The last attempt comes at the end of the time for repeating, and not after it.
        const [now, retryEndMs] = [runtime.now(), progressMs + retryMs()];
        const dueMs = Math.min(now + pauseMs, now < retryEndMs ? retryEndMs : Infinity);
        if (pauseMs < Infinity && retryMs() > 0) retries.set(source, { dueMs, isFault });
      };
      pending.set(source, own);
      retries.delete(source);
      const failureCount = failureCounts.get(source) ?? 0;
      attempt({ source, signal: own.controller.signal, failureCount, onProgress }).then(
        (answer) => settle(() => onAnswer(answer)),
        (error) => settle(() => onError(error)),
      );
    };

    /** The source whose pause ends first, if any is to be asked again. */
    const findRetry = (isHeldOpen: boolean, isInGrace: boolean) => {
      const retryEndMs = progressMs + retryMs();
      return [...retries]
        .filter(
          ([, { dueMs, isFault }]) =>
            (isHeldOpen || dueMs <= retryEndMs) && !(isInGrace && isFault),
        )
        .sort(([, a], [, b]) => a.dueMs - b.dueMs)[0];
    };

    /** The time from which so few attempts are within their time of silence that another one may begin. */
    const findRoomMs = (): number =>
      [...pending]
        .map(([source, { startMs }]) =>
          question.isExclusive ? Infinity : startMs + silenceOf(source),
        )
        .sort((a, b) => b - a)[Math.max(1, width - answers.size) - 1] ?? 0;

    signal?.addEventListener('abort', onEvent);
    try {
      for (;;) {
        signal?.throwIfAborted();
        const [judgedMs, now] = [judge(round), runtime.now()];
        // The responses of a bulk read share the link of the reader, so each of them slows the others down.
        const responseMs = responseMsMax * (question.isBulk ? Math.max(1, pending.size) : 1);
        const endMs = Math.min(judgedMs, progressMs + retryMs() + waitMs + responseMs);
        const isInGrace = judgedMs < Infinity;
        // While a slow liar keeps the question open, the others may come back from an outage.
        const isHeldOpen = [...pending.values()].some(({ isLate }) => !isLate);
        const retry = untried.length > 0 ? undefined : findRetry(isHeldOpen, isInGrace);
        const dueMs = untried.length > 0 ? 0 : (retry?.[1].dueMs ?? Infinity);
        if (now >= endMs || (!isHeldOpen && dueMs >= endMs)) return round;
        const nextMs = Math.max(dueMs, isInGrace && !question.isExclusive ? 0 : findRoomMs());
        if (nextMs <= now) {
          start(retry ? retry[0] : untried.shift()!, dueMs);
          continue;
        }
        const cancel = runtime.after(Math.min(nextMs - now, endMs - now, timerMsMax), onEvent);
        await new Promise<void>((resolve) => (wake = resolve));
        cancel();
      }
    } finally {
      signal?.removeEventListener('abort', onEvent);
      for (const [source, { startMs, controller }] of pending) {
        const tookMs = runtime.now() - startMs;
        const isOutrun = startMs < answeredStartMs && tookMs >= silenceOf(source);
        if (isOutrun && !signal?.aborted) this.demote(source);
        this.charge(source, tookMs);
        controller.abort();
      }
      pending.clear();
      for (const source of sources)
        if (!answers.has(source) && !errors.has(source)) errors.set(source, noResponse);
    }
  }

  #sort({ sources, first, isBulk }: Pick<Question<S, never>, 'sources' | 'first' | 'isBulk'>): S[] {
    const now = this.#runtime.now();
    const rankOf = (source: S): number => {
      if (source === first) return -Infinity;
      if (isBulk) return this.#spentMs.get(source) ?? 0;
      return Math.max(0, (this.#faults.get(source)?.untilMs ?? 0) - now);
    };
    return sources.toSorted((a, b) => rankOf(a) - rankOf(b));
  }

  /** Adds to the time that this source has taken. */
  charge(source: S, ms: number): void {
    this.#spentMs.set(source, (this.#spentMs.get(source) ?? 0) + ms);
  }

  /** Lets later questions begin with another source. */
  demote(source: S): void {
    const now = this.#runtime.now();
    const { count, untilMs } = this.#faults.get(source) ?? { count: 0, untilMs: 0 };
    // Attempts that were under way at the same time fail for the same reason.
    if (untilMs > now) return;
    const durationMs = Math.min(demotionMs.max, demotionMs.first * 2 ** count);
    this.#faults.set(source, { count: count + 1, untilMs: now + durationMs });
  }

  /** Rejects with the reason of the signal if that aborts. */
  async pause(ms: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    await new Promise<void>((resolve) => {
      const end = (): void => {
        cancel();
        signal?.removeEventListener('abort', end);
        resolve();
      };
      const cancel = this.#runtime.after(ms, end);
      signal?.addEventListener('abort', end);
    });
    signal?.throwIfAborted();
  }
}

const noResponse = Object.assign(new Error('the orderer has not responded in time'), {
  name: 'TimeoutError',
});
