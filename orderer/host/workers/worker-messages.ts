/** What the main thread and a worker tell each other. Connections are numbered from 0 for each worker. */
import type { LogEntry } from '../../observability/log.ts';
import type { Answers, Call } from '../channels/thread-calls.ts';
import type { BlockingLine } from './blocking-calls.ts';

export type WorkerData<Setup> = {
  readonly setup: Setup;
  readonly blockingLine: BlockingLine;
  /** In shared memory: how many descriptors the worker has taken. The main thread closes the rest. */
  readonly taken: Float64Array;
};

export type ToWorker =
  | Answers
  | {
      readonly kind: 'connection';
      readonly number: number;
      readonly descriptor: number;
      /** What the main thread has read from the connection. */
      readonly received: Uint8Array | undefined;
    }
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
