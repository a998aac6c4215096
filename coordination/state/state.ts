/** The state of the service. It is a function of the chain, and so equal in all gateways. */
import type { Code, Identity } from '../wire/protocol.ts';
import { defaultLimits, type Limits } from './limits.ts';
import { Tree } from './tree.ts';

/** These are part of the rules: gateways with other limits would reach other states. */
export const limits = {
  identitiesPerSession: 32,
  /** Of scheme and id together. */
  identityLength: 512,
  /** Replies that are kept for requests which a client may send again. */
  replyBytesPerSession: 2 ** 18,
  replyBytes: 2 ** 27,
  /** Above this number, gateways without sessions are forgotten. */
  gateways: 1_024,
} as const;

export type Reply = {
  readonly code: Code;
  /** A blob. */
  readonly body: string;
};

/** About the memory of a reply that is kept. */
export const replyBytes = ({ body }: Reply): number => 96 + body.length;

export type Session = {
  /** The zxid at which it was opened. */
  readonly id: number;
  /** SHA-256 of its password, as a blob. */
  readonly passwordHash: string;
  timeoutMs: number;
  /** The gateway of its last connection. Requests of other gateways have no effect. */
  gateway: number;
  /** Number of its connections so far. */
  connections: number;
  /** Of its last connection. */
  identities: readonly Identity[];
  /** The highest number of a request `once`. */
  lastNumber: number;
  /** By the number of the request, ascending. */
  readonly replies: Map<number, Reply>;
  replyBytes: number;
};

/** One run of a gateway's process. */
export type GatewayRecord = {
  /** The identity that signs its envelopes, as a blob. */
  readonly creator: string;
  lastBundle: number;
  /** The block that has this bundle. */
  lastBlock: number;
  /** The beginning of an operation that is too large for one bundle, as a blob. */
  partial: string;
};

export type State = {
  /** The number of the last write, whether it succeeded or not. */
  zxid: number;
  readonly tree: Tree;
  /** By ID, ascending. */
  readonly sessions: Map<number, Session>;
  /** By ID. The one with the oldest last bundle is first. */
  readonly gateways: Map<number, GatewayRecord>;
  /** No gateway that was forgotten has a bundle above this block. */
  forgottenBlock: number;
  /** The sum for all sessions. */
  replyBytes: number;
  limits: Limits;
};

export function createState(tree = Tree.initial()): State {
  return {
    zxid: 0,
    tree,
    sessions: new Map(),
    gateways: new Map(),
    forgottenBlock: 0,
    replyBytes: 0,
    limits: defaultLimits,
  };
}
