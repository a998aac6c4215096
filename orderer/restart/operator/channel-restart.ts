/**
 * Restarts the chain of a channel that has stopped for good (protocol.md §9).
 *
 * Suppose that two of four orderers have lost their disks. They have forgotten their votes, so they may not vote again
 * in this epoch, and the other two are no quorum. Not even the config that would begin a new epoch can be ordered. So
 * the administrators sign the next block themselves: the *restart block*.
 *
 * The difficulty is to find the place for that block. A client may have been told of a block that no ledger has yet,
 * because only the journals have the votes for it. The restart must keep such *voted blocks*, and it can learn of them
 * only by asking the replicas, of which b may lie. Meanwhile a liar may complete a quorum, and so add a further block.
 *
 * So the command takes the steps below. They have no I/O of their own, so that the commands for REST and for Fabric and
 * the simulator all run them. A replica signs each answer together with the request, so that a liar cannot answer for
 * it. Each order is approved for one replica, process and epoch, so that a liar cannot replay it
 * (`orderer/restart/steps.ts`). With `hardened`, b replicas may refuse a step. But none may be silent before step 4, or
 * down in it, because a silent replica may be a correct one that still votes.
 *
 * 1. The operator names the longest certified chain, and the replicas fetch it (`choose-chain.ts`). Of two chains
 *    that have parted, the one that b+1 replicas have counts, or else the one with a restart block. If only b have
 *    the tip, its headers must lead back to each ledger, unless pruning is allowed.
 * 2. Each replica abstains. From then on it certifies nothing by itself, and names no uncertified place to a client.
 *    Step 1 is repeated, because blocks may have been certified meanwhile.
 * 3. Each reports the voted blocks that follow from the decisions and last votes in its journal. A block that b+1
 *    find invalid is dropped, unless b+1 have signed it. A replica with a damaged ledger gets a minute to repair it.
 *    After that it counts as silent, unless b+1 can read theirs. If a ledger has grown meanwhile, the steps begin
 *    again.
 * 4. The command chooses among the voted blocks (`orderer/restart/choose-blocks.ts`), and the replicas journal and
 *    sign those. So that it can prove a block here, a replica writes the signatures to a file before it answers
 *    `certified`. Unless its time and sequence are proved, a kept block gets the lowest that are reported.
 * 5. More than half of the administrators sign the next block. It has the config in force, in which only lost
 *    consenters may be replaced.
 * 6. The operator announces that block without signatures. A replica whose ledger lacks it cannot have voted in its
 *    epoch, and so may vote there. Other replicas follow the chain, and request a new epoch.
 * 7. The administrator stores the signed block, and publishes it. If an earlier run has stored one, that beats a
 *    chain that only b have. It is appended unannounced, because the replicas may have been restored since, and a new
 *    restart follows.
 */

import { Failure } from '../../../base/failure.ts';
import { fromHex } from '../../../base/text.ts';
import { parseBlock } from '../../../ledger/block.ts';
import {
  operatorRestartBlock,
  type RestartChange,
} from '../../../ledger/config/operator-restart.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { auditBlock } from '../../../ledger/verify/audit.ts';
import {
  addSignatures,
  decodeSignatures,
  signaturesIn,
  withoutSignatures,
} from '../certify-blocks.ts';
import { isLossAccepted } from '../choose-blocks.ts';
import {
  dissentersMax,
  planRestart,
  type RestartPeer,
  type RestartPlan,
  refusalsMax,
  textOf,
} from '../restart-plan.ts';
import type { Answer, Step } from '../steps.ts';
import { ChainWait, type CommonChain, type WaitOptions } from './common-chain.ts';
import { pause } from './contact.ts';
import { refusalFailure } from './losses.ts';
import { findAwaited, readSignatures, takingOrders } from './own-orderer.ts';
import type { Surveyor } from './survey.ts';

/** After its start, and in a new epoch, an orderer refuses some steps until it has heard that the others do not vote. */
export const refusalTimeoutMs = 10_000;
/** The same, if the restart can go on without those that refuse. */
const dissentTimeoutMs = 2_000;
/** An orderer that has started again refuses each order until the next survey has read its new challenge. */
const abstentionAttemptsMax = 3;
/** Time for an orderer to replace the damaged blocks of its ledger by copies from the others. */
const repairTimeoutMs = 60_000;
const saltBytes = 24;

export type ChannelOptions = WaitOptions & {
  /** Defined if several operators sign one after another: the kept blocks with the signatures so far. */
  readonly passedOn?:
    | {
        read(height: number): Uint8Array[];
        /** Throws if no block may be kept at this height any more. */
        requireOpen(height: number): void;
        write(blocks: readonly Uint8Array[]): Promise<void>;
      }
    | undefined;
};

/** Shows a plan to the operator, and throws unless it may be carried out. */
export type CheckPlan = (chain: CommonChain, plan: RestartPlan) => Promise<void>;

const withoutJournals = (chain: CommonChain): CommonChain => ({
  ...chain,
  peers: [],
  laggards: [],
});

export class ChannelRestart {
  readonly surveyor: Surveyor;
  readonly #wait: ChainWait;
  readonly #options: ChannelOptions;
  /** By consenter. Each gets the time for a repair once, so that a liar cannot delay every round. */
  readonly #repairDeadlinesMs = new Map<number, number>();
  /** In a consortium, after `passed on`: the consenters whose members have to run the command next. */
  awaited: readonly number[] = [];

  constructor(surveyor: Surveyor, options: ChannelOptions) {
    this.surveyor = surveyor;
    this.#options = options;
    this.#wait = new ChainWait(surveyor, options);
  }

  /** Undefined if the channel is ordering. */
  findChain(): Promise<CommonChain | undefined> {
    return this.#wait.wait();
  }

  /** Finds out which voted blocks the restart would keep, and what it would lose. It changes nothing. */
  async plan(chain: CommonChain, round = 0): Promise<RestartPlan> {
    const { record, acceptedLosses, runtime, own } = this.surveyor.options;
    const { passedOn, print } = this.#options;
    const earlier = passedOn?.read(chain.height).map((block) => withoutSignatures(block)!);
    const isEarly = findAwaited(this.surveyor.options, chain).some((id) => id !== own);
    // An interrupted command may have signed the restart block for this place, and a liar may have that block. A voted
    // block with the same number would then fork the chain, so the journals are not asked.
    const asked = isEarly || record?.find(chain.tip) ? withoutJournals(chain) : chain;
    const deadlines = this.#repairDeadlinesMs;
    for (; ; await pause(runtime, 2_000)) {
      const startMs = runtime.now();
      const plan = await planRestart({ ...asked, passedOn: earlier }, acceptedLosses, round);
      for (const id of plan.repairing.filter((each) => !deadlines.has(each))) {
        print(
          `Waiting up to ${repairTimeoutMs / 1000} s for consenter ${id} to repair its ledger.`,
        );
        deadlines.set(id, runtime.now() + repairTimeoutMs);
      }
      if (plan.repairing.every((id) => startMs >= deadlines.get(id)!)) return plan;
    }
  }

  /**
   * Ends the voting, and certifies the blocks that only journals have: steps 1 to 4. Returns the chain that the restart
   * block may follow, undefined if the channel is ordering, or `passed on` if further operators have to sign.
   *
   * The chain can grow while the command looks at it. Suppose that two correct replicas have signed block 100, and a liar
   * holds the third signature back. It releases the signature just after the survey, and the command would put the restart
   * block in the place of a certified one. So what a replica reports is final only after it has abstained, and the loop
   * surveys the chain again after that.
   *
   * The loop surveys once more after the reports. A replica reports only voted blocks that its ledger lacks. If a liar
   * completes a block of an interrupted restart between the survey and the report, that block appears in neither.
   */
  async keepVotedBlocks(checkPlan: CheckPlan) {
    let [round, hasMore] = [0, true];
    const tipAtAbstention = new Map<number, string>();
    const refusalCounts = new Map<number, number>();
    for (let chain = await this.findChain(); chain; chain = await this.findChain()) {
      const { tip, peers, laggards } = chain;
      const all = [...peers, ...laggards];
      if (all.some(({ id }) => tipAtAbstention.get(id) !== tip)) {
        for (const { id } of all) tipAtAbstention.set(id, tip);
        for (const { id } of await this.#endVotes(chain)) {
          refusalCounts.set(id, (refusalCounts.get(id) ?? 0) + 1);
          if (refusalCounts.get(id)! < abstentionAttemptsMax) tipAtAbstention.delete(id);
        }
        continue;
      }
      const plan = await this.plan(hasMore ? chain : withoutJournals(chain), round++);
      const later = await this.findChain();
      if (later?.tip !== tip) continue;
      this.awaited = findAwaited(this.surveyor.options, chain, later);
      if (this.awaited.length > 0) return 'passed on';
      // An orderer that has fallen silent since its report may have got a block meanwhile.
      if (later.absent.some((id) => all.some((peer) => peer.id === id)))
        await checkPlan(later, await this.plan(withoutJournals(later)));
      await checkPlan(chain, plan);
      if (plan.kept.length === 0) return chain;
      if (!(await this.#certify(chain, plan.kept))) return 'passed on';
      hasMore = plan.hasMore;
    }
    return undefined;
  }

  /**
   * Orders all replicas to abstain, and returns those that refuse. A correct replica never refuses for long, so a few
   * refusals come from liars, and must not stop the restart. But a replica that does not answer may be correct and still
   * vote. So the command stops for it, unless the operator has accepted the loss of what it knows.
   */
  async #endVotes({ config, peers, laggards }: CommonChain): Promise<{ id: number }[]> {
    const all = takingOrders(this.surveyor.options, [...peers, ...laggards]);
    const { refusals } = await this.#repeat(
      all,
      { kind: 'abstain' },
      dissentersMax(config, all.length),
    );
    const open = refusals.filter(
      ({ id }) => !isLossAccepted(this.surveyor.options.acceptedLosses, id),
    );
    if (open.some(({ isSilent }) => isSilent) || open.length > dissentersMax(config, all.length))
      throw refusalFailure(config.channel, 'stopped voting', open);
    return open;
  }

  /** Has the replicas sign the kept blocks, and append those that a quorum has signed. False if further operators have to sign. */
  async #certify(chain: CommonChain, kept: readonly Uint8Array[]): Promise<boolean> {
    const { config, height, peers } = chain;
    const { passedOn } = this.#options;
    passedOn?.requireOpen(height);
    const earlier = passedOn?.read(height) ?? [];
    const answers = await this.#collectSignatures(chain, kept);
    const lists = answers.map(({ verdict }) => decodeSignatures(verdict?.signatures));
    const signed = kept.map((bytes, index) => {
      const candidates = [
        ...signaturesIn(earlier[index] ?? empty),
        ...lists.flatMap((list) => list[index] ?? []),
      ];
      return addSignatures(config, parseBlock(bytes)!, candidates);
    });
    const lacking = signed.find(({ signers }) => signers.length < config.faultModel.quorum);
    const count = lacking ? signed.indexOf(lacking) : signed.length;
    const blocks = signed.map(({ bytes }) => bytes);
    // With their signatures, the blocks may not fit into one request.
    for (let from = 0; from < count; from += 100)
      await this.append(chain, blocks.slice(from, Math.min(from + 100, count)));
    // The last block stays in the file even if it is certified. Otherwise the other operators could not name this chain.
    await passedOn?.write(blocks.slice(lacking ? count : -1));
    if (lacking === undefined || passedOn !== undefined) return lacking === undefined;
    const others = peers.filter(({ id }) => !lacking.signers.includes(id));
    this.awaited = others.map(({ id }) => id);
    if (this.surveyor.options.own !== undefined) return false;
    const refusals = others.map(({ id }) => ({ id, why: 'it gives no valid signature' }));
    throw refusalFailure(config.channel, 'signed the voted blocks', refusals);
  }

  /**
   * Returns the answers of the replicas to the order to sign these blocks.
   *
   * Suppose that a correct replica crashes before it has signed, and the restart goes on without it. When it returns, a liar
   * could show it a longer chain that parts from the chosen one, and it would copy that. A replica that has signed a block
   * copies no other one in its place. So the command stops until the crashed replica is back. Its new process has a new
   * challenge, which a survey reads before the order is given again.
   */
  async #collectSignatures(chain: CommonChain, blocks: readonly Uint8Array[]): Promise<Answer[]> {
    const result = 'signed the voted blocks';
    const sign = () => this.#order(chain, { kind: 'sign', blocks }, result);
    if (this.surveyor.options.own !== undefined)
      return [...(await readSignatures(chain, blocks)), ...(await sign())];
    const answers = await sign();
    if (answers.length === chain.peers.length) return answers;
    const { members } = await this.surveyor.survey();
    const silent = chain.peers
      .filter(({ id }) => !members.some((member) => member.id === id))
      .filter(({ id }) => !isLossAccepted(this.surveyor.options.acceptedLosses, id))
      .map(({ id }) => ({ id, why: 'it does not answer' }));
    if (silent.length > 0) throw refusalFailure(chain.config.channel, result, silent);
    return sign();
  }

  /**
   * Ends the restart with a block of the administrator, and returns its number: steps 5 to 7.
   *
   * An earlier command may have signed a block for this place, and then been interrupted. A liar may have that block, so a
   * second one with its number would fork the chain. The earlier block is therefore used again.
   *
   * But it is not announced again. An announcement tells a replica that it has never voted in the epoch of that block. The
   * replicas may have done so since, and forgotten it in a restore. So they only store the block, and a new restart follows it.
   */
  async finish(
    chain: CommonChain,
    checkPlan: CheckPlan,
    createBlock: (chain: CommonChain) => Promise<Uint8Array>,
  ): Promise<number> {
    const { record } = this.surveyor.options;
    const signed = record?.find(chain.tip);
    const block = signed ?? (await createBlock(chain));
    if (signed === undefined) await this.announce(chain, block);
    // Whoever has the signed block can use it. So it is on disk before it is sent, where the next command will find it.
    await record?.remember(block);
    await this.append(chain, [block]);
    await record?.forget();
    const next = signed && (await this.keepVotedBlocks(checkPlan));
    return typeof next === 'object' ? this.finish(next, checkPlan, createBlock) : chain.height;
  }

  /** The administrator's restart block after this chain. */
  signBlock(
    { config, newestBlock }: CommonChain,
    administrator: { readonly id: number; readonly signer: Signer },
    change: RestartChange,
  ): Uint8Array {
    const { crypto, runtime } = this.surveyor.options;
    const salt = fromHex(runtime.nonce())!.subarray(0, saltBytes);
    const block = operatorRestartBlock(crypto, config, newestBlock, [administrator], change, salt);
    // The block is checked here, because the orderers expect it before they can check its signature.
    const audited = auditBlock(crypto, config, block);
    if (typeof audited !== 'string') return block;
    throw new Failure('rejected', `Restart block rejected: ${audited}.`);
  }

  /**
   * A replica that finds the restart block in the chain cannot know whether it has voted in that epoch and forgotten it, and so
   * does not vote. Only one that is told of the block beforehand may. So all are told before any of them gets the signed block.
   */
  async announce(chain: CommonChain, block: Uint8Array): Promise<void> {
    // Without the setting, there may be orderers of earlier versions. They accept only a signed announcement.
    const announcement = chain.config.settings.strictBlocks ? withoutSignatures(block)! : block;
    await this.#order(
      chain,
      { kind: 'announce', blocks: [announcement] },
      'accepted the restart block',
    );
  }

  /** Resolves when these certified blocks are durable. An orderer that misses them fetches them from the others. */
  async append(chain: CommonChain, blocks: readonly Uint8Array[]): Promise<void> {
    await this.#order(chain, { kind: 'append', blocks }, 'stored the blocks');
  }

  async #order(chain: CommonChain, step: Step, result: string): Promise<Answer[]> {
    const [{ config }, peers] = [chain, takingOrders(this.surveyor.options, chain.peers)];
    const tolerated = refusalsMax(config, peers.length);
    const { answers, refusals } = await this.#repeat(peers, step, tolerated);
    if (refusals.length <= tolerated) return answers;
    throw refusalFailure(config.channel, result, refusals);
  }

  /** Asks the peers until all have taken the step, or the time is up. That time is shorter if at most `tolerated` refuse. */
  async #repeat(peers: readonly RestartPeer[], step: Step, tolerated: number) {
    const { runtime } = this.surveyor.options;
    const answers = new Map<RestartPeer, Answer>();
    for (let waitedMs = 0; ; waitedMs += 200) {
      const refusals: { id: number; why: string; isSilent: boolean }[] = [];
      const startMs = runtime.now();
      const ask = async (peer: RestartPeer): Promise<void> => {
        const answer = await peer.ask(step).catch((error: Error) => error);
        const isSilent = answer instanceof Error;
        if (isSilent || answer.why !== undefined)
          refusals.push({
            id: peer.id,
            why: textOf(isSilent ? answer.message : answer.why),
            isSilent,
          });
        else answers.set(peer, answer);
      };
      await Promise.all(peers.filter((peer) => !answers.has(peer)).map(ask));
      waitedMs += runtime.now() - startMs;
      const limitMs = refusals.length <= tolerated ? dissentTimeoutMs : refusalTimeoutMs;
      if (refusals.length === 0 || waitedMs >= limitMs)
        return { answers: [...answers.values()], refusals };
      await pause(runtime, 200);
    }
  }
}
