/** The messages between the main thread and a run of a channel in another thread. */
import type { MessagePort } from 'node:worker_threads';
import type { ChannelState } from '../../api-adapter/api-adapter.ts';
import type { LogEntry } from '../../observability/log.ts';
import type { ToMirror, ToProxy } from './channel-mirror.ts';
import type { RunEvent } from './channel-run.ts';

/** Asks a thread to run a channel. All further messages of this run pass through `port`. */
export type RunRequest = {
  /** The URL of a module that exports the `ChannelKind` as `openKind`. */
  readonly kindUrl: string;
  readonly name: string;
  readonly folder: string;
  readonly setup: unknown;
  readonly hasDebugLog: boolean;
  readonly port: MessagePort;
  readonly sharedPorts: MessagePort;
  readonly keyPort: MessagePort | undefined;
};

export type ToThread =
  ToMirror | { readonly kind: 'setup'; readonly setup: unknown } | { readonly kind: 'close' };

export type ToMain =
  | ToProxy
  | RunEvent<unknown, { readonly state: ChannelState; readonly callNames: readonly string[] }>
  | { readonly kind: 'log'; readonly entry: LogEntry };
