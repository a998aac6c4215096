/**
 * Follows the public chain while this orderer cannot make progress with its peers: the consenters
 * may have changed without it (protocol.md §11). An orderer that is not a consenter is always in
 * this mode.
 *
 * One correct orderer may have entered the next epoch alone, while a Byzantine one stays with the others in this
 * epoch. They see a quorum, and the liar can give them a block now and then, so that they see no stall. So an orderer
 * also follows the chain of each consenter that is not connected, whatever else happens.
 */
import type { Channel } from '../channel/channel.ts';
import type { PeerStatus } from '../consensus/status.ts';
import { ChainFollower, type ChainFollowerDependencies } from './chain-follower.ts';

/**
 * Ticks until the mode begins. `isolated`: no quorum that votes is connected. New blocks do not reset that time,
 * because a liar could send one now and then. `stalled`: work is pending, and there is no new block.
 */
const stallTimeoutTicks = { isolated: 100, stalled: 1000 };
/** Ticks without a connection to a consenter until its chain is followed. */
const absenceTimeoutTicks = 10;

export const isVoter = ({ recovering, lacksCounter }: PeerStatus): boolean =>
  !recovering && !lacksCounter;

/** True if a quorum of the consenters is connected, and none of that quorum is known not to vote. */
export function hasVotingQuorum({ consensus, config }: Channel): boolean {
  const voters = consensus.peers.filter(({ connected, status }, peer) =>
    peer === consensus.self ? isVoter(consensus) : connected && (!status || isVoter(status)),
  ).length;
  // Without consenters, only orderers of Fabric extend the chain.
  return voters >= Math.max(1, config.faultModel.quorum);
}

/** The number of other consenters that have reported on their present connection that they vote. */
export const countReportedVoters = (channel: Channel): number =>
  channel.consensus.peers.filter((_, peer) => {
    const status = peer === channel.consensus.self ? undefined : channel.currentStatusOf(peer);
    return status !== undefined && isVoter(status);
  }).length;

export class ObserverMode {
  readonly #dependencies: ChainFollowerDependencies;
  #follower: ChainFollower | undefined;
  /** By consenter id: for how long it has not been connected, and the follower of its chain. */
  readonly #absent = new Map<number, { ticks: number; follower?: ChainFollower }>();
  #isolatedTicks = 0;
  #stalledTicks = 0;
  #mayHaveGap = false;
  #height = 0;

  constructor(dependencies: ChainFollowerDependencies) {
    this.#dependencies = dependencies;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    for (const { follower } of this.#absent.values()) if (follower?.needsTicks) return true;
    return this.#follower?.needsTicks ?? this.#isolatedTicks + this.#stalledTicks > 0;
  }

  /**
   * True while other orderers may have blocks that this one lacks. An orderer that is not a consenter
   * does not know before they have answered.
   */
  isBehind(isConsenter: boolean): boolean {
    return this.#follower?.isBehind ?? !isConsenter;
  }

  tick(channel: Channel): void {
    this.#followIfStalled(channel);
    this.#followAbsent(channel);
  }

  #followIfStalled(channel: Channel): void {
    const { height } = this.#dependencies.store;
    const hasGrown = height !== this.#height;
    this.#height = height;
    const isIsolated = !hasVotingQuorum(channel);
    this.#isolatedTicks = isIsolated ? this.#isolatedTicks + 1 : 0;
    this.#stalledTicks = !hasGrown && channel.isBusy ? this.#stalledTicks + 1 : 0;
    // Only the follower can skip pruned blocks. It stays until the transfer ends, whatever a liar sends meanwhile.
    this.#mayHaveGap = channel.isCatchingUp && (this.#mayHaveGap || channel.isTransferRefused);
    const isStalled =
      this.#isolatedTicks >= stallTimeoutTicks.isolated ||
      this.#stalledTicks >= stallTimeoutTicks.stalled;
    if (isStalled || this.#mayHaveGap) this.#follower ??= new ChainFollower(this.#dependencies);
    else if (!isIsolated && this.#follower?.isBusy === false) this.#stopFollowing();
    this.#follower?.tick();
  }

  #followAbsent({ config, consensus }: Channel): void {
    const consenters = this.#follower === undefined && consensus.self >= 0 ? config.consenters : [];
    const absent = consenters.filter((_, peer) => !consensus.peers[peer]?.connected);
    for (const [id, { follower }] of this.#absent) {
      if (absent.some((consenter) => consenter.id === id)) continue;
      follower?.close();
      this.#absent.delete(id);
    }
    for (const consenter of absent) {
      const entry = this.#absent.get(consenter.id) ?? { ticks: 0 };
      this.#absent.set(consenter.id, entry);
      if (++entry.ticks === absenceTimeoutTicks) {
        const { port } = this.#dependencies;
        const addresses = () => port.addressesOf(consenter);
        entry.follower = new ChainFollower({ ...this.#dependencies, port: { ...port, addresses } });
      }
      entry.follower?.tick();
    }
  }

  #stopFollowing(): void {
    this.#follower?.close();
    this.#follower = undefined;
  }

  close(): void {
    this.#stopFollowing();
    for (const { follower } of this.#absent.values()) follower?.close();
    this.#absent.clear();
  }
}
