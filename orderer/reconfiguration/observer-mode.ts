/**
 * Follows the public chain while this orderer cannot make progress with its peers: the consenters
 * may have changed without it (protocol.md §11). An orderer that is not a consenter is always in
 * this mode.
 */
import type { Channel } from '../channel/channel.ts';
import { ChainFollower, type ChainFollowerDependencies } from './chain-follower.ts';

/**
 * Ticks without a new block until the mode begins: without a connected quorum that votes, and with
 * one while work is pending.
 */
const stallTimeoutTicks = { isolated: 100, stalled: 1000 };

/** True if a quorum of the consenters is connected, and none of that quorum is known to be recovering. */
export function hasVotingQuorum({ consensus, config }: Channel): boolean {
  const voters = consensus.peers.filter(({ connected, status }, peer) =>
    peer === consensus.self ? !consensus.recovering : connected && !status?.recovering,
  ).length;
  // Without consenters, only orderers of Fabric extend the chain.
  return voters >= Math.max(1, config.faultModel.quorum);
}

export class ObserverMode {
  readonly #dependencies: ChainFollowerDependencies;
  #follower: ChainFollower | undefined;
  #stalledTicks = 0;
  #height = 0;

  constructor(dependencies: ChainFollowerDependencies) {
    this.#dependencies = dependencies;
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    return this.#follower?.isBusy ?? this.#stalledTicks > 0;
  }

  /**
   * True while other orderers may have blocks that this one lacks. An orderer that is not a consenter
   * does not know before they have answered.
   */
  isBehind(isConsenter: boolean): boolean {
    return this.#follower?.isBehind ?? !isConsenter;
  }

  tick(channel: Channel): void {
    const { height } = this.#dependencies.store;
    const hasGrown = height !== this.#height;
    this.#height = height;
    if (hasGrown && this.#follower === undefined) {
      this.#stalledTicks = 0;
      return;
    }
    const isIsolated = !hasVotingQuorum(channel);
    const isStalled = !hasGrown && (isIsolated || channel.isBusy);
    this.#stalledTicks = isStalled ? this.#stalledTicks + 1 : 0;
    if (this.#stalledTicks >= stallTimeoutTicks[isIsolated ? 'isolated' : 'stalled']) {
      this.#follower ??= new ChainFollower(this.#dependencies);
    } else if (!isIsolated && this.#follower?.isBusy === false) this.close();
    this.#follower?.tick();
  }

  close(): void {
    this.#follower?.close();
    this.#follower = undefined;
  }
}
