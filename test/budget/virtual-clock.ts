/**
 * Replaces the clocks and timers of a thread. They follow the real time until `setTime` is called, and from
 * then on stand still between its calls. How many ticks fall into a decision then depends on no machine.
 */
import { syncBuiltinESMExports } from 'node:module';
import timerPromises from 'node:timers/promises';

const realNow = Date.now;
/** Where `performance.now()` is 0. A whole number, so that no thread rounds otherwise than another. */
const originMs = Math.floor(performance.timeOrigin);
let frozenMs: number | undefined;
const now = (): number => frozenMs ?? realNow();

const pendingTimers = new Set<Timer>();

/** The part of Node's `Timeout` that the orderers use. */
class Timer {
  readonly callback: () => void;
  readonly delayMs: number;
  readonly isRepeated: boolean;
  dueMs = 0;

  constructor(callback: () => void, delayMs: number, isRepeated: boolean) {
    this.callback = callback;
    this.delayMs = Math.max(1, delayMs);
    this.isRepeated = isRepeated;
    this.refresh();
  }

  refresh(): this {
    this.dueMs = now() + this.delayMs;
    pendingTimers.add(this);
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

function runDueTimers(): void {
  for (const timer of pendingTimers) {
    if (timer.dueMs > now()) continue;
    pendingTimers.delete(timer);
    if (timer.isRepeated) timer.refresh();
    timer.callback();
  }
}

const realTicks = setInterval(runDueTimers, 1);
const clearRealInterval = clearInterval;

const createTimer =
  (isRepeated: boolean) =>
  (callback: (...args: unknown[]) => void, delayMs = 1, ...args: unknown[]) =>
    new Timer(() => callback(...args), delayMs, isRepeated);
const clearTimer = (timer: Timer): void => void pendingTimers.delete(timer);

Object.assign(globalThis, {
  setTimeout: createTimer(false),
  setInterval: createTimer(true),
  clearTimeout: clearTimer,
  clearInterval: clearTimer,
});
Object.assign(timerPromises, {
  setTimeout: (delayMs: number, value: unknown, { signal }: { signal?: AbortSignal } = {}) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const onAbort = (): void => reject(signal?.reason);
      signal?.addEventListener('abort', onAbort);
      setTimeout(() => {
        signal?.removeEventListener('abort', onAbort);
        resolve(value);
      }, delayMs);
    }),
});
syncBuiltinESMExports();
Date.now = () => Math.floor(now());
performance.now = () => now() - originMs;
// The CPU time decides where signatures are verified (`signature-verifier-pool.ts`). The process seems to use a whole
// core, so lists take the way through the queue, which costs more, and small requests are verified during the call.
process.cpuUsage = () => ({ user: 1000 * performance.now(), system: 0 });

/** Stops the clocks at this time, in ms since 1970, and runs the timers that are due. */
export function setTime(ms: number): void {
  clearRealInterval(realTicks);
  frozenMs = ms;
  runDueTimers();
}
