/**
 * An administrator who restarts a simulated channel as `verbatim network restart` does: with the shipped logic,
 * and with calls in place of requests.
 */

import { toHex } from '../../base/text.ts';
import { parseBlock } from '../../ledger/block.ts';
import { approveRestart, operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import type { EpochManager } from '../../orderer/reconfiguration/epoch-manager.ts';
import { hasVotingQuorum } from '../../orderer/reconfiguration/observer-mode.ts';
import { approveBlocks } from '../../orderer/restart/block-keeper.ts';
import { certifyBlocks } from '../../orderer/restart/certify-blocks.ts';
import { handOverBlock, type RestartReceiver } from '../../orderer/restart/hand-over.ts';
import {
  type AcceptedLosses,
  endVotes,
  planRestart,
  type RestartPeer,
  type RestartPlan,
  type StoppedChannel,
} from '../../orderer/restart/restart-plan.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

/** Changes what an orderer answers to the administrator. */
export type Lie = (truthful: RestartPeer) => RestartPeer;

const timeoutMs = 60_000;

export class SimulatedAdministrator {
  /** By orderer. */
  readonly lies = new Map<number, Lie>();
  readonly receiverLies = new Map<number, (truthful: RestartReceiver) => RestartReceiver>();
  /** The restart block of an interrupted restart, which the command keeps in a file. */
  #signed: Uint8Array | undefined;
  readonly #cluster: SimulatedCluster;
  readonly #survivors: readonly SimulatedOrderer[];

  constructor(cluster: SimulatedCluster, survivors = cluster.orderers) {
    this.#cluster = cluster;
    this.#survivors = survivors;
  }

  /** Returns the last plan. Unless its `next` is `stop`, the orderers have the restart block. */
  async restart(acceptedLosses: AcceptedLosses = []): Promise<RestartPlan> {
    for (let round = 0; ; round++) {
      const stopped = await this.findStoppedChannel();
      const asked = this.#signed === undefined ? stopped : { ...stopped, peers: [] };
      const plan = await this.during(planRestart(asked, { acceptedLosses, round }));
      if (plan.next === 'restart') await this.#handOver();
      if (plan.next === 'abstain') {
        const refusals = await this.during(endVotes(plan));
        if (refusals.length > 0) throw new Error(refusals.join(' '));
        continue;
      }
      if (plan.next !== 'keep') return plan;
      this.#cluster.checker.onVotedBlockKept(plan.kept.at(-1)!);
      const { certified, refusals } = await this.during(certifyBlocks(stopped, plan.kept));
      if (certified < plan.kept.length) throw new Error(`not certified: ${refusals.join(' ')}`);
      this.#cluster.countEvent('voted blocks kept');
    }
  }

  /** Waits until the survivors have the same chain, and know that no quorum votes. */
  async findStoppedChannel(): Promise<StoppedChannel> {
    const isSettled = ({ epochs, channel }: SimulatedOrderer): boolean =>
      channel !== undefined &&
      epochs?.configs.newest.block === channel.config.block &&
      !epochs.isCounterPending &&
      !hasVotingQuorum(channel) &&
      channel.services.store.height === this.#survivors[0]!.channel?.services.store.height;
    // Connections take a moment, and before that no orderer sees a quorum.
    await this.#cluster.run(300);
    await this.#waitUntil('the survivors have one chain', () => this.#survivors.every(isSettled));
    const peers = this.#survivors.map((orderer) => {
      const truthful = this.#peerOf(orderer);
      return this.lies.get(orderer.id)?.(truthful) ?? truthful;
    });
    return { config: this.#survivors[0]!.channel!.config, peers };
  }

  /** Lets virtual time run until the task has ended. */
  async during<T>(task: Promise<T>): Promise<T> {
    let isDone = false;
    const ended = task.finally(() => {
      isDone = true;
    });
    ended.catch(() => {});
    await this.#waitUntil('the orderers have answered', () => isDone);
    return ended;
  }

  async #waitUntil(condition: string, isDone: () => boolean): Promise<void> {
    const hasHappened = await this.#cluster.run(timeoutMs, isDone, 5);
    if (!hasHappened) throw new Error(this.#cluster.failures.join('\n') || `timeout: ${condition}`);
  }

  #peerOf(orderer: SimulatedOrderer): RestartPeer {
    const { keys, client } = this.#cluster;
    const { restart } = orderer.epochs as EpochManager;
    const epoch = orderer.channel!.config.hash;
    return {
      id: orderer.id + 1,
      report: () => restart.keeper.report(),
      check: (blocks) => restart.keeper.check(blocks),
      sign(blocks) {
        orderer.isAbstaining = true;
        const approval = approveBlocks(keys, client, blocks, {
          epoch,
          challenge: restart.challenge,
        });
        return restart.keeper.signIfApproved(blocks, [approval]);
      },
      async append(blocks) {
        const why = await restart.append(blocks);
        if (why !== undefined) throw new Error(why);
      },
    };
  }

  async #handOver(): Promise<void> {
    const { keys, client, checker, counters, random } = this.#cluster;
    const { config, services } = this.#survivors[0]!.channel!;
    const newest = await this.during(services.store.block(services.store.height - 1));
    if (newest.kind !== 'block') throw new Error(`the newest block is ${newest.kind}`);
    const consenters = config.consenters.map((consenter) => ({
      ...consenter,
      counter: consenter.counter && counters[consenter.id - 1]!.entry,
    }));
    const administrators = [{ id: 1, signer: client }];
    const block =
      this.#signed ??
      operatorRestartBlock(
        keys,
        config,
        newest.bytes,
        administrators,
        { consenters },
        random.nonces.bytes(24),
      );
    checker.onRestartBlock(block);
    const receivers = this.#survivors.map((orderer) => {
      const truthful = this.#receiverOf(orderer);
      return this.receiverLies.get(orderer.id)?.(truthful) ?? truthful;
    });
    const remember = async (): Promise<void> => {
      this.#signed = block;
    };
    await this.during(handOverBlock(config, receivers, block, remember));
    this.#signed = undefined;
  }

  #receiverOf(orderer: SimulatedOrderer): RestartReceiver {
    const { keys, client } = this.#cluster;
    const { restart } = orderer.epochs as EpochManager;
    const throwRefusal = (why: string | undefined): void => {
      if (why !== undefined) throw new Error(`restart block refused: ${why}`);
    };
    return {
      async announce(block) {
        orderer.isAbstaining = true;
        throwRefusal(
          await restart.announce(block, approveRestart(keys, client, block, restart.challenge)),
        );
      },
      append: async (block) => throwRefusal(await restart.append([block])),
    };
  }
}

/** The IDs of all transactions that the plan keeps, or names as lost or unverified. */
export function transactionsIn(
  { keys }: SimulatedCluster,
  { kept, losses }: RestartPlan,
): Set<string> {
  const blocks = [...kept, ...losses.flatMap((loss) => loss.blocks)];
  const envelopes = blocks.flatMap((block) => parseBlock(block)?.data ?? []);
  return new Set([
    ...envelopes.map((envelope) => toHex(computeEnvelopeId(keys.sha256, envelope))),
    ...losses.flatMap(({ transactions }) => transactions),
  ]);
}
