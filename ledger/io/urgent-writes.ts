/**
 * Writes that the event loop waits for: those of the journal, on which the next vote depends. An
 * orderer that sleeps in its event loop during such a write is woken by each vote of a peer, and
 * cannot answer any. One that waits for the write reads all votes in one turn afterwards.
 *
 * A native thread does the write, so that the wait can end before it: a disk that hangs delays the
 * event loop once, by `waitMsMax`. Slow disks and busy event loops write in libuv's pool.
 *
 * A single transaction takes a tenth less CPU and time; a request that arrives meanwhile waits for the
 * write. A write on the main thread would save a fifth, but a disk that hangs would stop `/readyz` and
 * the primary's proposals. Linux AIO would keep the sockets of a crashed process open 30 ms longer,
 * which delays failover.
 */
import { performance } from 'node:perf_hooks';
import { getSystemErrorMap } from 'node:util';
import { nativeWriteThread, type WriteThread } from '../bulk/native.ts';

/** Monotonic times in ms. */
export type LoopClock = {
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
 * The event loop earns the time that it may wait by being idle. So waiting takes no time from a loop
 * that is saturated.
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
   * Writes the bytes, or leaves that to `writeInPool`. Resolves with the number of bytes that were
   * written.
   */
  async write(
    descriptor: number,
    offset: number,
    bytes: Uint8Array,
    writeInPool: () => Promise<number>,
  ): Promise<number> {
    const shouldWait = offset <= offsetMax && this.#shouldWait();
    // After all promises of this turn: they answer clients.
    if (shouldWait) await new Promise((resolve) => process.nextTick(resolve));
    const startMs = this.#clock.now();
    let result: ReturnType<WriteThread['write']>;
    if (shouldWait) {
      result = this.#thread.write(descriptor, offset, bytes, 1000 * waitMsMax);
      this.#creditMs -= Math.min(waitMsMax, this.#clock.now() - startMs);
    }
    const written = typeof result === 'number' ? result : await (result ?? writeInPool());
    this.#lastDurationMs = this.#clock.now() - startMs;
    if (written < 0) throw writeError(written);
    return written;
  }

  #shouldWait(): boolean {
    const idleMs = this.#clock.idle();
    const earnedMs = credit.perIdleMs * (idleMs - this.#idleMs);
    this.#idleMs = idleMs;
    this.#creditMs = Math.min(credit.msMax, this.#creditMs + earnedMs);
    return this.#creditMs > 0 && this.#lastDurationMs < waitMsMax;
  }
}

/** One for each event loop, made at its first use. */
let shared: UrgentWrites | undefined;

/** Undefined if the addon cannot be loaded. */
export function sharedUrgentWrites(): UrgentWrites | undefined {
  if (shared !== undefined) return shared;
  const thread = nativeWriteThread();
  shared = thread && new UrgentWrites(thread);
  return shared;
}

/** As `node:fs` reports it. */
function writeError(errno: number): NodeJS.ErrnoException {
  const [code, text] = getSystemErrorMap().get(errno) ?? ['UNKNOWN', `error ${-errno}`];
  return Object.assign(new Error(`${code}: ${text}, write`), { errno, code, syscall: 'write' });
}
