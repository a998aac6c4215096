/** Waits that end after a time, or when a signal aborts. They leave no timer and no listener. */

/** The part of AbortSignal that waits need. */
export type CancelSignal = {
  readonly aborted: boolean;
  addEventListener(type: 'abort', listener: () => void, options?: { once: boolean }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
};

/**
 * Resolves to true on an event, and to false on timeout or abort. `subscribe` must not call back at
 * once, and returns the function that unsubscribes.
 */
export function waitFor(
  subscribe: (onEvent: () => void) => () => void,
  timeoutMs: number,
  signal?: CancelSignal,
): Promise<boolean> {
  if (signal?.aborted) return Promise.resolve(false);
  return new Promise((resolve) => {
    const settle = (hasHappened: boolean): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', expire);
      unsubscribe();
      resolve(hasHappened);
    };
    const expire = (): void => settle(false);
    const timer = setTimeout(expire, timeoutMs);
    signal?.addEventListener('abort', expire);
    const unsubscribe = subscribe(() => settle(true));
  });
}

/** Resolves after `ms`, or on abort. */
export const sleep = (ms: number, signal?: CancelSignal): Promise<unknown> =>
  waitFor(() => () => {}, ms, signal);

const pollIntervalMsMax = 50;

/** Resolves to true when the condition holds; to false on timeout or abort. */
export async function pollUntil(
  isDone: () => boolean,
  timeoutMs: number,
  signal?: CancelSignal,
): Promise<boolean> {
  for (let waitedMs = 0; !isDone();) {
    if (signal?.aborted || waitedMs >= timeoutMs) return false;
    const pauseMs = Math.min(waitedMs + 2, pollIntervalMsMax);
    await sleep(pauseMs, signal);
    waitedMs += pauseMs;
  }
  return true;
}
