/** Finds out, without a network, what a proposal would change and who must approve it. */

import { Failure } from '../../base/failure.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import { type Addresses, hostAndPort } from '../../ledger/config/addresses.ts';
import { channelConfig, type NextConfig } from '../../ledger/config/config.ts';
import { findSummaryHazard } from '../../ledger/config/transition.ts';
import { type Approval, type Tally, tallyApprovals } from '../../ledger/consortium/approvals.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { cardsOf, isFounding } from '../../ledger/consortium/channel-terms.ts';
import { foundingBlock } from '../../ledger/consortium/founding.ts';
import { approversOf } from '../../ledger/consortium/history.ts';
import { configAfter } from '../../ledger/consortium/next-config.ts';
import { type ChannelTerms, parseTerms, type Terms } from '../../ledger/consortium/terms.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Membership } from '../channel/quorum-check.ts';
import { isLoopbackHost } from '../terminal/listen.ts';
import { enumerate } from '../terminal/output.ts';
import { type Chain, expired, followChains, lapsed, nonceFor, refusal } from './chains.ts';
import { newCardAdvice } from './install.ts';
import type { Proposal } from './proposal-file.ts';
import { describeProposal, type Effect } from './wording.ts';

export type Review = {
  readonly terms: Terms;
  readonly chains: readonly Chain[];
  /** The newest known config of each channel, beginning with the first one. */
  readonly configs: readonly VerifiedConfig[];
  readonly effects: readonly Effect[];
  /** One for each channel in which the proposal is not known to be in force. */
  readonly tallies: readonly Tally[];
  readonly lines: readonly string[];
};

export const verifyChains = (proposal: Proposal, anchorFiles?: readonly string[]) =>
  followChains(proposal, anchorFiles).map(({ config }) => config);

/** Throws a Failure if the proposal is invalid, of another chain, or can no longer take effect. */
export const reviewProposal = (proposal: Proposal, anchorFiles?: readonly string[]): Review =>
  reviewOn(proposal, followChains(proposal, anchorFiles));

export function readTerms(proposal: Proposal): Terms {
  const terms = parseTerms(nodeCrypto, proposal.terms);
  if (typeof terms === 'string') throw refusal(terms);
  return terms;
}

export function reviewOn(proposal: Proposal, chains: readonly Chain[]): Review {
  const terms = readTerms(proposal);
  const isNamedById = equalBytes(terms.nonce, nonceFor(chains.map(({ shown }) => shown)));
  // Members check this, too. Otherwise the id that they confirm could name a chain that was made up for a newcomer.
  if (!isNamedById && chains.length > 0)
    throw refusal('its configs are not those on which it was made');
  const changes = terms.channels.flatMap((part) =>
    isFounding(part) ? [] : findEffect(terms, part, chains),
  );
  if (changes.length === 0 && chains.length > 0)
    throw refusal('it founds a network, but has the configs of one');
  const founded = terms.channels.filter(isFounding).map((part) => {
    const first = changes.find(({ chain }) => chain === chains[0])?.after;
    const after = foundedConfig(terms, part, first);
    return { part, chain: undefined, before: undefined, after, isInForce: false };
  });
  const open = (changes.length > 0 ? changes : founded).filter(({ isInForce }) => !isInForce);
  const tallies = open.map(({ before }) =>
    tallyApprovals(nodeCrypto, before, terms, proposal.approvals),
  );
  // A founding that all have approved has made its block 0. The others may be ordering when the last founder joins.
  const isDone = changes.length > 0 ? open.length === 0 : tallies[0]?.lack === undefined;
  if (!isDone && Date.now() > terms.expiresMs) throw expired(terms.expiresMs, Date.now());
  const effects = [...changes, ...founded];
  for (const { before, after, isInForce } of isDone ? [] : effects) {
    const hazard = findSummaryHazard(after.settings, before?.settings);
    if (hazard !== undefined && !isInForce) throw refusal(hazard);
  }
  return {
    terms,
    chains,
    configs: chains.map(({ config }) => config),
    effects,
    tallies,
    lines: describeProposal(terms, effects, chains),
  };
}

function findEffect(terms: Terms, part: ChannelTerms, chains: readonly Chain[]): Effect {
  const chain = chains.find(({ config }) => config.channel === part.channel);
  if (chain === undefined) throw refusal(`it lacks the configs of the channel ${part.channel}`);
  const made = findConfigOf(terms, chain.config);
  const after = made ?? requireNext(chain.config, terms);
  return { part, chain, before: made ? made.previous : chain.config, after, isInForce: !!made };
}

/** The config that these terms would make of this one. Throws a Failure if they do not apply to it. */
export function requireNext(config: VerifiedConfig, terms: Terms): NextConfig {
  const next = configAfter(nodeCrypto, config, terms);
  if (next.kind !== 'rejected') return next;
  const why = next.why.replace(/^the proposal/, 'it');
  throw next.code === 'config-outdated' ? lapsed(why) : refusal(why);
}

/** The config that these terms have made in this chain, if any. */
export const findConfigOf = ({ id }: Terms, newest: VerifiedConfig): VerifiedConfig | undefined =>
  configsUpTo(newest).findLast(
    ({ previous, bytes }) => previous && approversOf(nodeCrypto, previous, bytes).proposal === id,
  );

function foundedConfig(terms: Terms, { channel }: ChannelTerms, first: NextConfig | undefined) {
  try {
    return channelConfig(nodeCrypto, foundingBlock(nodeCrypto, terms, first && { channel, first }));
  } catch (error) {
    throw refusal((error as Error).message);
  }
}

export const findLack = ({ tallies }: Review): string | undefined =>
  tallies.find(({ lack }) => lack !== undefined)?.lack;

/** One for each key. */
export function validApprovals({ tallies }: Review): Approval[] {
  const valid = tallies.flatMap((tally) => tally.valid);
  return [...new Map(valid.map((approval) => [approval.key, approval])).values()];
}

export function describeApprovals(review: Review): string {
  const parties = review.tallies.flatMap((tally) => tally.parties);
  const names = parties.filter(({ hasApproved }) => hasApproved).map(({ name }) => name);
  return `Approved by ${enumerate(names) || 'nobody'}; ${findLack(review) ?? 'that is enough'}.`;
}

export function requireApproved(review: Review): void {
  if (findLack(review) === undefined) return;
  throw new Failure('rejected', `The proposal lacks approvals. ${describeApprovals(review)}`);
}

export const loopbackRule =
  'Orderers with loopback addresses, such as those of `npm start`, work only with others on the same machine. So give all cards `--host 127.0.0.1`, or none';

/**
 * Refuses cards whose orderers could not be installed, or could not work, before anyone signs for them. `after` would
 * list them, and `before` is the newest config of that channel, if it exists. A faulty member can choose its own
 * addresses, so no rule depends on those of a single other one.
 */
export function requireUsableCards(
  cards: readonly Card[],
  after: Membership,
  before: VerifiedConfig | undefined,
): void {
  const isLoopback = ({ transport }: Addresses): boolean =>
    isLoopbackHost(hostAndPort(transport).host);
  const earlier = before ? configsUpTo(before).flatMap(({ consenters }) => consenters) : [];
  for (const { name, ordererKey, addresses } of cards) {
    const id = after.consenters.find(({ identity }) => identity === ordererKey)?.id;
    const former = earlier.find((each) => each.identity === ordererKey && each.id !== id);
    if (former !== undefined)
      throw refusal(
        `the card of ${name} has the key of the former orderer ${former.id}, which cannot become another orderer. On its server, ${newCardAdvice}`,
      );
    const twin = cards.find(
      (each) => each.ordererKey !== ordererKey && each.addresses.transport === addresses.transport,
    );
    if (twin !== undefined)
      throw refusal(
        `the cards of ${name} and ${twin.name} have the same address, ${addresses.transport}`,
      );
    const peers = after.consenters.filter(
      (each) => !each.addresses || isLoopback(each.addresses) === isLoopback(addresses),
    );
    if (peers.length < after.faultModel.quorum)
      throw refusal(
        `the orderer of ${name} at ${addresses.transport} and the others could not reach each other. ${loopbackRule}`,
      );
  }
}

/** The same for all cards of a proposal that is still to be signed. Returns its argument. */
export function requireUsable(review: Review): Review {
  for (const { part, after, chain, isInForce } of review.effects)
    if (!isInForce) requireUsableCards(cardsOf(part), after, chain?.config);
  return review;
}
