/**
 * The few threads on which the channels of an orderer run (`channel-worker.ts`). A thread costs as
 * much memory as ten idle channels. Its channels take turns in its event loop, and each turn is
 * bounded, so a busy channel slows the others of its thread but does not starve them.
 *
 * An error is caught where an event enters a channel (`open-channel.ts`), and ends only that channel.
 * An error outside of all channels ends the thread, and its channels are opened again.
 */

import { Worker } from 'node:worker_threads';
import { budget } from '../../../base/limits/budget.ts';
import { withAllCores } from '../../runtime/cores.ts';
import { freeVerifierPlacesOf } from '../../verification/verifier-places.ts';
import type { ChannelCalls, ChannelRun, RunEvent, RunningChannel } from './channel-run.ts';
import { runInThread, type ThreadRun, type ThreadStart } from './thread-run.ts';

type Thread = { readonly worker: Worker; readonly runs: Set<ThreadRun> };

export class ChannelThreads {
  readonly #kindUrl: URL;
  readonly #countMax: number;
  readonly #threads = new Set<Thread>();

  /** `kindUrl`: a module that exports a `ChannelKind` as `openKind`. `count`: 0 for the default. */
  constructor(kindUrl: URL, count: number) {
    this.#kindUrl = kindUrl;
    this.#countMax = count || budget.channelThreads;
  }

  /** As `runChannel`, in the thread that has the fewest channels. */
  run<Event, Calls extends ChannelCalls>(
    start: ThreadStart,
    onEvent: (event: RunEvent<Event, RunningChannel<Calls>>) => void,
  ): ChannelRun {
    const thread = this.#selectThread();
    const kindUrl = this.#kindUrl.href;
    const run = runInThread<Event, Calls>(thread.worker, { ...start, kindUrl }, (event) => {
      if (event.kind === 'closed') this.#leave(thread, run);
      onEvent(event);
    });
    thread.runs.add(run);
    return run;
  }

  #selectThread(): Thread {
    if (this.#threads.size < this.#countMax) return this.#startThread();
    return [...this.#threads].reduce((a, b) => (b.runs.size < a.runs.size ? b : a));
  }

  #startThread(): Thread {
    const worker = withAllCores(() => new Worker(new URL('./channel-worker.js', import.meta.url)));
    const thread: Thread = { worker, runs: new Set() };
    const { threadId } = worker;
    let cause: unknown;
    worker.on('error', (error) => {
      cause = error;
    });
    worker.on('exit', () => {
      freeVerifierPlacesOf(threadId);
      this.#threads.delete(thread);
      for (const run of [...thread.runs])
        run.onThreadEnd(new Error('its thread has ended', { cause }));
    });
    this.#threads.add(thread);
    return thread;
  }

  /** A thread without channels ends, and returns its memory. */
  #leave(thread: Thread, run: ThreadRun): void {
    thread.runs.delete(run);
    if (thread.runs.size > 0) return;
    this.#threads.delete(thread);
    void thread.worker.terminate();
  }
}
