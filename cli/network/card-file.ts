/** Reads and formats the files in which parties exchange cards and public keys. */
import { existsSync } from 'node:fs';
import { armor, armoredBytesMax, findPublicKeyPem, unarmor } from '../../base/armor.ts';
import { Failure } from '../../base/failure.ts';
import { type Card, cardBytesMax, parseCard } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { canonicalPem } from '../../ledger/public-key.ts';
import { readBoundedFile } from '../../orderer/files/stored-file.ts';
import { decodeText } from '../../orderer/files/text-file.ts';
import { clientMsp, networkHome, ownCardFile } from './home.ts';

const label = 'CARD';
/** The reply to a mail may quote the card again. */
const copiesMax = 4;

export const formatCard = (bytes: Uint8Array): string => armor(label, bytes);

/** Throws a Failure unless the file has one card, which its orderer's key has signed. */
export function readCard(file: string): Card {
  const card = parseCardText(readBoundedFile(file, armoredBytesMax(cardBytesMax)));
  if (typeof card !== 'string') return card;
  throw new Failure('configuration', `${file} cannot be used: ${card}.`);
}

/** Returns the card, or why the text is none. */
export function parseCardText(text: string | Uint8Array): Card | string {
  const blocks = unarmor(text, label, copiesMax * cardBytesMax);
  if (typeof blocks === 'string') return blocks;
  if (blocks.some((other) => !equalBytes(other, blocks[0]!)))
    return `it has ${blocks.length} cards, and each needs a file of its own`;
  return parseCard(nodeCrypto, blocks[0]!);
}

/** The newest card that was made in this home. */
export const findOwnCard = (home = networkHome()): Card | undefined =>
  existsSync(ownCardFile(home)) ? readCard(ownCardFile(home)) : undefined;

/** The organisation of a key for which none is named. The client's key on a member's server has that member's name. */
export const defaultMsp = (keyFile: string | undefined): string =>
  (keyFile === undefined ? findOwnCard()?.name : undefined) ?? clientMsp;

/** The card of each of these orderers, in the order of `ids`. The files may be in any order. */
export function readSeedCards(files: readonly string[], ids: readonly number[]): Card[] {
  const cards = files.map(readCard);
  const found = ids.flatMap((id) => cards.find(({ name }) => name === `orderer${id}`) ?? []);
  if (found.length === ids.length && cards.length === ids.length) return found;
  throw new Failure(
    'usage',
    `The cards must be those of the orderers ${ids.join(', ') || 'to replace'}, and are those of ${cards.map(({ name }) => name).join(', ')}.`,
  );
}

const keyFileBytesMax = 64 * 1024;

/** In the form in which configs list it. The file may be a mail. */
export function readPublicKeyFile(file: string): string {
  const bytes = readBoundedFile(file, keyFileBytesMax);
  const text = findPublicKeyPem(bytes) ?? decodeText(bytes);
  if (nodeCrypto.publicKey(text) !== undefined) return canonicalPem(text);
  const warning = text.includes('PRIVATE KEY')
    ? ' It has a private key, which you must not send to anyone.'
    : '';
  throw new Failure(
    'configuration',
    `${file} has no public key of Ed25519 or P-256 in PEM format, as \`verbatim keygen\` prints it.${warning}`,
  );
}
