/** The time limits of a call: the deadline that its client sets, and the time for its first message. */
import { type GrpcStatus, grpcCodes } from './grpc-status.ts';

/** The longest time of a timer, almost 25 days. A later deadline is ignored. */
const timerMsMax = 2 ** 31 - 1;

export class CallTimers {
  readonly #deadline: NodeJS.Timeout | undefined;
  #firstMessage: NodeJS.Timeout | undefined;

  /** A time that is undefined is no limit. */
  constructor(
    timeoutMs: number | undefined,
    firstMessageMs: number | undefined,
    onExpired: (status: GrpcStatus) => void,
  ) {
    const start = (ms: number, details: string) =>
      setTimeout(onExpired, Math.ceil(ms), { code: grpcCodes.deadlineExceeded, details }).unref();
    if (timeoutMs !== undefined && timeoutMs < timerMsMax)
      this.#deadline = start(timeoutMs, 'context deadline exceeded');
    if (firstMessageMs !== undefined)
      this.#firstMessage = start(firstMessageMs, `no message within ${firstMessageMs / 1000} s`);
  }

  stopWaitingForMessage(): void {
    clearTimeout(this.#firstMessage);
    this.#firstMessage = undefined;
  }

  stop(): void {
    clearTimeout(this.#deadline);
    this.stopWaitingForMessage();
  }
}
