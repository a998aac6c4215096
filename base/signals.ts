/** Combines abort signals, and ends waits with them. */

/** Aborts with the first of these signals. */
export function anySignal(...signals: readonly (AbortSignal | undefined)[]): AbortSignal {
  const sources = signals.filter((signal) => signal !== undefined);
  return sources.length === 1 ? sources[0]! : AbortSignal.any(sources);
}

/** Rejects as soon as the signal aborts. For work that others share, and that therefore goes on. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort);
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/**
 * The signal of `work` aborts with `closed`, or after the time. It leaves nothing in `closed`, which may therefore
 * live as long as the process.
 */
export async function withTimeout<T>(
  closed: AbortSignal,
  timeoutMs: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  closed.throwIfAborted();
  const controller = new AbortController();
  const onClosed = (): void => controller.abort(closed.reason);
  const timer = setTimeout(() => {
    controller.abort(new Error('the orderer has not responded in time'));
  }, timeoutMs);
  closed.addEventListener('abort', onClosed);
  try {
    return await work(controller.signal);
  } finally {
    clearTimeout(timer);
    closed.removeEventListener('abort', onClosed);
  }
}

const growthMax = 64;
const growthLastsMs = 3_600_000;

/**
 * Like `withTimeout`, but the time doubles whenever it runs out, so that repeated work succeeds on a slow link. A liar can
 * cause that too, so the growth has a bound and an end. A success does not end it: small reads would starve a large one.
 */
export function growingTimeout(firstMs: number) {
  let grown = { ms: firstMs, untilMs: 0 };
  return <T>(closed: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> => {
    const timeoutMs = performance.now() < grown.untilMs ? grown.ms : firstMs;
    const ms = Math.min(2 * timeoutMs, growthMax * firstMs);
    return withTimeout(closed, timeoutMs, (signal) =>
      work(signal).finally(() => {
        if (signal.aborted && !closed.aborted)
          grown = { ms, untilMs: performance.now() + growthLastsMs };
      }),
    );
  };
}
