/** What the main thread and a worker tell each other. Connections are numbered from 0 for each worker. */
import type { AccessCounts } from '../../../api/access/access-control.ts';
import type { BrowserAccessOptions } from '../../../api/http/browser-access.ts';
import type { Limits } from '../../../api/http/limits.ts';
import type { LogEntry } from '../../observability/log.ts';
import type { Answers, Call } from '../channels/thread-calls.ts';
import type { BlockingLine } from './blocking-calls.ts';

export type WorkerSetup = {
  readonly defaultChannel: string | undefined;
  /** The key of this orderer, if it signs for clients. */
  readonly clientKeyFile: string | undefined;
  readonly browsers: BrowserAccessOptions;
  readonly limits: Partial<Limits>;
  readonly accessCounts: AccessCounts;
};

export type WorkerData = {
  readonly setup: WorkerSetup;
  readonly blockingLine: BlockingLine;
  /** In shared memory: how many descriptors the worker has taken. The main thread closes the rest. */
  readonly taken: Float64Array;
};

export type ToWorker =
  | Answers
  | { readonly kind: 'connection'; readonly number: number; readonly descriptor: number }
  /** The main thread has closed this connection, for example to make room. */
  | { readonly kind: 'closed'; readonly number: number }
  | { readonly kind: 'ping' }
  /** The orderer stops: the worker ends its waits, and closes its connections. */
  | { readonly kind: 'stop' };

export type FromWorker =
  | Call
  /** `kept`: the client has shown credentials. */
  | { readonly kind: 'kept' | 'closed'; readonly number: number }
  | { readonly kind: 'started' | 'pong' }
  | { readonly kind: 'log'; readonly entry: LogEntry };
