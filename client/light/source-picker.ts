/** Asks sources at the same time, or one after the other. No source can make a reader wait for long. */
import { commonReason } from '../../ledger/verify/rejection.ts';
import type { Runtime, Source } from './source.ts';

/** Requests that run at the same time, and that end together. */
export class Requests {
  readonly #runtime: Runtime;
  readonly #outer: AbortSignal | undefined;
  readonly #pending = new Set<AbortController>();
  #onEvent: ((hasHappened: boolean) => void) | undefined;
  readonly #wake = (): void => this.#onEvent?.(true);

  constructor(runtime: Runtime, signal: AbortSignal | undefined) {
    signal?.throwIfAborted();
    this.#runtime = runtime;
    this.#outer = signal;
    signal?.addEventListener('abort', this.#wake);
  }

  get isPending(): boolean {
    return this.#pending.size > 0;
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  /** Neither callback is called after `close`. */
  start<T>(
    request: (signal: AbortSignal) => Promise<T>,
    onValue: (value: T) => void,
    onError: (error: unknown) => void,
  ): void {
    const controller = new AbortController();
    const settle = (report: () => void): void => {
      if (this.#pending.delete(controller)) report();
      this.#wake();
    };
    this.#pending.add(controller);
    request(controller.signal).then(
      (value) => settle(() => onValue(value)),
      (error) => settle(() => onError(error)),
    );
  }

  /** Waits until a request ends. False if the time comes first. Throws if the signal aborts. */
  async waitUntil(timeMs: number): Promise<boolean> {
    this.#outer?.throwIfAborted();
    const waitMs = Math.max(0, timeMs - this.#runtime.now());
    const cancel = this.#runtime.after(waitMs, () => this.#onEvent?.(false));
    const hasHappened = await new Promise<boolean>((resolve) => (this.#onEvent = resolve));
    cancel();
    this.#outer?.throwIfAborted();
    return hasHappened;
  }

  close(): void {
    this.#outer?.removeEventListener('abort', this.#wake);
    for (const controller of this.#pending) controller.abort();
    this.#pending.clear();
  }
}

/** After this time without a result, the next source is asked as well. */
const silenceMs = 2_000;
/** The time for one response. A faulty source could send its response without end. */
export const responseMsMax = 120_000;

/**
 * Prefers the source that has taken the least time so far. A liar that drips its blocks, each just before a timeout,
 * is asked again only when every other source has worked for as long.
 */
export class SourcePicker<S> {
  readonly #runtime: Runtime;
  readonly #spentMs = new Map<S, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The preferred source comes first. */
  sort(sources: readonly S[]): S[] {
    return sources.toSorted((a, b) => (this.#spentMs.get(a) ?? 0) - (this.#spentMs.get(b) ?? 0));
  }

  charge(source: S, ms: number): void {
    this.#spentMs.set(source, (this.#spentMs.get(source) ?? 0) + ms);
  }

  /** The first result of `attempt`, which throws unless it is valid. Without one, the error of each source. */
  async ask<T>(
    sources: readonly S[],
    attempt: (source: S, signal: AbortSignal) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<{ readonly source: S; readonly value: T } | Map<S, unknown>> {
    const runtime = this.#runtime;
    const requests = new Requests(runtime, signal);
    const errors = new Map<S, unknown>();
    const startedAt = new Map<S, number>();
    let result: { readonly source: S; readonly value: T } | undefined;
    try {
      for (const source of this.sort(sources)) {
        startedAt.set(source, runtime.now());
        requests.start(
          (signal) => attempt(source, signal),
          (value) => (result ??= { source, value }),
          (error) => errors.set(source, error),
        );
        await requests.waitUntil(runtime.now() + silenceMs);
        if (result !== undefined) return result;
      }
      // The pending responses share the link of the reader, so each of them slows the others down.
      const endMs = runtime.now() + responseMsMax * requests.pendingCount;
      while (result === undefined && requests.isPending && (await requests.waitUntil(endMs)));
      return result ?? new Map(sources.map((each) => [each, errors.get(each) ?? noResponse()]));
    } finally {
      requests.close();
      // A source that has failed also pays for the time of those that were asked in its place.
      for (const [source, startMs] of startedAt) this.charge(source, runtime.now() - startMs);
    }
  }
}

export const noResponse = (): Error =>
  Object.assign(new Error('the orderer has not responded in time'), { name: 'TimeoutError' });

export function allFailed(what: string, errors: ReadonlyMap<Source, unknown>): AggregateError {
  const causes = [...errors].map(([{ url }, error]) => `${url}: ${(error as Error).message}`);
  return aggregate([...errors.values()], [what, ...causes].join('; '));
}

/** It has a `reason` if a verifier has rejected an answer. */
export function aggregate(errors: readonly unknown[], message: string): AggregateError {
  const reason = commonReason(errors);
  return Object.assign(new AggregateError(errors, message), reason && { reason });
}
