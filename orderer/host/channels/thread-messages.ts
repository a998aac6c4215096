/** The messages between the main thread and a run of a channel in another thread. */
import type { MessagePort } from 'node:worker_threads';
import type { ChannelState } from '../../api-adapter/api-adapter.ts';
import type { LogEntry } from '../../observability/log.ts';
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
};

/** Calls a function of the kind, or one of `channel-mirror.ts`. */
export type ThreadCall = {
  readonly kind: 'call';
  readonly id: number;
  readonly name: string;
  readonly args: readonly unknown[];
};

export type ToThread =
  | ThreadCall
  | { readonly kind: 'setup'; readonly setup: unknown }
  | { readonly kind: 'close' };

export type ToMain =
  | RunEvent<unknown, { readonly state: ChannelState; readonly callNames: readonly string[] }>
  | { readonly kind: 'state'; readonly state: ChannelState }
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'rejection'; readonly id: number; readonly why: string }
  | { readonly kind: 'log'; readonly entry: LogEntry };

/** The buffers of those values that are byte arrays, and have a buffer of their own. */
export function movableBuffers(values: readonly unknown[]): ArrayBuffer[] {
  const buffers: ArrayBuffer[] = [];
  for (const value of values)
    if (value instanceof Uint8Array && value.length === value.buffer.byteLength)
      buffers.push(value.buffer as ArrayBuffer);
  return buffers;
}
