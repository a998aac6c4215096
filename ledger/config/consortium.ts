/** The members that govern a channel without an owner, as its config lists them. */

import type { Crypto } from '../crypto-interface.ts';
import { channelNameError } from '../fabric/config-map.ts';
import { readCanonical } from '../protobuf-messages.ts';
import { canonicalPem } from '../public-key.ts';
import { channelsMax } from './limits.ts';
import { type ConsenterEntry, consentersMax } from './membership.ts';
import type { ChannelSettings } from './settings.ts';

export type Member = {
  readonly name: string;
  /** PEM of the key with which it approves. */
  readonly key: string;
  /** The id of its consenter. */
  readonly orderer: number;
  /** How often it has changed its own part since the last agreed change. This prevents replays. */
  readonly ownChanges: number;
};

/** `genesis`: the header hash of its block 0. */
export type ListedChannel = { readonly name: string; readonly genesis: Uint8Array };

export type Consortium = {
  /** In the order of the consenters. */
  readonly members: readonly Member[];
  /** The further channels of the network. Only its first channel lists them. */
  readonly channels: readonly ListedChannel[];
  /** The hash of the terms that made the agreed part. An operator restart alters it, too. */
  readonly revision: Uint8Array;
};

/** Fewer would tolerate no faulty one. */
export const membersMin = 4;
export const listedChannelsMax = channelsMax - 1;
export const hashBytes = 32;

export function memberNameError(name: string): string | undefined {
  if (/^[a-z][a-z0-9-]{0,31}$/.test(name)) return undefined;
  return 'a name begins with a letter from a to z, and has up to 32 such letters, digits and hyphens';
}

/** A member's gateway writes under the bare name, because gateways ignore what orderers write. */
export const ordererMspOf = (name: string): string => `${name}.orderer`;

export const memberOf = (
  { consortium }: { readonly consortium?: Consortium | undefined },
  orderer: number,
): Member | undefined => consortium?.members.find((member) => member.orderer === orderer);

/** True for a valid key in its one form, so that keys can be compared as texts. */
export const isCanonicalKey = (crypto: Crypto, pem: string): boolean =>
  canonicalPem(pem) === pem && crypto.publicKey(pem) !== undefined;

export const hasRepeats = (items: readonly unknown[]): boolean =>
  new Set(items).size < items.length;

/** Undefined if the value is empty. Throws an Error if it does not fit the rest of the config. */
export function readConsortium(
  crypto: Crypto,
  value: Uint8Array,
  consenters: readonly ConsenterEntry[],
  settings: ChannelSettings,
): Consortium | undefined {
  if (value.length === 0) return undefined;
  const consortium = readCanonical('Members', value, {
    members: consentersMax,
    channels: listedChannelsMax,
  });
  const error =
    settingsError(settings) ??
    membersError(crypto, consortium.members, consenters) ??
    channelsError(consortium.channels);
  if (error !== undefined) throw new Error(error);
  if (consortium.revision.length !== hashBytes) throw new Error('the consortium has no revision');
  return consortium;
}

function settingsError({ faultModel, hardened, writers }: ChannelSettings): string | undefined {
  if (faultModel !== 'byzantine') return 'a consortium needs the fault model byzantine';
  if (!hardened) return 'a consortium needs the settings hardened and strictBlocks';
  if (writers === 'listed') return undefined;
  return 'a consortium needs writers=listed, or one member could write under any name, and block each update by taking its id';
}

function membersError(
  crypto: Crypto,
  members: readonly Member[],
  consenters: readonly ConsenterEntry[],
): string | undefined {
  if (members.length !== consenters.length) return 'each orderer of a consortium needs a member';
  if (members.length < membersMin)
    return `a consortium needs at least ${membersMin} members, so one of ${membersMin} can only be replaced`;
  for (const [position, { name, key, orderer }] of members.entries()) {
    const { id, mspId, addresses } = consenters[position]!;
    const nameError = memberNameError(name);
    if (nameError !== undefined) return nameError;
    if (!isCanonicalKey(crypto, key)) return `the member ${name} has no valid Ed25519 or P-256 key`;
    if (id !== orderer || mspId !== ordererMspOf(name) || addresses === undefined)
      return `orderer ${id} needs addresses, and the name of its member ${name}`;
  }
  if (hasRepeats(members.map(({ name }) => name)) || hasRepeats(members.map(({ key }) => key)))
    return 'each member needs a name and a key of its own, and has exactly one orderer';
  return undefined;
}

function channelsError(channels: readonly ListedChannel[]): string | undefined {
  const isValid = ({ name, genesis }: ListedChannel) =>
    channelNameError(name) === undefined && genesis.length === hashBytes;
  if (channels.every(isValid) && !hasRepeats(channels.map(({ name }) => name))) return undefined;
  return 'each further channel needs a valid name of its own, and the hash of its block 0';
}
