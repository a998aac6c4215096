/** Waits that end after a time, or when a signal aborts. They leave no timer and no listener. */
import type { CancelSignal, ChannelPort } from './port.ts';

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
  for (let waitedMs = 0; !isDone(); ) {
    if (signal?.aborted || waitedMs >= timeoutMs) return false;
    const pauseMs = Math.min(waitedMs + 2, pollIntervalMsMax);
    await sleep(pauseMs, signal);
    waitedMs += pauseMs;
  }
  return true;
}

/** Blocks that are under way take milliseconds. After this time the client may ask another orderer. */
export const denialWaitMs = 1_000;

/**
 * Resolves to true when the orderer has all blocks that were certified anywhere before this call, and to
 * false if it cannot confirm that in time. Every answer that something does not exist comes after it.
 */
export const confirmNewestBlocks = (
  port: Pick<ChannelPort, 'watchNewestBlocks'>,
  signal?: CancelSignal,
): Promise<boolean> => pollUntil(port.watchNewestBlocks(), denialWaitMs, signal);
