/**
 * A card is the public description of an orderer, signed with its key. It shows that the holder of that key
 * wants to run under this name, so no other member can list the key. It does not show that the member
 * agrees: anyone can make a card with the name and the public key of a member.
 */

import { type Addresses, addressesError, hostAndPort } from '../config/addresses.ts';
import { hasRepeats, isCanonicalKey, memberNameError } from '../config/consortium.ts';
import type { ConsenterEntry } from '../config/membership.ts';
import { type CounterEntry, formatCounter, parseCounter } from '../counters.ts';
import type { Crypto, Signer } from '../crypto-interface.ts';
import { concat, toUtf8 } from '../protobuf.ts';
import { encodeMessage, readCanonical, readMessage } from '../protobuf-messages.ts';
import { canonicalPem } from '../public-key.ts';

/** Keys are in PEM. */
export type CardContent = {
  readonly name: string;
  readonly memberKey?: string | undefined;
  readonly ordererKey: string;
  /** The key of the member's gateway and commands. A card without one keeps the key in force. */
  readonly clientKey?: string | undefined;
  readonly addresses: Addresses;
  readonly counter?: CounterEntry | undefined;
};

export type Card = CardContent & { readonly bytes: Uint8Array };

export const cardBytesMax = 2048;

const signedBytes = (card: Uint8Array) => concat([toUtf8('verbatim/card/1 '), card]);

/** Throws an Error if the content is not valid. */
export function signCard(
  content: Omit<CardContent, 'ordererKey'>,
  orderer: Signer,
  crypto: Crypto,
): Card {
  const normalise = (pem = '') => canonicalPem(pem) || pem;
  const card = encodeMessage('Card', {
    ...content,
    memberKey: normalise(content.memberKey),
    ordererKey: normalise(orderer.publicKeyPem),
    clientKey: normalise(content.clientKey),
  });
  const signature = orderer.sign(signedBytes(card));
  return verifyCard(crypto, decodeCard(encodeMessage('SignedCard', { card, signature })));
}

/** Returns why the bytes are not a valid card, if so. */
export function parseCard(crypto: Crypto, bytes: Uint8Array): Card | string {
  try {
    return verifyCard(crypto, decodeCard(bytes));
  } catch (error) {
    return (error as Error).message;
  }
}

/** Checks all but keys and signature, which costs more. Throws an Error if the card is malformed. */
export function decodeCard(bytes: Uint8Array): Card {
  if (bytes.length > cardBytesMax) throw new Error(`a card has at most ${cardBytesMax} bytes`);
  const { card } = readCanonical('SignedCard', bytes);
  const { memberKey, clientKey, counter, ...fields } = readCanonical('Card', card);
  const error = memberNameError(fields.name) ?? addressesError(fields.addresses);
  if (error !== undefined) throw new Error(error);
  if (counter && parseCounter(formatCounter(counter)) === undefined)
    throw new Error(`the card of ${fields.name} has a malformed counter`);
  return {
    ...fields,
    ...(memberKey && { memberKey }),
    ...(clientKey && { clientKey }),
    ...(counter && { counter }),
    bytes,
  };
}

/** Throws an Error unless keys and signature are valid. */
export function verifyCard(crypto: Crypto, decoded: Card): Card {
  const { name, memberKey, ordererKey, clientKey, bytes } = decoded;
  const keys = [memberKey, ordererKey, clientKey].filter((key) => key !== undefined);
  if (!keys.every((key) => isCanonicalKey(crypto, key)))
    throw new Error(`the card of ${name} has a key that is no valid Ed25519 or P-256 key`);
  if (hasRepeats(keys)) throw new Error(`the card of ${name} has one key for two purposes`);
  const key = crypto.publicKey(ordererKey);
  // With another kind of key, one member could keep the others from switching `proofs` on.
  if (key?.algorithm !== 'ed25519') throw new Error(`the orderer of ${name} needs an Ed25519 key`);
  const { card, signature } = readMessage('SignedCard', bytes);
  if (key.verify(signedBytes(card), signature)) return decoded;
  throw new Error(`the card of ${name} is not signed with the key of its orderer`);
}

export function consenterOf(card: CardContent, id: number, mspId: string): ConsenterEntry {
  const { ordererKey, addresses, counter } = card;
  return { id, ...hostAndPort(addresses.api), mspId, identity: ordererKey, addresses, counter };
}
