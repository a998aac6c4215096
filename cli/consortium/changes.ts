/**
 * The terms of each kind of proposal. They leave out the channels that have the change already, so proposing it again
 * mends channels that have come to differ. Each function throws an Error with the cause if the change is impossible.
 */
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { membersMin } from '../../ledger/config/consortium.ts';
import { type ChannelSettings, completeSettings } from '../../ledger/config/settings.ts';
import {
  type Agreed,
  agreedPartOf,
  withCard,
  withoutSeat,
} from '../../ledger/consortium/agreed-part.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { encodeChannelTerms } from '../../ledger/consortium/channel-terms.ts';
import { type ChannelTerms, changeOf, foundingOf } from '../../ledger/consortium/terms.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import { canonicalPem } from '../../ledger/public-key.ts';
import type { ConfigChange } from '../../ledger/updates/update.ts';
import { genesisOf } from '../client/anchors.ts';
import { idsUpTo, requireRemovable } from '../machine/network-file.ts';
import { isFastPathDefault } from '../network/fast-path.ts';

type Configs = readonly VerifiedConfig[];

const newChannel: Agreed = {
  seats: [],
  writers: [],
  channels: [],
  settings: completeSettings({
    fastPath: isFastPathDefault,
    strictBlocks: true,
    hardened: true,
    proofs: true,
  }),
};

function changeEach(configs: Configs, change: (agreed: Agreed, config: VerifiedConfig) => Agreed) {
  return configs.flatMap((config) => {
    const agreed = agreedPartOf(config);
    const [same, next] = [changeOf(config, agreed), changeOf(config, change(agreed, config))];
    return equalBytes(encodeChannelTerms(same), encodeChannelTerms(next)) ? [] : next;
  });
}

const ordererWith = ({ consenters }: VerifiedConfig, { ordererKey }: Card): number | undefined =>
  consenters.find(({ identity }) => canonicalPem(identity) === ordererKey)?.id;

/** `who`: the name of a member, or the number of an orderer. */
function findOrderer(configs: Configs, who: string): number {
  const seats = configs.flatMap((config) => agreedPartOf(config).seats);
  const seat = seats.find(({ orderer, member }) => member?.name === who || `${orderer}` === who);
  if (seat !== undefined) return seat.orderer;
  const names = new Set(seats.map(({ orderer, member }) => member?.name ?? orderer));
  throw new Error(`"${who}" is none of ${[...names].join(', ')}`);
}

export function foundNetwork(channel: string, cards: readonly Card[]): ChannelTerms[] {
  const names = cards.map(({ name }) => name);
  const repeated = names.find((name, position) => names.indexOf(name) < position);
  if (repeated !== undefined) throw new Error(`two cards have the name ${repeated}`);
  if (cards.length < membersMin)
    throw new Error(
      `it takes the cards of at least ${membersMin} founders, and there are ${cards.length}`,
    );
  const agreed = cards.reduce(
    (result, card, at) => withCard(result, at + 1, card, true),
    newChannel,
  );
  return [foundingOf(channel, agreed)];
}

/**
 * The newcomer gets the lowest number that was never used, so that old evidence does not seem to name it. An earlier
 * proposal may have taken the highest one.
 */
export function addSeat(configs: Configs, card: Card): ChannelTerms[] {
  const all = configs.flatMap(configsUpTo).flatMap(({ consenters }) => consenters);
  const used = new Set(all.map(({ id }) => id));
  const unused = idsUpTo(used.size + 1).find((id) => !used.has(id))!;
  const members = configs.flatMap(({ consortium }) => consortium?.members ?? []);
  const listed = members.find(({ name }) => name === card.name)?.orderer;
  const orderer = listed ?? configs.map((config) => ordererWith(config, card)).find(Boolean);
  const lacking = configs.filter(({ consenters }) => !consenters.some(({ id }) => id === orderer));
  if (lacking.length === 0)
    throw new Error(`orderer ${orderer} has the name or the key of this card already`);
  return placeCard(lacking, orderer ?? unused, card);
}

export const replaceSeat = (configs: Configs, who: string, card: Card): ChannelTerms[] =>
  placeCard(configs, findOrderer(configs, who), card);

function placeCard(configs: Configs, orderer: number, card: Card): ChannelTerms[] {
  if (configs.some(({ consenters }) => consenters.some(({ addresses }) => addresses === undefined)))
    throw new Error(
      'the new orderer would not find the others, because the chain lacks their addresses. The owner lists them with `verbatim network publish`',
    );
  return changeEach(configs, (agreed, { consortium }) =>
    withCard(agreed, orderer, card, consortium !== undefined),
  );
}

export function removeSeat(configs: Configs, who: string): ChannelTerms[] {
  const orderer = findOrderer(configs, who);
  for (const { consortium, faultModel } of configs)
    if (consortium === undefined) requireRemovable(faultModel, 'Add another one first.');
  return changeEach(configs, (agreed) => withoutSeat(agreed, orderer));
}

export function changeKey(configs: Configs, who: string, key: string): ChannelTerms[] {
  requireConsortium(configs[0]!, 'administrator replace');
  const orderer = findOrderer(configs, who);
  return changeEach(configs, (agreed) => ({
    ...agreed,
    seats: agreed.seats.map((seat) =>
      seat.member && seat.orderer === orderer ? { ...seat, member: { ...seat.member, key } } : seat,
    ),
  }));
}

/** Every orderer keeps its key, so the channels go on ordering. */
export function convertNetwork(configs: Configs, cards: readonly Card[]): ChannelTerms[] {
  const [first, ...further] = configs;
  if (configs.every(({ consortium }) => consortium))
    throw new Error('the network has members already');
  const channels = further.map((each) => ({ name: each.channel, genesis: genesisOf(each).hash }));
  return changeEach(configs, (agreed, config) => {
    const seated = cards.reduce((result, card) => {
      const orderer = ordererWith(config, card);
      if (orderer !== undefined) return withCard(result, orderer, card, true);
      throw new Error(
        `no orderer has the key in the card of ${card.name}. Hand one over first, with \`verbatim consortium propose replace\``,
      );
    }, agreed);
    const lacking = seated.seats.find(({ card }) => card === undefined);
    if (lacking) throw new Error(`the card of orderer ${lacking.orderer} is missing`);
    return config === first ? { ...seated, channels } : seated;
  });
}

function requireConsortium({ consortium }: VerifiedConfig, ownerCommand: string): void {
  if (consortium === undefined)
    throw new Error(`the network has an owner, who uses \`verbatim network ${ownerCommand}\``);
}

export function addChannel(first: VerifiedConfig, name: string): ChannelTerms[] {
  requireConsortium(first, 'channels add');
  const agreed = agreedPartOf(first);
  if (name === first.channel || agreed.channels.some((listed) => listed.name === name))
    throw new Error(`the channel ${name} exists already`);
  return [
    changeOf(first, { ...agreed, channels: [...agreed.channels, { name, genesis: empty }] }),
    foundingOf(name, { ...newChannel, seats: agreed.seats }),
  ];
}

export function removeChannel(first: VerifiedConfig, name: string): ChannelTerms[] {
  requireConsortium(first, 'channels remove');
  if (name === first.channel) throw new Error('the first channel cannot be removed');
  const agreed = agreedPartOf(first);
  const channels = agreed.channels.filter((listed) => listed.name !== name);
  if (channels.length === agreed.channels.length) throw new Error(`there is no channel "${name}"`);
  return [changeOf(first, { ...agreed, channels })];
}

/** Edits the list as an owner would. The keys of the members' own cards are not part of it. */
export function changeWriters(
  config: VerifiedConfig,
  edit: (config: ChannelConfig) => ConfigChange | undefined,
) {
  if (config.settings.writers === 'anyone') return [];
  return changeEach([config], (agreed) => ({
    ...agreed,
    writers: edit({ ...config, writers: agreed.writers })?.writers ?? agreed.writers,
  }));
}

export function changeSettings(config: VerifiedConfig, settings: Partial<ChannelSettings>) {
  // An owner's command also checks versions, counters and writers, which a consortium cannot change.
  requireConsortium(config, 'settings');
  return changeEach([config], (agreed) => ({
    ...agreed,
    settings: { ...agreed.settings, ...settings },
  }));
}
