/**
 * The terms of a consortium's restart: the stopped channels, and the new cards of the members whose machines are lost.
 * Together with the end of a chain they determine its restart block, so nobody signs a block that another has made.
 */

import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { hasRepeats, listedChannelsMax, memberOf } from '../../ledger/config/consortium.ts';
import { consentersMax } from '../../ledger/config/membership.ts';
import { operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { isCardOf, memberWith, withOwnParts } from '../../ledger/consortium/agreed-part.ts';
import { approvalBytes } from '../../ledger/consortium/approvals.ts';
import { type Card, decodeCard, verifyCard } from '../../ledger/consortium/card.ts';
import { describeChange } from '../../ledger/consortium/describe-change.ts';
import { proposalId, termsBytesMax } from '../../ledger/consortium/terms.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes, toUtf8 } from '../../ledger/protobuf.ts';
import { encodeMessage, readCanonical } from '../../ledger/protobuf-messages.ts';
import type {
  ChainEnd,
  ChannelSurvey,
  Member,
} from '../../orderer/restart/operator/survey-types.ts';
import { enumerate } from '../terminal/output.ts';
import { type Chain, expired, formatTime, lapsed, nonceFor, refusal } from './chains.ts';
import type { Proposal } from './proposal-file.ts';

/** `shown` is the config on which the restart was proposed. */
export type StoppedChain = Chain & { readonly challenges: readonly string[] };

export type RestartTerms = {
  readonly crypto: Crypto;
  readonly proposal: Proposal;
  readonly hash: Uint8Array;
  readonly expiresMs: number;
  readonly cards: readonly Card[];
  readonly chains: readonly Chain[];
  readonly stopped: readonly StoppedChain[];
};

const timeMsMax = Date.UTC(9999, 0);
/** A survivor's statement carries the configs that have followed those of the proposal. */
export const laterConfigsMax = 100;

/** The part of a challenge that names the process. The rest changes if the restart keeps a config block. */
const processOf = ({ challenge }: Member['state']): string => challenge.slice(0, 48);

/**
 * True if the terms, and so the restart block, were made during this process of the orderer. Only then may it be told to
 * expect that block. A later process may have been restored from a backup after it had voted in the block's epoch.
 */
export const isMadeFor = ({ challenges }: StoppedChain, state: Member['state']): boolean =>
  challenges.includes(processOf(state));

/** `configs`: of all channels, beginning with the first one. */
export function draftRestart(
  configs: readonly VerifiedConfig[],
  stopped: readonly ChannelSurvey[],
  cards: readonly Card[],
  expiresMs: number,
): Proposal {
  const channels = stopped.map(({ config, members }) => ({
    history: config.history,
    challenges: members.map(({ state }) => processOf(state)).join(),
  }));
  const terms = encodeMessage('RestartTerms', {
    expiresMs,
    cards: cards.map(({ bytes }) => bytes),
    channels,
    nonce: nonceFor(configs),
  });
  const chains = configs.map((config) => configsUpTo(config).map(({ bytes }) => bytes));
  return { kind: 'restart', terms, chains, approvals: [], parts: [] };
}

/** `chains`: those of the proposal, verified. Throws a Failure if the terms are malformed, or do not fit them. */
export function readRestart(crypto: Crypto, proposal: Proposal, chains: readonly Chain[]) {
  try {
    const terms = decodeTerms(crypto, proposal, chains);
    for (const card of terms.cards)
      if (!terms.stopped.some(({ shown }) => cardsIn(shown, [card]).length > 0))
        throw new Error(`the card of ${card.name} does not have the name and the key of a member`);
    for (const { shown } of terms.stopped) describeCards(terms, shown);
    return terms;
  } catch (error) {
    throw refusal((error as Error).message);
  }
}

function decodeTerms(crypto: Crypto, proposal: Proposal, chains: readonly Chain[]): RestartTerms {
  if (proposal.kind !== 'restart') throw new Error('it is no chain restart');
  if (proposal.terms.length > termsBytesMax) throw new Error('its terms are too large');
  const limits = { cards: consentersMax, channels: 1 + listedChannelsMax };
  const { expiresMs, channels, ...read } = readCanonical('RestartTerms', proposal.terms, limits);
  if (channels.length === 0 || expiresMs > timeMsMax) throw new Error('its terms are malformed');
  if (!equalBytes(read.nonce, nonceFor(chains.map(({ shown }) => shown))))
    throw new Error('its configs are not those on which it was made');
  const cards = read.cards.map((bytes) => verifyCard(crypto, decodeCard(bytes)));
  if (hasRepeats([...cards.map(({ name }) => name), ...channels.map(({ history }) => history)]))
    throw new Error('it names a member or a channel twice');
  const stopped = channels.map(({ history, challenges }) => {
    const chain = chains.find(({ shown }) => shown.history === history);
    if (!chain?.shown.consortium) throw new Error('it lacks the configs on which it was made');
    const keys = chain.shown.consenters.map(({ identity }) => identity);
    const old = cards.find(({ ordererKey }) => keys.includes(ordererKey));
    if (old) throw new Error(`the card of ${old.name} is not that of a new orderer`);
    return { ...chain, challenges: challenges.split(',') };
  });
  const hash = Uint8Array.from(crypto.sha256(toUtf8('verbatim/restart-terms/1 '), proposal.terms));
  return { crypto, proposal, hash, expiresMs, cards, chains, stopped };
}

/**
 * The cards that replace an orderer in this channel. After an interrupted change, the channels may have different
 * members. After a restart of some channels, those list the new orderers already.
 */
export const cardsIn = (
  { consortium, consenters }: VerifiedConfig,
  cards: readonly Card[],
): Card[] =>
  cards
    .filter((card) => consortium?.members.some((member) => isCardOf(member, card)))
    .filter(({ ordererKey }) => !consenters.some(({ identity }) => identity === ordererKey));

/** The numbers of the orderers that these cards replace. */
export const lostIn = (config: VerifiedConfig, cards: readonly Card[]): number[] =>
  cardsIn(config, cards).map((card) => memberWith(config, card).orderer);

export const nameOrderers = (config: VerifiedConfig, ids: readonly number[]): string =>
  enumerate(ids.map((id) => `${memberOf(config, id)?.name ?? 'no member'} (orderer ${id})`));

/** The restart block after this end, without signatures. The hash of the terms is its salt. */
export function draftBlock(
  { crypto, cards, hash }: RestartTerms,
  { config, newestBlock }: Pick<ChainEnd, 'config' | 'newestBlock'>,
): Uint8Array {
  const change = withOwnParts(config, cardsIn(config, cards));
  return operatorRestartBlock(crypto, config, newestBlock, [], change, hash);
}

/** Throws an Error if the cards make an invalid config. */
function describeCards(terms: RestartTerms, config: VerifiedConfig): string[] {
  const block = draftBlock(terms, { config, newestBlock: config.bytes });
  return describeChange(config, channelConfig(terms.crypto, block));
}

export function describeTerms(terms: RestartTerms): string[] {
  const { hash, expiresMs, cards, stopped, chains } = terms;
  const names = stopped.map(({ shown }) => shown.channel);
  const { channel, consortium } = chains[0]!.config;
  const all = [channel, ...(consortium?.channels ?? []).map(({ name }) => name)];
  const omitted = enumerate(all.filter((name) => !names.includes(name)));
  const lost = enumerate(cards.map(({ name }) => name));
  return [
    `Proposal ${proposalId(hash)}, for a chain restart of ${enumerate(names)}, to begin by ${formatTime(expiresMs)}.`,
    ...(lost ? [`Gives up the orderers of ${lost}, and all that only they have.`] : []),
    ...new Set(stopped.flatMap(({ shown }) => describeCards(terms, shown))),
    ...(omitted ? [`Note: it leaves ${omitted} out, and replaces no orderer there.`] : []),
  ];
}

/** The cards whose members have not approved. Anyone can make a card in a member's name, and call its orderer lost. */
export const findUnconfirmed = (terms: RestartTerms): Card[] =>
  terms.cards.filter(({ memberKey }) => {
    const own = terms.proposal.approvals.filter(({ key }) => key === memberKey);
    const key = terms.crypto.publicKey(memberKey!)!;
    return !own.some(({ signature }) => key.verify(approvalBytes(terms), signature));
  });

export function describeUnconfirmed(terms: RestartTerms): string | undefined {
  const names = enumerate(findUnconfirmed(terms).map(({ name }) => name));
  return names
    ? `First, ${names} must confirm the loss with \`verbatim consortium approve\`.`
    : undefined;
}

export function requireConfirmed(terms: RestartTerms): void {
  const lack = describeUnconfirmed(terms);
  if (lack !== undefined) throw new Failure('rejected', `Nothing was changed. ${lack}`);
}

/** Only the beginning of a restart has a deadline, because one that has begun must be finished. */
export function requireUnexpired({ expiresMs }: RestartTerms, nowMs: number): void {
  if (nowMs > expiresMs) throw expired(expiresMs, nowMs);
}

/** Throws a Failure unless the terms still mean the same under this later config. */
export function requireCurrent({ cards }: RestartTerms, { shown }: Chain, config: VerifiedConfig) {
  const [first, ...later] = configsUpTo(config).filter(({ block }) => block >= shown.block);
  const lostKeys = (of: VerifiedConfig) =>
    lostIn(of, cards).map((lost) => [lost, of.consenters.find(({ id }) => id === lost)!.identity]);
  if (first?.history !== shown.history)
    throw refusal(`the orderers of ${shown.channel} lack its config ${toHex(shown.hash)}`);
  if (later.some(({ isRestart }) => isRestart))
    throw refusal(
      `it is outdated, because ${shown.channel} has had a chain restart since. Propose another one only if that channel still does not order`,
    );
  if (later.length > laterConfigsMax)
    throw lapsed(`it is outdated, because ${shown.channel} has had ${later.length} configs since`);
  if (lostKeys(config).join() !== lostKeys(shown).join())
    throw lapsed('it is outdated, because a lost member has got another key or orderer since');
}
