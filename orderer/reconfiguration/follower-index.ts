/**
 * What `deliver/read-index.ts` does, for an orderer that is not a consenter and has only the public
 * interfaces of the others. It asks the consenters for a height that they have confirmed among themselves.
 * Its ledger is complete when it has reached the heights of b + 1 of them, of which one is correct.
 */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { FreshClaims } from '../deliver/fresh-claims.ts';
import type { Environment } from './environment.ts';

export type FollowerIndexDependencies = Pick<
  Environment,
  'store' | 'clock' | 'remoteChains' | 'isSelf'
>;

/** A consenter gives up after one second. */
const repeatMs = 1_000;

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
    const consenter = this.#config.consenters[position] as Consenter;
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
