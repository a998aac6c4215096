/**
 * Chooses the chain that a restart continues, and keeps all correct orderers on it.
 *
 * There can be more than one chain. Suppose that the orderers were restored from a backup with 100 blocks, although the
 * chain had 120, and were restarted from there. The old blocks 100 to 119 are *abandoned*, but their certificates still
 * verify. In the next restart, a liar that has kept them can show the old chain, the new one, or each in turn.
 *
 * The command names a tip, and the orderers copy the blocks up to it. If the liar then makes the command name another
 * tip, some correct orderers may still be copying the first chain, and they end up on different chains. So before the command
 * names a tip, it revokes all orders to follow another one, and then reads the ledgers again (`prepare`). And it stops
 * while a consenter has certified blocks outside the chosen chain, unless the operator accepts their loss (`choose`).
 */

import { attempt } from '../../../base/attempt.ts';
import { Failure } from '../../../base/failure.ts';
import { fromBase64, fromHex, toHex } from '../../../base/text.ts';
import { configAt, configsUpTo } from '../../../client/light/configs.ts';
import { followLinks } from '../../../client/light/hash-links.ts';
import { parseBlockHeader } from '../../../ledger/block.ts';
import type { Crypto } from '../../../ledger/crypto-interface.ts';
import { empty, equalBytes } from '../../../ledger/protobuf.ts';
import { isLossAccepted } from '../choose-blocks.ts';
import { refusalOf, textOf } from '../restart-plan.ts';
import { headersPerAnswer } from '../steps.ts';
import { refusalFailure } from './losses.ts';
import { takingOrders } from './own-orderer.ts';
import type { ChainEnd, ChannelSurvey, Member, Shown, SurveyOptions } from './survey-types.ts';

export const idsOf = (all: readonly { id: number }[]) => [...new Set(all.map(({ id }) => id))];

export class ChainChoice {
  readonly #options: SurveyOptions;
  /** The consenters whose later blocks the operator gives up. */
  readonly givenUp = new Set<number>();
  /** The tip that the command is about to name, or has named. */
  #tip = '';
  /**
   * The consenters that have shown that tip. They count in later choices, too. A liar could otherwise show a chain and hide
   * it in turn, and the command would change its tip for ever.
   */
  #holders: readonly Shown[] = [];
  /** The members that follow no other tip, and those of them whose ledgers were compared with it afterwards. */
  readonly #revoked = new Set<number>();
  readonly #compared = new Set<number>();
  /** Pairs of tips whose chains have parted, as their headers have shown. */
  readonly #partedTips = new Set<string>();

  constructor(options: SurveyOptions) {
    this.#options = options;
  }

  /** Changes with each step of `prepare`. It repeats itself if a liar makes the command return to an earlier tip. */
  get stage(): string {
    return [this.#tip, this.#revoked.size, this.#compared.size, this.#partedTips.size].join();
  }

  /**
   * Chooses the longest chain that loses against no other, and returns the answers that have shown it.
   * Throws a Failure if another consenter has blocks outside it.
   */
  choose(answers: readonly Shown[]): Shown[] {
    const all = [...answers, ...this.#holders].filter(({ id }) => !this.givenUp.has(id));
    const displaced = this.#findDisplaced(all);
    const left = all.filter((each) => !displaced.includes(each));
    const loses = (own: Shown) =>
      left.some(
        (rival) =>
          this.#haveParted(own, rival) &&
          this.#weigh(own, rival, left) < this.#weigh(rival, own, left),
      );
    const [chosen] = left.toSorted(
      (a, b) => Number(loses(a)) - Number(loses(b)) || b.height - a.height,
    );
    if (chosen === undefined) return [];
    const outsider = answers.find(
      (each) => (displaced.includes(each) || this.isOutside(each, chosen)) && !this.#mayLose(each),
    );
    if (outsider === undefined) return left.filter(({ tip }) => tip === chosen.tip);
    const otherwise = displaced.includes(outsider)
      ? `An interrupted command has signed the next block. If the channel was restarted from another folder since then, remove ${this.#options.record!.file} instead.`
      : 'If its chain is the right one, restore the orderers that have the other one instead, or name them as lost.';
    throw new Failure(
      'unverified',
      `The chain restart of "${chosen.config.channel}" would continue the chain of consenter ${chosen.id}, with ${chosen.height} blocks. Consenter ${outsider.id} has certified blocks outside it, up to block ${outsider.height - 1}. Restore that orderer from a backup without them, or, if it lies, go on with --accept-loss ${outsider.id}. ${otherwise}`,
    );
  }

  /**
   * Call after each survey. Returns true if the tip may be named, and false if another survey must follow. For a new tip,
   * the first call revokes all earlier orders to follow. Only then do the ledgers stand still, so a later call compares them
   * with the chosen chain.
   */
  async prepare({ tip, config, holders, members, followers }: ChannelSurvey): Promise<boolean> {
    if (tip !== this.#tip) {
      [this.#tip, this.#holders] = [tip, holders];
      this.#revoked.clear();
      this.#compared.clear();
    }
    // An orderer without a challenge takes no orders.
    const unrevoked = takingOrders(this.#options, members).filter(
      ({ id, state }) => state.challenge && !this.#revoked.has(id),
    );
    if (unrevoked.length > 0) {
      await Promise.allSettled(followers.map((follower) => follower.ask({ kind: 'follow' })));
      await Promise.all(unrevoked.map((member) => this.#revoke(config.channel, member)));
      return false;
    }
    const ends = members.flatMap(({ id, end }) => (end && !this.#compared.has(id) ? end : []));
    if (ends.length === 0 || holders.length === 0) return true;
    // The comparison can prevent only what the order would cause. If b+1 consenters have the chain, or without `hardened`,
    // the orderers copy it by themselves.
    const needsOrder = config.settings.hardened && idsOf(holders).length <= config.faultModel.b;
    if (needsOrder && !(await this.#compare(holders, ends))) return false;
    for (const { id } of members) this.#compared.add(id);
    return true;
  }

  /**
   * An order to follow no tip revokes the earlier one. A refusal is as good: a correct orderer refuses only if its process has
   * started anew, which has ended its orders, too. But one that does not answer may still be copying, so the command stops.
   */
  async #revoke(channel: string, { id, ask }: Member): Promise<void> {
    await ask({ kind: 'follow' }).catch(({ message }: Error) => {
      if (!this.#mayLose({ id }))
        throw refusalFailure(channel, 'stopped copying blocks', [{ id, why: textOf(message) }]);
    });
    this.#revoked.add(id);
  }

  /**
   * Checks that each of the shorter chains in `ends` is a beginning of the chosen one.
   *
   * Chains usually part at a restart block, and then their configs differ. But they can also part at a voted block that one
   * restart has kept and another has not. Their configs are then the same, and only the hashes in their headers differ.
   *
   * Returns false if the headers show a new pair of parted chains, which the next choice has to weigh. It also returns false
   * if the holders withhold the headers, unless they may have pruned them.
   */
  async #compare(holders: readonly Shown[], ends: readonly ChainEnd[]): Promise<boolean> {
    const chain = holders[0]!;
    const open = ends.filter((end) => !this.isOutside(end, chain));
    const heights = open.map(({ height }) => height);
    const tips = await readEarlierTips(this.#options.crypto, holders, heights);
    const parted = open.filter(({ height, tip }) => (tips.get(height) ?? tip) !== tip);
    for (const { tip } of parted) this.#partedTips.add(tip + chain.tip).add(chain.tip + tip);
    const mayBePruned = configsUpTo(chain.config).some(
      ({ settings }) => settings.pruning === 'allowed',
    );
    return parted.length === 0 && (mayBePruned || heights.every((height) => tips.has(height)));
  }

  /**
   * Returns the chains that cannot be continued, because an interrupted command has signed a restart block for a place at
   * which they have another block. A liar may have the signed block, and could fork the chain with it at any time.
   *
   * But the channel may have been restarted from another folder since, which knew nothing of that block. If b+1 consenters
   * have such chains, a correct one does. Then the record of the signed block is outdated, and no chain is displaced.
   */
  #findDisplaced(all: readonly Shown[]): Shown[] {
    const { record } = this.#options;
    const base = all.find(({ config, tip }) => config.settings.hardened && record?.find(tip));
    if (base === undefined) return [];
    const { dataHash } = parseBlockHeader(record!.find(base.tip)!)!;
    const hasSignedBlock = ({ config }: Shown) =>
      equalBytes(parseBlockHeader(configAt(config, base.height + 1).bytes)!.dataHash, dataHash);
    const rivals = all.filter((each) => this.isOutside(each, base) && !hasSignedBlock(each));
    return idsOf(rivals).length > base.config.faultModel.b ? [] : rivals;
  }

  /**
   * Says how much speaks for `own` against a `rival` that has parted from it. Each reason outweighs all later ones:
   *
   * 1. More than b consenters are on its side, so a correct one is.
   * 2. It has a restart block that the rival lacks. The administrators have then chosen it before.
   * 3. The operator has not accepted the loss of its consenter.
   */
  #weigh(own: Shown, rival: Shown, all: readonly Shown[]): number {
    const liars = Math.max(own.config.faultModel.b, rival.config.faultModel.b);
    const allies = all.filter(
      (each) => this.#haveParted(each, rival) && !this.#haveParted(each, own),
    );
    const [isWitnessed, isRestarted] = [idsOf(allies).length > liars, hasOwnRestart(own, rival)];
    return 4 * Number(isWitnessed) + 2 * Number(isRestarted) + Number(!this.#mayLose(own));
  }

  #mayLose({ id }: { id: number }): boolean {
    return isLossAccepted(this.#options.acceptedLosses, id);
  }

  /** True if `own` is known to have blocks that `chain` lacks. */
  isOutside(own: ChainEnd, chain: ChainEnd): boolean {
    return own.height > chain.height || this.#haveParted(own, chain);
  }

  /** True if the chains are known to have different blocks with one number. */
  #haveParted(a: ChainEnd, b: ChainEnd): boolean {
    if (a.height === b.height) return a.tip !== b.tip;
    const historyOf = ({ config }: ChainEnd) =>
      configAt(config, Math.min(a.height, b.height)).history;
    return historyOf(a) !== historyOf(b) || this.#partedTips.has(a.tip + b.tip);
  }
}

/** True if `own` has a restart block that `other` lacks. Under Fabric's rules, any config block may be one. */
function hasOwnRestart(own: ChainEnd, other: ChainEnd): boolean {
  const common = new Set(configsUpTo(other.config).map(({ history }) => history));
  return configsUpTo(own.config).some(
    ({ history, isRestart, fabricConfig }) => !common.has(history) && (isRestart || fabricConfig),
  );
}

/**
 * Returns the tips that the chain of these holders had at these heights.
 *
 * A holder cannot simply be asked for the block at a height: it could answer with an abandoned block, whose certificate is
 * valid. So this follows the hashes back from the tip. A holder that serves false or too few headers is replaced by the next
 * one. If none is left, the lower heights are missing from the result.
 */
export async function readEarlierTips(
  crypto: Crypto,
  holders: readonly Shown[],
  heights: readonly number[],
): Promise<Map<number, string>> {
  let { height, tip } = holders[0]!;
  const tips = new Map([[height, tip]]);
  const contacts = [...new Set(holders.map(({ contact }) => contact))];
  while (contacts.length > 0 && height > Math.min(...heights)) {
    const number = height;
    const { blocks } = await contacts[0]!.ask({ kind: 'headers', number }).catch(refusalOf);
    const headers = attempt(() => [...blocks!].map((each) => parseBlockHeader(fromBase64(each)!)));
    const provedCount = followLinks(crypto, headers ?? [], fromHex(tip) ?? empty).length;
    for (const header of headers?.reverse().slice(0, provedCount) ?? []) {
      [height, tip] = [height - 1, toHex(header!.previousHash)];
      if (heights.includes(height)) tips.set(height, tip);
    }
    if (number - height < headersPerAnswer) contacts.shift();
  }
  return tips;
}
