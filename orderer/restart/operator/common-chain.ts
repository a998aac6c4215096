/** The wait before each step of a restart: until the remaining orderers of a channel have the same newest block. */

import { isUnusableCounter } from '../../../api/formats/json-types.ts';
import { Failure } from '../../../base/failure.ts';
import { escapeText } from '../../../base/terminal-text.ts';
import { isLossAccepted } from '../choose-blocks.ts';
import { dissentersMax, refusalsMax, type StoppedChannel } from '../restart-plan.ts';
import { idsOf } from './choose-chain.ts';
import { pause } from './contact.ts';
import { requireNoRivalTip, takingOrders } from './own-orderer.ts';
import type { Surveyor } from './survey.ts';
import type { ChainEnd, ChannelSurvey, Member, SurveyOptions } from './survey-types.ts';

/** Maximum time without progress. */
const timeoutMs = 60_000;
/** How long to wait for the others once a quorum has the newest block. A liar may never say that it has it. */
const laggardMs = 5_000;
const reportIntervalMs = 10_000;

const lackBlocks =
  'The orderers are not voting, and did not reach the same newest block. Check that they reach each other, or restore them from a new backup of the one with the most blocks.';
const hasVotes =
  'No quorum is voting, but enough orderers still have their votes, so a chain restart would not help. Their status shows why they do not vote.';

export type CommonChain = Omit<StoppedChannel, 'peers' | 'laggards'> &
  ChannelSurvey & { readonly peers: readonly Member[]; readonly laggards: readonly Member[] };

export type WaitOptions = {
  print(text: string): void;
  /** True if no orderer may be told to copy blocks. That cannot be undone, and the real run may choose another chain. */
  readonly isDryRun?: boolean | undefined;
  /** How many consenters the operator has left out on purpose, without naming their numbers. */
  readonly absentMax?: number;
  /** True if the consenters that are left out may be running, and may have kept their votes. */
  readonly mayOthersVote?: boolean;
  /** The end of the chain that an earlier operator has chosen, from the file of `--block`. */
  readonly givenEnd?: Pick<ChainEnd, 'height' | 'tip'> | undefined;
};

export class ChainWait {
  readonly #surveyor: Surveyor;
  readonly #options: WaitOptions;
  /** True once a quorum that says it votes has ordered nothing for the whole timeout. */
  #isQuorumPretended = false;
  /** By consenter: since when it has lacked blocks that a quorum has. */
  readonly #laggingSinceMs = new Map<number, number>();

  constructor(surveyor: Surveyor, options: WaitOptions) {
    this.#surveyor = surveyor;
    this.#options = options;
  }

  /** Resolves to the chain once the orderers have it, or to undefined if the channel is ordering. */
  async wait(): Promise<CommonChain | undefined> {
    const { runtime } = this.#surveyor.options;
    const { print, isDryRun, mayOthersVote = false } = this.#options;
    let [progressMs, reportMs] = [runtime.now(), runtime.now()];
    // Each stage counts anew, because a liar can make it slow, and a revocation discards the headers that were read.
    // Each member counts alone, because a liar could lower a sum by as much as the others add.
    const mostBlocks = new Map<string, number>();
    for (let firstHeight: number | undefined; ;) {
      const chain = this.#toChain(await this.#surveyor.survey());
      const { stage } = this.#surveyor.choice;
      for (const member of chain.members) {
        const [key, blocks] = [[stage, member.id].join(), countBlocks(member, chain.height)];
        if (blocks <= (mostBlocks.get(key) ?? 0)) continue;
        mostBlocks.set(key, blocks);
        progressMs = runtime.now();
      }
      const idleMs = runtime.now() - progressMs;
      const voting = judgeVoting(chain, mayOthersVote, this.#surveyor.options);
      const isStopped = voting === 'stopped' || (voting === 'claimed' && this.#isQuorumPretended);
      if (voting === 'claimed') firstHeight ??= chain.height;
      if (voting === 'ordering' || (voting === 'claimed' && chain.height > firstHeight!))
        return undefined;
      if (isStopped && isDryRun && chain.config.settings.hardened) {
        if (idleMs >= laggardMs || chain.laggards.length + chain.absent.length === 0)
          return this.#foresee(chain);
      } else if (isStopped && (await this.#bringTogether(chain, idleMs))) {
        return chain;
      }
      if (idleMs >= timeoutMs) {
        if (isStopped) this.#giveUpNewestBlocks(chain);
        else if (voting === 'claimed') this.#isQuorumPretended = true;
        else throw new Failure('timeout', `${hasVotes}\n${describe(chain)}`);
        mostBlocks.clear();
        progressMs = runtime.now();
      } else if (runtime.now() - reportMs >= reportIntervalMs) {
        print(`Waiting until the orderers vote, or all have the newest block:\n${describe(chain)}`);
        reportMs = runtime.now();
      }
      await pause(runtime, idleMs < laggardMs ? 100 : 1_000);
    }
  }

  #toChain(survey: ChannelSurvey): CommonChain {
    const { absentMax = 0, givenEnd } = this.#options;
    const { members, missing, problems } = survey;
    const { height, tip } = givenEnd && givenEnd.height > survey.height ? givenEnd : survey;
    const peers = members.filter(({ end, state }) => end?.tip === tip && state.isConfigInForce);
    const laggards = members.filter((member) => !peers.includes(member));
    const absent = missing.length > absentMax || problems.length > 0 ? missing : [];
    const holders = tip === survey.tip ? survey.holders : [];
    return { ...survey, height, tip, holders, peers, laggards, absent };
  }

  /** For a dry run: assumes that each orderer that answers would copy the chain, and would then sign. */
  #foresee(chain: CommonChain): CommonChain {
    const { config, height, laggards, followers, absent } = chain;
    const laterSigners = laggards.length + followers.length;
    if (laterSigners > 0)
      this.#options.print(
        `Channel "${config.channel}": ${laterSigners} of the orderers would first copy the blocks up to ${height - 1}. Only then can they check the blocks of the journals.`,
      );
    return { ...chain, laterSigners, absent: absent.length > followers.length ? absent : [] };
  }

  /** Tells the laggards where the chain ends. True if there is nobody left to wait for. */
  async #bringTogether(chain: CommonChain, idleMs: number): Promise<boolean> {
    const { config, members, peers, laggards, followers, absent, problems } = chain;
    const { runtime, acceptedLosses, own } = this.#surveyor.options;
    const needed = absent.filter((id) => !isLossAccepted(acceptedLosses, id));
    const mayAnswer = absent.length > 0 && problems.length + followers.length > 0;
    const isAwaited = mayAnswer && idleMs < (needed.length > 0 ? timeoutMs : laggardMs);
    // Nothing is copied while a consenter is absent, because only its ledger may show that this chain was abandoned.
    // When the wait for it ends, the plan reports its absence as a loss.
    if (needed.length > (this.#options.absentMax ?? 0) + followers.length) return !isAwaited;
    if (!this.#options.isDryRun) {
      if (!(await this.#surveyor.choice.prepare(chain))) return false;
      await this.#orderToFollow(chain);
    }
    if (isAwaited || peers.length === 0) return false;
    const since = this.#laggingSinceMs;
    for (const { id } of peers) since.delete(id);
    if (laggards.length === 0) return true;
    if (own === undefined) {
      if (laggards.length > refusalsMax(config, members.length)) return false;
      if (peers.length < config.faultModel.quorum) return idleMs >= timeoutMs;
    } else if (laggards.some(({ id }) => id === own)) {
      return false;
    }
    for (const { id } of laggards) since.set(id, since.get(id) ?? runtime.now());
    return laggards.every(({ id }) => runtime.now() - since.get(id)! >= laggardMs);
  }

  /** Orderers copy the chain of an earlier operator first, because a longer one may be a liar's abandoned chain. */
  async #orderToFollow(chain: CommonChain): Promise<void> {
    const { givenEnd = chain } = this.#options;
    const stepFrom = (reached: number) => {
      const { height, tip } = reached < givenEnd.height ? givenEnd : chain;
      return { kind: 'follow', number: height - 1, tip } as const;
    };
    const { options } = this.#surveyor;
    requireNoRivalTip(options, chain);
    await Promise.allSettled([
      ...takingOrders(options, chain.laggards).map(({ ask, state }) => ask(stepFrom(state.height))),
      ...chain.followers.map((each) => each.ask(stepFrom(0))),
    ]);
  }

  /**
   * Gives up the newest blocks after the other orderers have failed to copy them. Throws a Failure if more orderers
   * have them than may lie, or if the operator has not accepted their loss.
   */
  #giveUpNewestBlocks(chain: CommonChain): void {
    const { choice, options } = this.#surveyor;
    const holders = idsOf(chain.holders);
    const mayBeLiars =
      holders.length > 0 && holders.length <= dissentersMax(chain.config, chain.members.length);
    if (!mayBeLiars || !holders.every((id) => isLossAccepted(options.acceptedLosses, id))) {
      const advice = ` If it withholds them, give them up with --accept-loss ${holders.join(' ')}.`;
      throw new Failure('timeout', `${lackBlocks}${mayBeLiars ? advice : ''}\n${describe(chain)}`);
    }
    this.#options.print(`The later blocks of consenter ${holders.join(', ')} are given up.`);
    for (const id of holders) choice.givenUp.add(id);
  }
}

/** Blocks that were only read count as progress, too: an orderer may read the whole chain before it appends one. */
const countBlocks = ({ state, end }: Member, height: number): number =>
  (end?.height ?? 0) + Math.min(state.seenHeight, height);

/**
 * Judges from the orderers' own words whether the channel needs a restart.
 *
 * - `ordering`: b+1 orderers see a quorum vote.
 * - `disconnected`: a quorum still has its votes, and continues by itself when it is connected.
 * - `claimed`: a quorum says that it has its votes, but it may include a liar, so the caller waits for a new block.
 *   A true quorum soon orders one to readmit a recovering orderer. If none is recovering, an idle channel orders
 *   nothing either, so this result then requires that the operator has accepted the loss of a missing orderer.
 * - `stopped`: too few have their votes.
 */
function judgeVoting(
  { config, members, missing, problems }: ChannelSurvey,
  mayOthersVote: boolean,
  { acceptedLosses: accepted, own }: SurveyOptions,
) {
  const { n, b, quorum } = config.faultModel;
  const states = members.map(({ state }) => state);
  const voters = states.filter(
    (each) =>
      !each.isRecovering &&
      !(config.faultModel.name === 'hybrid' && isUnusableCounter(each.counter)),
  ).length;
  const witnesses = states.filter(({ hasVotingQuorum }) => hasVotingQuorum).length;
  const isWitnessed =
    witnesses > Math.min(b, members.length + problems.length - 1) && witnesses > 0;
  const needsLiar = voters >= quorum && voters - dissentersMax(config, n) < quorum;
  const isAwaitingEpoch = voters < members.length;
  const isDoubted =
    accepted !== 'all' &&
    config.consenters.some(
      ({ id }) => accepted.includes(id) && !members.some((each) => each.id === id),
    );
  if (needsLiar && (isAwaitingEpoch || isDoubted)) return 'claimed';
  // A member cannot stop the orderer of another one, which may pretend to vote although it is left out.
  const needsLeftOut = own !== undefined && voters + missing.length < quorum;
  if (isWitnessed && voters + n - members.length >= quorum)
    return needsLeftOut ? 'claimed' : 'ordering';
  return voters >= quorum || (mayOthersVote && voters === members.length)
    ? 'disconnected'
    : 'stopped';
}

const describe = ({ members, problems }: ChannelSurvey): string =>
  [
    ...members.map(({ id, address, end }) => {
      const chain = end
        ? `has ${end.height} blocks, the newest with the hash ${end.tip}`
        : 'shows no valid chain';
      return `Orderer ${id} at ${address} ${chain}.`;
    }),
    ...problems,
  ]
    .map(escapeText)
    .join('\n');
