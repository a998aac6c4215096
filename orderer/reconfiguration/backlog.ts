/**
 * What this orderer has not caught up with: blocks that may be certified elsewhere, or were certified
 * here before the start, and work that does not advance. Readers and readiness checks ask it, so that
 * an orderer does not deny a certified block, and is not ready while nothing is ordered.
 */

import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Channel } from '../channel/channel.ts';
import { type ConsensusStatus, type PeerStatus, reachedByOthers } from '../consensus/status.ts';
import type { ReplicaId, Sequence } from '../consensus/types.ts';
import { FreshClaims } from '../deliver/fresh-claims.ts';
import type { ChannelEnvironment, Environment } from './environment.ts';
import { hasVotingQuorum } from './observer-mode.ts';

/** An idle orderer sends its status every 2.5 s. */
const silenceMsMax = 10_000;
/** A longer time between two ticks is a pause of this process, or a step of the clock. */
const tickGapMsMax = 1_000;

export class Backlog {
  readonly #dependencies: ChannelEnvironment;
  readonly #followerIndexes = new WeakMap<Channel, FollowerIndex>();
  /** Set once the others have answered after the start. */
  #hasBlocksOfStart: (() => boolean) | undefined;
  #isStartOver = false;
  #lastTickMs: number | undefined;
  #height = 0;
  #stalledMs = 0;
  /** By peer: its newest status, and the time since that arrived. */
  #statuses: { readonly status: PeerStatus | undefined; silentMs: number }[] = [];

  constructor(dependencies: ChannelEnvironment) {
    this.#dependencies = dependencies;
  }

  /**
   * True from the start until the ledger has the blocks of all sequences in the journal, and those that
   * the others ordered meanwhile. Decisions are not journalled, so this takes a quorum.
   */
  get isStarting(): boolean {
    this.#advanceStart();
    return !this.#isStartOver;
  }

  #advanceStart(): void {
    if (this.#isStartOver) return;
    const channel = this.#dependencies.channel();
    if (hasHeardQuorum(channel)) this.#hasBlocksOfStart ??= this.#watchAccepted();
    this.#isStartOver = this.#hasBlocksOfStart?.() === true;
  }

  /**
   * Returns a test to poll. It is true once the ledger has all blocks that were certified anywhere before
   * this call. The other orderers are asked for that, and again in each new epoch.
   */
  watch(): () => boolean {
    let watched: { readonly channel: Channel; readonly hasBlocks: () => boolean } | undefined;
    return () => {
      const channel = this.#dependencies.channel();
      if (watched?.channel !== channel)
        watched = { channel, hasBlocks: this.#readIndexOf(channel).watch() };
      return watched.hasBlocks();
    };
  }

  #readIndexOf(channel: Channel): Pick<FollowerIndex, 'watch'> {
    if (channel.consensus.self >= 0) return channel.readIndex;
    const index =
      this.#followerIndexes.get(channel) ?? new FollowerIndex(channel.config, this.#dependencies);
    this.#followerIndexes.set(channel, index);
    return index;
  }

  #watchAccepted(): () => boolean {
    const { store } = this.#dependencies;
    let channel = this.#dependencies.channel();
    let target = highestAccepted(channel.consensus);
    return () => {
      const current = this.#dependencies.channel();
      const accepted = highestAccepted(current.consensus);
      // A view change drops accepted sequences that cannot have been decided.
      target = current === channel ? Math.min(target, accepted) : accepted;
      channel = current;
      return channel.state.sequence >= target && store.height >= channel.heightAt(target);
    };
  }

  /** For how long transactions or proposals have waited without a new block. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  /** True if a peer has stopped reporting its status, although it may be connected. */
  isSilent(peer: ReplicaId): boolean {
    return (this.#statuses[peer]?.silentMs ?? 0) >= silenceMsMax;
  }

  tick(): void {
    const { store, clock } = this.#dependencies;
    const channel = this.#dependencies.channel();
    const { consensus, pool, state } = channel;
    const nowMs = clock();
    const elapsedMs = Math.min(Math.max(0, nowMs - (this.#lastTickMs ?? nowMs)), tickGapMsMax);
    this.#lastTickMs = nowMs;
    // The open batch may be held on purpose.
    const hasWork =
      pool.envelopes > pool.openBatch.count ||
      consensus.accepted > state.sequence ||
      state.chain.height > store.height;
    this.#stalledMs = hasWork && store.height === this.#height ? this.#stalledMs + elapsedMs : 0;
    this.#height = store.height;
    for (const [peer, { status }] of consensus.peers.entries()) {
      const known = this.#statuses[peer];
      if (status !== undefined && known?.status === status) known.silentMs += elapsedMs;
      else this.#statuses[peer] = { status, silentMs: 0 };
    }
    // Under load the accepted sequence keeps rising, so the one to wait for is chosen early.
    this.#advanceStart();
  }
}

function hasHeardQuorum(channel: Channel): boolean {
  const { peers, faultModel, isAwaitingPeerHistory } = channel.consensus;
  const heard = peers.filter(({ status }) => status !== undefined).length;
  return !isAwaitingPeerHistory && heard + 1 >= faultModel.quorum && hasVotingQuorum(channel);
}

/**
 * The highest sequence that this replica or a correct other one has accepted. A quorum accepts each
 * sequence before its block is certified.
 */
function highestAccepted(consensus: ConsensusStatus): Sequence {
  return Math.max(consensus.accepted, reachedByOthers(consensus, 'accepted'));
}

export type FollowerIndexDependencies = Pick<
  Environment,
  'store' | 'clock' | 'remoteChains' | 'isSelf'
>;

/** A consenter gives up after one second. */
const repeatMs = 1_000;

/**
 * What `deliver/read-index.ts` does, for an orderer that is not a consenter and has only the public
 * interfaces of the others. It asks the consenters for a height that they have confirmed among themselves.
 * Its ledger is complete when it has reached the heights of b + 1 of them, of which one is correct.
 */
export class FollowerIndex {
  readonly #config: ChannelConfig;
  readonly #dependencies: FollowerIndexDependencies;
  readonly #claims: FreshClaims;

  constructor(config: ChannelConfig, dependencies: FollowerIndexDependencies) {
    this.#config = config;
    this.#dependencies = dependencies;
    this.#claims = new FreshClaims({
      sourceCount: config.consenters.length,
      repeatMs,
      clock: dependencies.clock,
      ask: (position, round) => this.#ask(position, round),
    });
  }

  /** As `ReadIndex.watch`. */
  watch(): () => boolean {
    const { store } = this.#dependencies;
    // The config of a channel that other software orders may have no consenters, and then b is negative.
    const liarsMax = Math.max(0, this.#config.faultModel.b);
    const pollClaims = this.#claims.watch();
    return () => pollClaims().filter((height) => height <= store.height).length > liarsMax;
  }

  #ask(position: number, round: number): boolean {
    const { remoteChains, isSelf } = this.#dependencies;
    const consenter = this.#config.consenters[position]!;
    if (isSelf(consenter)) return false;
    for (const address of remoteChains.addressesOf(consenter)) {
      const chain = remoteChains.open(address, consenter);
      void Promise.resolve(chain.confirmedHeight?.())
        .then((height) => height !== undefined && this.#claims.onAnswer(position, round, height))
        .catch(() => {}) // The question is repeated.
        .finally(() => chain.close());
    }
    return true;
  }
}
