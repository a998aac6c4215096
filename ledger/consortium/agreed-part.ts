/**
 * Splits a config into the part on which the members agree and their own parts, and joins them again. An own part is
 * what a card says: keys and addresses of one machine. The agreed part contains nothing that one member can change.
 */

import type { NextConfig } from '../config/config.ts';
import {
  hashBytes,
  type ListedChannel,
  listedChannelsMax,
  type Member,
  memberOf,
  ordererMspOf,
} from '../config/consortium.ts';
import type { ConfigContent } from '../config/encode-config.ts';
import type { ConsenterEntry } from '../config/membership.ts';
import type { ChannelSettings } from '../config/settings.ts';
import { findSettingsHazard } from '../config/transition.ts';
import { parseSerializedIdentity, serializedIdentity } from '../envelope.ts';
import { equalBytes } from '../protobuf.ts';
import { type Card, consenterOf } from './card.ts';

/** The place of one orderer. */
export type Seat = {
  readonly orderer: number;
  /** Absent while the channel has an owner. */
  readonly member?: Pick<Member, 'name' | 'key'> | undefined;
  /** Without one, the seat keeps the own part that it has when the terms take effect. */
  readonly card?: Card | undefined;
  /** True if the keys of the own part may write. */
  readonly isWriter: boolean;
};

export type Agreed = {
  readonly seats: readonly Seat[];
  /** msp.SerializedIdentity of the writers besides those of the own parts. */
  readonly writers: readonly Uint8Array[];
  readonly settings: ChannelSettings;
  /** `genesis` is empty for a channel that the same terms found. */
  readonly channels: readonly ListedChannel[];
};

function ownWriters({ mspId, identity, clientKey }: ConsenterEntry, member: Seat['member']) {
  const client = member && clientKey ? [serializedIdentity(member.name, clientKey)] : [];
  return [serializedIdentity(mspId, identity), ...client];
}

export function agreedPartOf(config: NextConfig): Agreed {
  const { settings, consortium } = config;
  const writers = [...config.writers];
  // Only the last entry: a member may name a key in its card that the members have listed, too.
  const take = (writer: Uint8Array): boolean => {
    const index = writers.findLastIndex((listed) => equalBytes(listed, writer));
    if (index >= 0) writers.splice(index, 1);
    return index >= 0;
  };
  const seats = config.consenters.map((consenter) => {
    const member = memberOf(config, consenter.id);
    return {
      orderer: consenter.id,
      ...(member && { member: { name: member.name, key: member.key } }),
      isWriter: settings.writers === 'anyone' || ownWriters(consenter, member).every(take),
    };
  });
  return { seats, writers, settings, channels: consortium?.channels ?? [] };
}

/** Also removes the writers under the name of its member. */
export function withoutSeat(agreed: Agreed, orderer: number): Agreed {
  const name = agreed.seats.find((seat) => seat.orderer === orderer)?.member?.name;
  return {
    ...agreed,
    seats: agreed.seats.filter((seat) => seat.orderer !== orderer),
    writers: agreed.writers.filter(
      (writer) => name === undefined || parseSerializedIdentity(writer)?.mspId !== name,
    ),
  };
}

/** Adds or replaces a seat. Throws an Error if it is for a member, and the card names no key of one. */
export function withCard(agreed: Agreed, orderer: number, card: Card, isMember: boolean): Agreed {
  const { name, memberKey: key = '' } = card;
  if (isMember && key === '') throw new Error(`the card of ${name} has no key of a member`);
  const former = agreed.seats.find((seat) => seat.orderer === orderer);
  const seat = {
    orderer,
    ...(isMember && { member: { name, key } }),
    card,
    isWriter: former?.isWriter ?? true,
  };
  return {
    ...(isCardOf(former?.member, card) ? agreed : withoutSeat(agreed, orderer)),
    seats: former
      ? agreed.seats.map((each) => (each === former ? seat : each))
      : [...agreed.seats, seat],
  };
}

export const isCardOf = (member: Seat['member'], { name, memberKey }: Card): boolean =>
  member?.name === name && member.key === memberKey;

type Joined = Pick<ConfigContent, 'consenters' | 'writers'>;

/** Takes the own parts from the cards, and else from `current`. Throws an Error if one is missing. */
function joinParts(agreed: Agreed, current: NextConfig | undefined): Joined {
  const consenters = agreed.seats.map((seat) => consenterAt(seat, current));
  const own = agreed.seats.flatMap(({ member, isWriter }, position) =>
    isWriter ? ownWriters(consenters[position]!, member) : [],
  );
  return { consenters, writers: [...agreed.writers, ...own] };
}

function consenterAt(
  { orderer, member, card }: Seat,
  current: NextConfig | undefined,
): ConsenterEntry {
  const former = current?.consenters.find(({ id }) => id === orderer);
  const formerMember = current && memberOf(current, orderer);
  if (card === undefined) {
    if (former !== undefined && formerMember?.name === member?.name) return former;
    throw new Error(`orderer ${orderer} is new or has a new member, and needs a card`);
  }
  if (member === undefined)
    return consenterOf(card, orderer, (former ?? current?.consenters[0])?.mspId ?? '');
  if (!isCardOf(member, card))
    throw new Error(`the card for orderer ${orderer} lacks the name or the key of ${member.name}`);
  const clientKey =
    card.clientKey ?? (isCardOf(formerMember, card) ? former?.clientKey : undefined);
  return { ...consenterOf(card, orderer, ordererMspOf(member.name)), clientKey };
}

/** Throws an Error unless the card has the name and the key of a member. */
export function memberWith({ consortium }: NextConfig, card: Card): Member {
  const member = consortium?.members.find((each) => isCardOf(each, card));
  if (member !== undefined) return member;
  throw new Error(`the card of ${card.name} does not have the name and the key of a member`);
}

/** Replaces the own parts of the members whose cards these are. Throws like `memberWith`. */
export function withOwnParts(config: NextConfig, cards: readonly Card[]): Joined {
  const agreed = cards.reduce(
    (result, card) => withCard(result, memberWith(config, card).orderer, card, true),
    agreedPartOf(config),
  );
  return joinParts(agreed, config);
}

/**
 * Makes a whole config from an agreed part. `current` has the own parts of the seats without a card. Throws an Error if
 * the agreed part cannot be used.
 *
 * No check here may depend on an own part, or its member would have a veto. So addresses may repeat, an orderer's key
 * signs the name of its member, and size limits assume the largest own parts.
 */
export function agreedConfig(
  agreed: Agreed,
  revision: Uint8Array,
  current: NextConfig | undefined,
): Omit<ConfigContent, 'sequence'> {
  const { seats, settings, channels } = agreed;
  const hazard = findSettingsHazard(settings, current?.settings);
  if (hazard !== undefined) throw new Error(hazard);
  const bytesMin = updateBytesMax(agreed);
  if (settings.envelopeBytesMax < bytesMin)
    throw new Error(`envelopeBytesMax must be at least ${bytesMin} for the next config update`);
  const members = seats.flatMap(({ orderer, member }) =>
    member ? { ...member, orderer, ownChanges: 0 } : [],
  );
  if (members.length === 0) {
    if (current === undefined || current.consortium !== undefined || channels.length > 0)
      throw new Error('each orderer of a consortium needs a member');
    return { ...current, ...joinParts(agreed, current), settings };
  }
  // Such a writer would stay when the orderer has left or has changed its key.
  if (
    agreed.writers.some((writer) =>
      parseSerializedIdentity(writer)?.mspId.endsWith(ordererMspOf('')),
    )
  )
    throw new Error(`only orderers may write under a name that ends with ${ordererMspOf('')}`);
  return {
    ...joinParts(agreed, current),
    settings,
    administrators: [],
    consortium: { members, channels, revision },
  };
}

/** A seat with the longest card, its entries in the config, and its approvals, with room for further seats. */
const seatBytesMax = 8 * 1024;
/** Tags and lengths around an entry of a list. */
const framingBytes = 16;

/** The size of an update with this agreed part, whatever the own parts are. An entry occurs up to four times in it. */
function updateBytesMax({ seats, writers, channels }: Agreed): number {
  const entries = [
    ...writers.map(({ length }) => length),
    ...channels.map(({ name }) => name.length + hashBytes),
  ];
  const entryBytes = entries.reduce((sum, bytes) => sum + bytes + framingBytes, 0);
  const hiddenPartsBytes = listedChannelsMax * (hashBytes + framingBytes);
  return seats.length * seatBytesMax + 4 * entryBytes + hiddenPartsBytes;
}
