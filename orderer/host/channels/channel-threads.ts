/**
 * The few threads on which the channels of an orderer run (`channel-worker.ts`). A thread costs as
 * much memory as ten idle channels. Its channels take turns in its event loop, and each turn is
 * bounded, so a busy channel slows the others of its thread but does not starve them.
 *
 * An error is caught where an event enters a channel (`open-channel.ts`), and ends only that channel.
 * An error outside of all channels ends the thread, and its channels are opened again.
 */

import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { ChannelStoppedError } from '../../../api/port.ts';
import { budget } from '../../../base/limits/budget.ts';
import type { ChannelState } from '../../api-adapter/api-adapter.ts';
import type { LogEntry } from '../../observability/log.ts';
import { withAllCores } from '../../runtime/cores.ts';
import { freeVerifierPlacesOf } from '../../verification/verifier-places.ts';
import type { ToMirror, ToProxy } from './channel-mirror.ts';
import { type ChannelProxy, createChannelProxy, type ProxyOptions } from './channel-proxy.ts';
import type { ChannelRun, RunEvent, RunningChannel, RunStart } from './channel-run.ts';
import type { ThreadCalls } from './thread-calls.ts';

/** Asks a thread to run a channel. All further messages of this run pass through `port`. */
export type RunRequest = Omit<RunStart<unknown>, 'setup' | 'log'> & {
  readonly kindUrl: string;
  readonly setup: unknown;
  readonly hasDebugLog: boolean;
  readonly port: MessagePort;
};

export type ToThread =
  ToMirror | { readonly kind: 'setup'; readonly setup: unknown } | { readonly kind: 'close' };

export type ToMain =
  | ToProxy
  | RunEvent<unknown, { readonly state: ChannelState; readonly callNames: readonly string[] }>
  | { readonly kind: 'log'; readonly entry: LogEntry };

/** `runs`: for each run, the function that gets the messages of the thread. */
type Thread = { readonly worker: Worker; readonly runs: Set<(message: ToMain) => void> };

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
  run<Event, Calls extends ThreadCalls>(
    start: RunStart<unknown> & Pick<ProxyOptions, 'clientKeyFile'>,
    onEvent: (event: RunEvent<Event, RunningChannel<Calls>>) => void,
  ): ChannelRun {
    const { name, folder, log, sharedPorts, keyPort } = start;
    const thread = this.#selectThread();
    const { port1: port, port2 } = new MessageChannel();
    const send = (message: ToThread) => port.postMessage(message);
    const stopping = new AbortController();
    const stop = () => stopping.abort(new ChannelStoppedError(`channel ${name} has stopped`));
    let proxy: ChannelProxy | undefined;
    let setup = start.setup();

    function refresh(): void {
      const newest = start.setup();
      if (newest !== setup) send({ kind: 'setup', setup: newest });
      setup = newest;
    }

    const onMessage = (message: ToMain): void => {
      if (message.kind === 'answers' || message.kind === 'state') proxy?.onMessage(message);
      else if (message.kind === 'log') log({ ...message.entry, channel: name });
      else if (message.kind === 'open') {
        const { state, callNames } = message.channel;
        proxy = createChannelProxy(state, port, stopping.signal, { ...start, beforeCall: refresh });
        const calls = proxy.callsNamed(callNames) as Calls & Pick<RunningChannel<Calls>, 'metrics'>;
        onEvent({ kind: 'open', channel: { port: proxy.port, calls, metrics: calls.metrics } });
      } else {
        if (message.kind === 'checks') refresh();
        if (message.kind === 'failed' || message.kind === 'closed') stop();
        if (message.kind === 'closed') {
          port.removeAllListeners('message').close();
          thread.runs.delete(onMessage);
          this.#endIfIdle(thread);
        }
        onEvent(message as RunEvent<Event, never>);
      }
    };

    thread.runs.add(onMessage);
    port.on('message', onMessage);
    const request: RunRequest = {
      kindUrl: this.#kindUrl.href,
      name,
      folder,
      setup,
      hasDebugLog: log.debug !== undefined,
      port: port2,
      sharedPorts,
      keyPort,
    };
    thread.worker.postMessage(request, [port2, sharedPorts, ...(keyPort ? [keyPort] : [])]);
    return {
      refresh,
      close() {
        stop();
        send({ kind: 'close' });
      },
    };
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
      for (const onMessage of [...thread.runs]) {
        onMessage({ kind: 'failed', error: new Error('its thread has ended', { cause }) });
        onMessage({ kind: 'closed' });
      }
    });
    this.#threads.add(thread);
    return thread;
  }

  /** A thread without channels ends, and returns its memory. */
  #endIfIdle(thread: Thread): void {
    if (thread.runs.size > 0) return;
    this.#threads.delete(thread);
    void thread.worker.terminate();
  }
}
