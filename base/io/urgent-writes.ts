/**
 * Writes that the event loop waits for: those of the journal, on which the next vote depends. An
 * orderer that sleeps in its event loop during such a write is woken by each vote of a peer, and
 * cannot answer any. One that waits for the write reads all votes in one turn afterwards. Without that, a
 * lone transaction in the default network takes 6 % longer.
 *
 * A native thread does the write, so that the wait can end before it: a disk that hangs delays the
 * event loop once, by `waitMsMax`. Slow disks and busy event loops write in libuv's pool.
 *
 * The alternatives save at most 15 % of a write. On the main thread, a disk that hangs would stop
 * `/readyz` and the other channels. Containers forbid io_uring by default. Linux AIO keeps the sockets
 * of a crashed process open 30 ms longer, which delays failover.
 */
import { performance } from 'node:perf_hooks';
import { getSystemErrorMap } from 'node:util';
import { nativeWriteThread, type WriteThread } from '../../native/system.ts';

/** Monotonic times in ms. */
type LoopClock = {
  now(): number;
  /** Total time for which the event loop had nothing to do. */
  idle(): number;
};

const loopClock: LoopClock = {
  now: () => performance.now(),
  idle: () => performance.nodeTiming.idleTime,
};

const waitMsMax = 2;
/**
 * The time that the event loop may wait is proportional to the time that it was idle. So a saturated
 * loop does not wait.
 */
const credit = { perIdleMs: 4, msMax: 4 * waitMsMax } as const;
const offsetMax = 2 ** 32 - 1;

export class UrgentWrites {
  readonly #thread: WriteThread;
  readonly #clock: LoopClock;
  #creditMs = 0;
  #idleMs = 0;
  #lastDurationMs = 0;

  constructor(thread: WriteThread, clock = loopClock) {
    this.#thread = thread;
    this.#clock = clock;
  }

  /**
   * Writes the bytes, or leaves that to `writeInPool`. Returns undefined if they are written already,
   * and else a promise that resolves when they are.
   */
  write(
    descriptor: number,
    offset: number,
    bytes: Uint8Array,
    writeInPool: () => Promise<void>,
  ): Promise<void> | undefined {
    const startMs = this.#clock.now();
    if (offset > offsetMax || !this.#shouldWait()) return this.#measure(writeInPool(), startMs);
    const result = this.#thread.write(descriptor, offset, bytes, 1000 * waitMsMax);
    if (result === undefined) return this.#measure(writeInPool(), startMs);
    this.#lastDurationMs = this.#clock.now() - startMs;
    this.#creditMs -= Math.min(waitMsMax, this.#lastDurationMs);
    if (typeof result !== 'number') {
      const checked = result.then((written) => requireWritten(written, bytes.length));
      return this.#measure(checked, startMs);
    }
    requireWritten(result, bytes.length);
    return undefined;
  }

  /**
   * Gives the writing thread the cores of the event loop. The loop waits during a write, so its core is
   * free for that thread. Call it after the loop was bound to a core.
   */
  followEventLoop(): void {
    this.#thread.shareCallersCores();
  }

  async #measure(write: Promise<void>, startMs: number): Promise<void> {
    await write;
    this.#lastDurationMs = this.#clock.now() - startMs;
  }

  #shouldWait(): boolean {
    if (this.#creditMs <= 0) {
      const idleMs = this.#clock.idle();
      const earnedMs = credit.perIdleMs * (idleMs - this.#idleMs);
      this.#idleMs = idleMs;
      this.#creditMs = Math.min(credit.msMax, this.#creditMs + earnedMs);
    }
    return this.#creditMs > 0 && this.#lastDurationMs < waitMsMax;
  }
}

/** One for each event loop, made at its first use. */
let shared: { readonly writes: UrgentWrites | undefined } | undefined;

/** Undefined if the addon cannot be loaded. */
export function sharedUrgentWrites(): UrgentWrites | undefined {
  if (shared === undefined) {
    const thread = nativeWriteThread();
    shared = { writes: thread && new UrgentWrites(thread) };
  }
  return shared.writes;
}

/** A write has ended early without an error number, as it does when it fills the disk. */
export class ShortWriteError extends Error {}

/** Throws unless all bytes were written. A negative `written` is an error number. */
export function requireWritten(written: number, bytes: number): void {
  if (written < 0) throw writeError(written);
  if (written !== bytes)
    throw new ShortWriteError(`only ${written} of ${bytes} bytes were written`);
}

/** As `node:fs` reports it. */
function writeError(errno: number): NodeJS.ErrnoException {
  const [code, text] = getSystemErrorMap().get(errno) ?? ['UNKNOWN', `error ${-errno}`];
  return Object.assign(new Error(`${code}: ${text}, write`), { errno, code, syscall: 'write' });
}
