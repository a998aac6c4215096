/**
 * Selects the thread that verifies a request. A thread is started only for a load that keeps the present verifiers
 * busy, and only while the process has fewer than its limit of them (`verifier-places.ts`). No request waits for that:
 * as long as none of these threads runs, the calling thread verifies.
 */
import { budget } from '../../base/limits/budget.ts';
import { LocalVerifier } from './local-verifier.ts';
import type { Verifier, Work } from './verifier.ts';
import { takeVerifierPlace } from './verifier-places.ts';
import { VerifierThread } from './verifier-thread.ts';

type VerifierKind<Message, Result> = {
  readonly createWork: () => Work<Message, Result>;
  /** The program of a thread, which does the same work. */
  readonly module: URL;
  readonly idleTimeoutMs: number;
};

/** After a failure, no thread starts for this time. */
const restartPauseMs = 10_000;

export class Verifiers<Message, Result> {
  readonly #kind: VerifierKind<Message, Result>;
  #local: LocalVerifier<Message, Result>;
  /** Until they have ended. */
  readonly #threads = new Set<VerifierThread<Message, Result>>();
  #startsFromMs = 0;

  constructor(kind: VerifierKind<Message, Result>) {
    this.#kind = kind;
    this.#local = new LocalVerifier(kind.createWork());
  }

  get threadCount(): number {
    return this.#threads.size;
  }

  /** Those that may have got messages, and still take them. */
  get all(): Verifier<Message, Result>[] {
    return [this.#local, ...this.#running()].filter(({ isStopped }) => !isStopped);
  }

  /** The running thread with the least load, or else the calling one. A thread is busy from `busyLoad` on. */
  select(threadsMax: number, busyLoad = 1): Verifier<Message, Result> {
    if (this.#local.isStopped) this.#local = new LocalVerifier(this.#kind.createWork());
    const running = this.#running();
    const [least] = running.sort((a, b) => a.load - b.load);
    const areBusy = least === undefined ? this.#local.isBusy : least.load >= busyLoad;
    // One at a time, because the next thread may suffice.
    if (areBusy && running.length === this.#threads.size && running.length < threadsMax)
      this.#startThread(threadsMax);
    return least ?? this.#local;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#threads].map((thread) => thread.stop()));
  }

  #running(): VerifierThread<Message, Result>[] {
    return [...this.#threads].filter(({ hasStarted, isStopped }) => hasStarted && !isStopped);
  }

  #startThread(threadsMax: number): void {
    if (performance.now() < this.#startsFromMs) return;
    // An operator who sets `workers` above the budget gets that many.
    const freePlace = takeVerifierPlace(Math.max(budget.verifierThreads, threadsMax));
    if (freePlace === undefined) return;
    const onEnd = (failure: Error | undefined): void => {
      freePlace();
      if (failure === undefined) return;
      this.#startsFromMs = performance.now() + restartPauseMs;
      process.emitWarning(`verifier thread failed, and others do its work: ${failure.message}`);
    };
    try {
      const { module, idleTimeoutMs } = this.#kind;
      const thread = new VerifierThread<Message, Result>(module, idleTimeoutMs);
      this.#threads.add(thread);
      void thread.ended.then((failure) => {
        this.#threads.delete(thread);
        onEnd(failure);
      });
    } catch (error) {
      onEnd(error as Error);
    }
  }
}
