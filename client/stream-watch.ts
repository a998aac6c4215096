/**
 * Decides when a client gives up the stream of one orderer. Silence alone proves little, because a chain without
 * transactions has no new blocks either. So there are two kinds of limit:
 *
 * - After `firstByteMs` or `stallMs` without a byte, the stream ends in any case.
 * - After `silenceMs` without a byte, after `pace.blockMs` without a whole event, and whenever the orderer says that it
 *   is idle, the client asks the other orderers. The stream ends only if one of them has the awaited block.
 */
import { StallTimer } from './stall-timer.ts';

export type StreamTimeouts = {
  /** For the head of the response, and again for the first bytes of its body. */
  readonly firstByteMs: number;
  /** For all further bytes. */
  readonly stallMs: number;
  /** It doubles after each question, until bytes arrive. */
  readonly silenceMs: number;
  /**
   * Against an orderer that sends a block byte by byte. The limit doubles for the following streams when it ends one,
   * because the client's own link may be slow.
   */
  readonly pace: { blockMs: number };
};

/** Asks the other orderers, and resolves to true if the client should continue at one of them. */
export type LagCheck = (signal: AbortSignal) => Promise<boolean>;

const behind = 'another orderer has newer blocks';

export class StreamWatch {
  readonly #timeouts: StreamTimeouts;
  readonly #isBehind: LagCheck;
  readonly #stall: StallTimer;
  #hasFirstBytes = false;
  #lastEventAtMs = performance.now();
  #isCheckingProgress = false;

  constructor(timeouts: StreamTimeouts, isBehind: LagCheck, signal: AbortSignal | undefined) {
    this.#timeouts = timeouts;
    this.#isBehind = isBehind;
    this.#stall = new StallTimer(signal);
  }

  /** For the request. It aborts when the stream is given up. */
  get signal(): AbortSignal {
    return this.#stall.signal;
  }

  /** Waits for the head of the response, or for other bytes. */
  async waitFor<T>(data: Promise<T>): Promise<T> {
    const { firstByteMs, stallMs, silenceMs } = this.#timeouts;
    const received = new AbortController();
    const onSilence = (waitedMs: number): void => {
      void this.#abortIfBehind(received.signal);
      timer = setTimeout(onSilence, 2 * waitedMs, 2 * waitedMs);
    };
    let timer = setTimeout(onSilence, silenceMs, silenceMs);
    try {
      return await this.#stall.waitFor(data, this.#hasFirstBytes ? stallMs : firstByteMs);
    } finally {
      clearTimeout(timer);
      received.abort();
    }
  }

  /** Waits for the next part of the body. */
  async waitForChunk<T>(data: Promise<T>): Promise<T> {
    const isSlow = performance.now() - this.#lastEventAtMs > this.#timeouts.pace.blockMs;
    if (isSlow) void this.#checkProgress('slow');
    const chunk = await this.waitFor(data);
    this.#hasFirstBytes = true;
    return chunk;
  }

  /** Call it when the orderer says that it has no new block. */
  onIdle(): void {
    void this.#checkProgress('idle');
  }

  /** Call it when the application has handled an event, so that its own time does not count against the orderer. */
  onEventHandled(): void {
    this.#lastEventAtMs = performance.now();
  }

  close(): void {
    this.#stall.abort('the stream is closed');
  }

  async #abortIfBehind(signal: AbortSignal): Promise<void> {
    if (await this.#isBehind(signal)) this.#stall.abort(behind);
  }

  /** One check runs at a time, so that a flood of data causes no flood of requests. */
  async #checkProgress(cause: 'slow' | 'idle'): Promise<void> {
    if (this.#isCheckingProgress) return;
    this.#isCheckingProgress = true;
    if (await this.#isBehind(this.signal)) {
      if (cause === 'slow') this.#timeouts.pace.blockMs *= 2;
      this.#stall.abort(behind);
    }
    this.#isCheckingProgress = false;
  }
}
