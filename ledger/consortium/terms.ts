/**
 * Terms are what members approve: an expiry, and a part for each channel. Their hash covers the hashes of the parts. So
 * one signature serves all channels, and the update of a channel carries only an excerpt, whose size does not depend on
 * the configs of the others.
 */

import { attempt } from '../../base/attempt.ts';
import { toHex } from '../../base/text.ts';
import type { ChannelConfig } from '../config/config.ts';
import { hashBytes, hasRepeats, listedChannelsMax } from '../config/consortium.ts';
import { consentersMax } from '../config/membership.ts';
import type { Crypto } from '../crypto-interface.ts';
import { portableSha256 } from '../portable-hashes.ts';
import { empty, equalBytes, toUtf8 } from '../protobuf.ts';
import { encodeMessage, readCanonical, readMessage } from '../protobuf-messages.ts';
import { type Agreed, memberWith } from './agreed-part.ts';
import { type Card, verifyCard } from './card.ts';
import {
  cardsOf,
  decodeChannelTerms,
  encodeChannelTerms,
  isFounding,
  type ChannelTerms as Part,
} from './channel-terms.ts';

export type ChannelTerms = Part;

export type TermsContent = {
  /** 24 random bytes. */
  readonly nonce: Uint8Array;
  readonly createdMs: number;
  readonly expiresMs: number;
  readonly channels: readonly ChannelTerms[];
};

export type Terms = TermsContent & { readonly hash: Uint8Array; readonly id: string };

export const termsBytesMax = 8 * 1024 * 1024;
const nonceBytes = 24;
/** An excerpt has the part of its channel, and that of at most one channel which is founded. */
const excerptPartsMax = 2;
/** Anyone can make an orderer hash this many, which takes a few milliseconds. */
const shownPartsMax = 128;
/** Every own change is smaller. */
const smallPartBytesMax = 4096;
/** The beginning of the year 9999, so that commands can print each time as a date. */
const timeMsMax = 253_370_764_800_000;

/** What people compare by telephone. It has 160 bits, because one of them may have chosen both files. */
export const proposalId = (hash: Uint8Array): string => toHex(hash.subarray(0, 20));

/** A channel with an owner has no revision, so there each config voids the terms. */
export function changeOf(
  { channel, consortium, hash }: ChannelConfig,
  agreed: Agreed,
): ChannelTerms {
  return { channel, base: consortium?.revision ?? hash, kind: 'agreed', agreed };
}

export function foundingOf(channel: string, agreed: Agreed): ChannelTerms {
  return { channel, base: empty, kind: 'agreed', agreed };
}

/** Throws an Error unless the card is that of a member. */
export function ownChangeOf(config: ChannelConfig, card: Card): ChannelTerms {
  const { name, ownChanges } = memberWith(config, card);
  const base = portableSha256(config.consortium!.revision, toUtf8(`${name} ${ownChanges}`));
  return { channel: config.channel, base, kind: 'own', card };
}

/**
 * An own change with this base is a *pass*. It changes no config, but lets the new machine of a member read all
 * channels, which it must do to learn the true bases.
 */
export const passBase = new Uint8Array(hashBytes);

export const partFor = ({ channels }: TermsContent, name: string): ChannelTerms | undefined =>
  channels.find(({ channel }) => channel === name);

/** The names of the channels that come into being when this part takes effect. */
export function foundedBy(part: ChannelTerms | undefined): string[] {
  const listed = part?.kind === 'agreed' ? part.agreed.channels : [];
  return listed.filter(({ genesis }) => genesis.length === 0).map(({ name }) => name);
}

/** Throws an Error if settings contradict each other. */
export function encodeTerms(terms: TermsContent): Uint8Array {
  const parts = terms.channels.map((part) => ({ content: encodeChannelTerms(part) }));
  return encodeMessage('Terms', { ...terms, parts });
}

/** The terms with hashes in place of the parts that this channel does not need. */
export function encodeExcerpt(
  { sha256 }: Crypto,
  terms: TermsContent,
  channel: string,
): Uint8Array {
  const needed = [channel, ...foundedBy(partFor(terms, channel))];
  const parts = terms.channels.map((part) => {
    const content = encodeChannelTerms(part);
    return needed.includes(part.channel) ? { content } : { hash: sha256(content) };
  });
  return encodeMessage('Terms', { ...terms, parts });
}

/**
 * Returns why the bytes are not valid terms, if so. An excerpt is refused, because whoever approved it would approve
 * its hidden parts, too.
 */
export function parseTerms(crypto: Crypto, bytes: Uint8Array): Terms | string {
  try {
    const { contents, ...head } = splitTerms(crypto, bytes, 'whole');
    const channels = contents.map(decodeChannelTerms);
    if (hasRepeats(channels.map(({ channel }) => channel))) return 'it names a channel twice';
    if (new Set(channels.map(({ kind }) => kind)).size !== 1)
      return 'it must change either the agreed part or an own part';
    const founded = channels.filter(isFounding).map(({ channel }) => channel);
    if (founded.length > 1) return 'it founds more than one channel';
    if (channels.length > 1 && founded.join() !== channels.flatMap(foundedBy).join())
      return 'the channel that it founds is not the one that it lists';
    const cards = new Map(channels.flatMap(cardsOf).map((card) => [toHex(card.bytes), card]));
    if (cards.size > consentersMax) return `it has more than ${consentersMax} cards`;
    for (const card of cards.values()) verifyCard(crypto, card);
    return { ...head, channels };
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * The result has only the parts that are shown, and its cards are not verified. Decoding thousands of writers takes
 * 0.1 s, so large parts are read only if `hasQuorum` is true for the hash.
 */
export function parseExcerpt(
  crypto: Crypto,
  bytes: Uint8Array,
  hasQuorum = (_hash: Uint8Array) => true,
): Terms | string {
  try {
    const { contents, ...head } = splitTerms(crypto, bytes, 'excerpt');
    if (contents.some(({ length }) => length > smallPartBytesMax) && !hasQuorum(head.hash))
      return 'no quorum has approved it';
    return { ...head, channels: contents.map(decodeChannelTerms) };
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * For whole terms that anyone can show to an orderer. The result has only the part of this channel, or else the first
 * one, which may be a pass. Its cards are not verified, and an agreed part is read only if `hasQuorum` is true for the hash.
 */
export function parseShownTerms(
  crypto: Crypto,
  bytes: Uint8Array,
  channel: string,
  hasQuorum: (hash: Uint8Array) => boolean,
): Terms | undefined {
  return attempt(() => {
    const { contents, ...head } = splitTerms(crypto, bytes, 'whole', shownPartsMax);
    const start = encodeMessage('ChannelTerms', { channel });
    const isWanted = (each: Uint8Array) => equalBytes(each.subarray(0, start.length), start);
    const content = contents.find(isWanted) ?? contents[0] ?? empty;
    const isOwn =
      content.length <= smallPartBytesMax && readMessage('ChannelTerms', content).card.length > 0;
    if (!isOwn && !hasQuorum(head.hash)) return undefined;
    return { ...head, channels: [decodeChannelTerms(content)] };
  });
}

/** Leaves the parts encoded. */
function splitTerms(
  { sha256 }: Crypto,
  bytes: Uint8Array,
  form: 'whole' | 'excerpt',
  partsMax = 1 + listedChannelsMax,
) {
  if (bytes.length > termsBytesMax) throw new Error(`it has more than ${termsBytesMax} bytes`);
  const { parts, ...head } = readCanonical('Terms', bytes, { parts: partsMax });
  if (head.nonce.length !== nonceBytes || Math.max(head.createdMs, head.expiresMs) > timeMsMax)
    throw new Error('its nonce or one of its times is malformed');
  if (parts.some(({ hash, content }) => hash.length !== (content.length > 0 ? 0 : hashBytes)))
    throw new Error('one of its parts is malformed');
  const shown = parts.filter(({ content }) => content.length > 0);
  if (form === 'whole' && shown.length < parts.length) throw new Error('it hides a part');
  if (form === 'excerpt' && shown.length > excerptPartsMax)
    throw new Error('it has parts that this channel does not need');
  const hashes = parts.map(({ hash, content }) => ({
    hash: hash.length > 0 ? hash : sha256(content),
  }));
  const hash = Uint8Array.from(
    sha256(toUtf8('verbatim/terms/1 '), encodeMessage('Terms', { ...head, parts: hashes })),
  );
  return { ...head, contents: shown.map(({ content }) => content), hash, id: proposalId(hash) };
}
