/**
 * The channels of an orderer, as the services in `fabric/` see them. `fabric-channel.ts` and
 * `registrar.ts` implement them with the channels of the host (`orderer/host/channels/`).
 */

import type { ChannelStatus } from '../../api/port.ts';
import type { Metric } from '../../base/metrics/metric.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { BlockNumber, ChannelId } from '../../ledger/types.ts';
import type { ChannelHealth } from '../../orderer/host/channels/channel-health.ts';
import type { RestartSteps } from './restart-steps.ts';

export type OrderResult =
  /** Stored here and sent to the other orderers. It is not in a block yet. */
  | { readonly kind: 'accepted' }
  /** The same envelope is under way. */
  | { readonly kind: 'pending' }
  /** The chain has the envelope already. */
  | { readonly kind: 'ordered' }
  /** The signature is invalid, or its identity may not write. */
  | { readonly kind: 'unauthorised' }
  /** The envelope is a config that does not follow the one in force. */
  | { readonly kind: 'outdated'; readonly why: string }
  /** The envelope is malformed or too large. */
  | { readonly kind: 'invalid'; readonly why: string }
  /** The orderer cannot take it now. */
  | { readonly kind: 'unavailable'; readonly why: string };

/** Gets the result of a client's envelope, perhaps before the call returns. */
export type OnOrderResult = (result: OrderResult) => void;

/** The consenters of a channel as this orderer sees them. */
export type ConsenterStatus = {
  /** The numbers of this orderer and of the primary; 0 if there is none. */
  readonly self: number;
  readonly leader: number;
  /** Of this orderer in the config; −1 if it is not listed. */
  readonly position?: number;
  /** How often `leader` has changed since the start. */
  readonly leaderChanges: number;
  /** True if there has been no primary for seconds. */
  readonly hasLostLeader: boolean;
  /** True if a config has removed this orderer since its start. */
  readonly isEvicted: boolean;
  /** By position in the config: true for this orderer, and for those that it reaches. */
  readonly active: readonly boolean[];
  /** The positions of those that cannot use their trusted counters. */
  readonly withoutCounter?: readonly number[];
};

export interface Channel {
  readonly name: ChannelId;
  /** Followers copy blocks and order nothing. */
  readonly relation: 'consenter' | 'follower';
  /** True for a follower that the config lists as a consenter, with a key that it does not have. */
  readonly lacksListedKey?: boolean;
  readonly status: ChannelStatus;
  /** Number of certified blocks here. A config block counts once its config is in force. */
  readonly height: number;
  readonly consenters: ConsenterStatus;
  readonly health: ChannelHealth;
  /** Envelopes that were submitted since the start, and how many of them had the result `unavailable`. */
  readonly submitted: Readonly<Record<'transactions' | 'configs' | 'failures', number>>;
  /** The config in force after the newest block. */
  readonly config: FabricConfig;
  /** The envelope of type CONFIG_UPDATE that made it. */
  readonly lastUpdate: Uint8Array | undefined;
  /** The trusted counters in force under it. Empty unless the fault model is `hybrid`. */
  readonly counters: readonly CounterEntry[];
  /**
   * Takes over an envelope, which must be canonical. Calls within one turn of the event loop travel
   * to the channel together.
   */
  order(envelope: Uint8Array, isConfig?: boolean): Promise<OrderResult>;
  /**
   * As `order`, for a transaction from Broadcast. `connection` stands for a client that may send its
   * envelopes to other orderers, too (`spare-copies.ts`).
   */
  orderForClient(
    envelope: Uint8Array,
    connection: object | undefined,
    onResult: OnOrderResult,
  ): void;
  /**
   * Consecutive encoded common.Blocks: at most `countMax`, ending with the one that reaches
   * `bytesMax`, or before one that is missing.
   */
  blocks(from: BlockNumber, countMax: number, bytesMax: number): Promise<readonly Uint8Array[]>;
  /** A height that covers all blocks that were certified anywhere before the call; undefined if unknown. */
  confirmedHeight(): Promise<number | undefined>;
  metrics(): Promise<readonly Metric[]>;
  /** For a restart by the operator. Throws if the channel is not running. */
  readonly calls: RestartSteps;
  /** Calls back after each certified block. Returns the unsubscribe function. */
  onHeight(listener: (height: number) => void): () => void;
}

export function isRaft({ config }: Pick<Channel, 'config'>): boolean {
  return config.consensus.type === 'etcdraft';
}

/**
 * True if a Raft channel is without a leader here. Its clients and peers use one orderer at a time,
 * and turn to the next only after an error. Those of BFT channels use all at once.
 */
export function isLeaderless(channel: Channel): boolean {
  return channel.consenters.hasLostLeader && isRaft(channel);
}

export interface Registrar {
  /** In the order of their names. */
  readonly channels: readonly Channel[];
  find(name: ChannelId): Channel | undefined;
  /** Joins the channel of this config block, which is valid (`fabric/participation/`). */
  join(configBlock: Uint8Array): Promise<Channel>;
  /** Stops the channel and deletes its ledger. */
  remove(name: ChannelId): Promise<void>;
  /** Called after a channel was joined or removed, got another config, or lost or found its leader. */
  onChange(listener: () => void): () => void;
}

/** True if Broadcast and Deliver serve the channel. For clients, the others do not exist. */
export function isServed({ relation, status }: Channel): boolean {
  return relation === 'consenter' && status !== 'onboarding';
}
