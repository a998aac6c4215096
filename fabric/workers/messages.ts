/** What `registrar-mirror.ts` in the main thread and `registrar-proxy.ts` in a worker tell each other. */
import type { Answers, Call } from '../../orderer/host/channels/thread-calls.ts';
import type { ChannelView } from '../channels/channel.ts';
import type { GrpcLimits, GrpcSettings } from '../grpc/options.ts';

export type WorkerSetup = { readonly settings: GrpcSettings; readonly limits: GrpcLimits };

export type ChannelState = Pick<
  ChannelView,
  'name' | 'relation' | 'status' | 'height' | 'consenters'
> & {
  /** common.Config; undefined if the last state of this channel had the same. */
  readonly config: Uint8Array | undefined;
};

/** A tuple, because a message repeats the names of each object's members. */
export type OrderHead = readonly [id: number, channel: string, nonce: number, connection: number];

export type ToMirror =
  | Call
  | Answers
  /** `list` has the envelope of each head. The answer is its `OrderResult`, or undefined if it was accepted. */
  | { readonly kind: 'order'; readonly heads: readonly OrderHead[]; readonly list: Uint8Array };

export type ToProxy =
  | Call
  | Answers
  | { readonly kind: 'channels'; readonly states: readonly ChannelState[] }
  | { readonly kind: 'height'; readonly name: string; readonly height: number };
