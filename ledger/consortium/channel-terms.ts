/** Encodes and decodes what a proposal says about one channel. */

import { listedChannelsMax, memberNameError } from '../config/consortium.ts';
import { consenterIdMax } from '../config/limits.ts';
import { consentersMax } from '../config/membership.ts';
import {
  batchSizeOf,
  completeSettings,
  encodeConsensusMetadata,
  readSettings,
} from '../config/settings.ts';
import { channelNameError } from '../fabric/config-map.ts';
import { empty, equalBytes } from '../protobuf.ts';
import { encodeMessage, type Fields, readCanonical } from '../protobuf-messages.ts';
import { canonicalPem } from '../public-key.ts';
import type { Agreed, Seat } from './agreed-part.ts';
import { type Card, decodeCard } from './card.ts';

export type ChannelTerms = {
  readonly channel: string;
  /** Identifies the chain, and the state of it that the terms change. Empty if they found the channel. */
  readonly base: Uint8Array;
} & (
  | { readonly kind: 'agreed'; readonly agreed: Agreed }
  | { readonly kind: 'own'; readonly card: Card }
);

const writersMax = 10_000;

export const isFounding = ({ base }: ChannelTerms): boolean => base.length === 0;

export const cardsOf = (part: ChannelTerms): Card[] =>
  part.kind === 'own' ? [part.card] : part.agreed.seats.flatMap(({ card }) => card ?? []);

/** Throws an Error if settings contradict each other. */
export function encodeChannelTerms(part: ChannelTerms): Uint8Array {
  const { channel, base } = part;
  const change =
    part.kind === 'own' ? { card: part.card.bytes } : { agreed: encodeAgreed(part.agreed) };
  return encodeMessage('ChannelTerms', { channel, base, ...change });
}

function encodeAgreed({ seats, writers, settings, channels }: Agreed): Uint8Array {
  return encodeMessage('Agreed', {
    seats: seats.map(({ orderer, member, card, isWriter }) => ({
      orderer,
      ...(member && { name: member.name, key: canonicalPem(member.key) }),
      card: card?.bytes ?? empty,
      isWriter: Number(isWriter),
    })),
    writers,
    isForAnyone: Number(settings.writers === 'anyone'),
    batchSize: batchSizeOf(settings),
    metadata: encodeConsensusMetadata(completeSettings(settings)),
    channels,
  });
}

/** Throws an Error unless `encodeChannelTerms` has made the bytes. Cards are not verified. */
export function decodeChannelTerms(bytes: Uint8Array): ChannelTerms {
  const { channel, base, agreed, card } = readCanonical('ChannelTerms', bytes);
  requireChannelName(channel);
  const part: ChannelTerms =
    card.length > 0
      ? { channel, base, kind: 'own', card: decodeCard(card) }
      : { channel, base, kind: 'agreed', agreed: decodeAgreed(agreed) };
  if (equalBytes(encodeChannelTerms(part), bytes)) return part;
  throw new Error(`it says something about the channel ${channel} that this version does not know`);
}

function decodeAgreed(bytes: Uint8Array): Agreed {
  const limits = { seats: consentersMax, writers: writersMax, channels: listedChannelsMax };
  const { seats, writers, isForAnyone, batchSize, metadata, channels } = readCanonical(
    'Agreed',
    bytes,
    limits,
  );
  for (const { name } of channels) requireChannelName(name);
  const settings = readSettings(batchSize, metadata, isForAnyone > 0 ? 'anyone' : 'listed');
  return { seats: seats.map(decodeSeat), writers, settings, channels };
}

function decodeSeat({ orderer, name, key, card, isWriter }: Fields<'Seat'>): Seat {
  const error = name === '' ? undefined : memberNameError(name);
  if (error !== undefined) throw new Error(error);
  if (orderer > consenterIdMax)
    throw new Error(`the number of an orderer is at most ${consenterIdMax}`);
  return {
    orderer,
    ...(name !== '' && { member: { name, key } }),
    ...(card.length > 0 && { card: decodeCard(card) }),
    isWriter: isWriter > 0,
  };
}

/** The error does not repeat the name, which may have any characters. */
function requireChannelName(name: string): void {
  if (channelNameError(name) === undefined) return;
  throw new Error(
    'the name of a channel begins with a letter from a to z, and has up to 249 such letters, digits, dots and hyphens',
  );
}
