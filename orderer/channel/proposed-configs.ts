/**
 * Checks a config envelope before it is ordered, against this orderer's clock, peers and counter.
 *
 * If the config needs a later version, its origin requires that version of all orderers. The others require it only
 * of the origin, or of any replica that attests, proposes or votes for the config, because a liar can announce
 * another version to each. f+1 attestations or votes replace this orderer's own verdict.
 */

import type { NextConfig } from '../../ledger/config/config.ts';
import { clockAheadMsMax } from '../../ledger/types.ts';
import {
  checkProposedUpdate,
  type ProposalRejection,
} from '../../ledger/updates/proposed-update.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { findRestartObstacle } from '../epoch/restart-pace.ts';
import { createLedgerClock } from '../runtime/ledger-clock.ts';
import type { ChannelDependencies } from './dependencies.ts';
import { findVersionObstacle } from './earlier-versions.ts';

export class ProposedConfigs {
  readonly #dependencies: ChannelDependencies;
  readonly #nowMs: () => number;

  /** `getAgreedMs` returns the agreed time of the newest assembled sequence. */
  constructor(dependencies: ChannelDependencies, getAgreedMs: () => number) {
    const ledgerClock = createLedgerClock(dependencies.clock);
    this.#dependencies = dependencies;
    this.#nowMs = () => ledgerClock(getAgreedMs());
  }

  /** Why the envelope of a client must not be ordered; undefined if it may be. */
  checkFromClient(
    envelope: Uint8Array,
    others: readonly ReplicaId[],
  ): ProposalRejection | undefined {
    const { findCounterMismatch } = this.#dependencies;
    return this.#check(
      envelope,
      'client',
      (next) => findVersionObstacle(this.#dependencies, next, others) ?? findCounterMismatch(next),
    );
  }

  /**
   * The same for an envelope in a peer's batch. The origin's clock may be ahead of the local one. The origin has
   * checked the versions of all orderers, unless its own is an earlier one.
   *
   * `vouchers`: the origin and the replicas that attest the batch or vote for it. Any one suffices. A faulty origin can
   * announce another version to each replica, and the others must be able to follow one that has believed it.
   */
  checkFromPeer(
    envelope: Uint8Array,
    vouchers: readonly ReplicaId[],
  ): ProposalRejection | undefined {
    const { transport } = this.#dependencies;
    return this.#check(envelope, 'peer', (next) => {
      const obstacles = vouchers.map((peer) =>
        findVersionObstacle(this.#dependencies, next, transport.isConnected(peer) ? [peer] : []),
      );
      return obstacles.includes(undefined) ? undefined : obstacles[0];
    });
  }

  /**
   * A batch must not become invalid with time, or it would hold up its origin until the next epoch. So if the terms
   * in a peer's batch have expired in this epoch, they get a vote, and `validateUpdate` decides.
   */
  #check(
    envelope: Uint8Array,
    source: 'client' | 'peer',
    findObstacle: (next: NextConfig) => string | undefined,
  ): ProposalRejection | undefined {
    const aheadMs = source === 'peer' ? clockAheadMsMax : 0;
    const timeMs = this.#nowMs() + aheadMs;
    const { crypto, epoch, configs } = this.#dependencies;
    return checkProposedUpdate(
      crypto,
      epoch.configBlock,
      envelope,
      timeMs,
      (next) =>
        findRestartObstacle(configs.upTo(epoch.config.block), next, timeMs) ?? findObstacle(next),
      source === 'peer' ? epoch.timeMs : timeMs,
    );
  }
}
