/** A run of a channel in another thread, as the main thread sees it: its messages and calls. */
import { MessageChannel, type Worker } from 'node:worker_threads';
import { ChannelStoppedError } from '../../../api/port.ts';
import type { ChannelState } from '../../api-adapter/api-adapter.ts';
import { ChannelProxy, type ProxyOptions } from './channel-proxy.ts';
import type {
  ChannelCalls,
  ChannelRun,
  RunEvent,
  RunningChannel,
  RunStart,
} from './channel-run.ts';
import type { RunRequest, ToMain, ToThread } from './thread-messages.ts';

export type ThreadStart = RunStart<unknown> & ProxyOptions;

export type ThreadRun = ChannelRun & {
  /** Ends the run with this error, after its thread has ended. */
  onThreadEnd(error: Error): void;
};

/** As `runChannel`. `kindUrl`: a module that exports the `ChannelKind` as `openKind`. */
export function runInThread<Event, Calls extends ChannelCalls>(
  worker: Worker,
  start: ThreadStart & { readonly kindUrl: string },
  onEvent: (event: RunEvent<Event, RunningChannel<Calls>>) => void,
): ThreadRun {
  const { kindUrl, name, folder, log, sharedPorts, keyPort } = start;
  const { port1: port, port2 } = new MessageChannel();
  const send = (message: ToThread) => port.postMessage(message);
  const stopping = new AbortController();
  let proxy: ChannelProxy | undefined;
  let setup = start.setup();

  function refresh(): void {
    const newest = start.setup();
    if (newest !== setup) send({ kind: 'setup', setup: newest });
    setup = newest;
  }

  function stop(): void {
    stopping.abort(new ChannelStoppedError(`channel ${name} has stopped`));
  }

  function onThreadEnd(error: Error): void {
    onMessage({ kind: 'failed', error });
    onMessage({ kind: 'closed' });
  }

  function onOpen(state: ChannelState, callNames: readonly string[]): void {
    const opened = new ChannelProxy(state, port, stopping.signal, {
      ...start,
      beforeCall: refresh,
    });
    const calls = Object.fromEntries(
      callNames.map((name) => [name, (...args: unknown[]) => opened.call(name, ...args)]),
    ) as unknown as Calls & Pick<RunningChannel<Calls>, 'metrics'>;
    proxy = opened;
    onEvent({ kind: 'open', channel: { port: proxy, calls, metrics: calls.metrics } });
  }

  function onMessage(message: ToMain): void {
    switch (message.kind) {
      case 'answers':
      case 'state':
        proxy?.onMessage(message);
        break;
      case 'log':
        log({ ...message.entry, channel: name });
        break;
      case 'open':
        onOpen(message.channel.state, message.channel.callNames);
        break;
      default:
        if (message.kind === 'checks') refresh();
        if (message.kind === 'failed' || message.kind === 'closed') stop();
        if (message.kind === 'closed') port.removeAllListeners('message').close();
        onEvent(message as RunEvent<Event, never>);
    }
  }

  port.on('message', onMessage);
  const request: RunRequest = {
    kindUrl,
    name,
    folder,
    setup,
    hasDebugLog: log.debug !== undefined,
    port: port2,
    sharedPorts,
    keyPort,
  };
  worker.postMessage(request, [port2, sharedPorts, ...(keyPort ? [keyPort] : [])]);
  function close(): void {
    stop();
    send({ kind: 'close' });
  }

  return { close, refresh, onThreadEnd };
}
