/** What the log is given by its orderer. The host and the simulation each provide their own. */
import type { Folder } from '../../base/io/disk.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { TreeHasher } from './tree-hasher.ts';

export type Timers = { nowMs(): number; after(ms: number, callback: () => void): () => void };

export type LogServices = {
  /** The folder of the channel. */
  readonly home: Folder;
  readonly treeHasher: TreeHasher;
  readonly crypto: Pick<Crypto, 'sha256'>;
  readonly store: Pick<
    Store,
    'height' | 'durableHeight' | 'oldest' | 'tip' | 'blocks' | 'peekBlock' | 'onDurable'
  >;
  /** The configs that the ledger has, up to the one in this block. */
  readonly configs: { upTo(block: number): readonly ChannelConfig[] };
  /** The encoded start of the tree that a quorum has signed, if the channel has a summary of its old blocks. */
  readonly getSignedStart?: () => Uint8Array | undefined;
  readonly timers: Timers;
  /** Ms since 1970. */
  readonly clock: () => number;
  readonly log: (entry: {
    level: 'info' | 'warn';
    message: string;
    why?: string;
    block?: number;
    orderer?: number;
  }) => void;
};

/** This orderer as a consenter in one epoch. Peers are named by their position in the config. */
export type Membership = {
  readonly config: ChannelConfig;
  readonly self: number;
  /** A key in a device answers later, and with undefined if it cannot sign now. */
  readonly signer: { sign(message: Uint8Array): Uint8Array | Promise<Uint8Array | undefined> };
  /** Sends a frame at once, unless the peer is not connected. */
  send(peer: number, frame: Uint8Array): void;
  /** Calls back after new blocks, whose certificates are then fetched without delay. Returns the unsubscribe function. */
  onHeight(callback: () => void): () => void;
  /** True if the peer would take a `timed-request` for an attack. */
  isEarlierVersion?(peer: number): boolean;
};
