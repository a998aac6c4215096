/** What the administrator's commands ask `verbatim host` on another machine, and what it answers. No private key is in either. */

import { existsSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import type { Addresses } from '../../ledger/config/addresses.ts';
import { type Card, parseCard } from '../../ledger/consortium/card.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { canonicalPem } from '../../ledger/public-key.ts';
import type { Addresses as TypedAddresses } from '../members/addresses.ts';
import { genesisFile, type Provider, readOwnChain } from '../network/home.ts';
import type { OrdererSettings, PerConsenter } from '../network/orderer-settings.ts';

/** The files that all orderers have beside block 0, and that change. */
export const sharedNames = ['clients.json', 'orderers.token', 'ca.pem'] as const;
export type SharedFiles = Readonly<Partial<Record<(typeof sharedNames)[number], string>>>;

/** Makes the keys of a new orderer. Asked again, it answers with the same ones. */
export type CardRequest = {
  readonly kind: 'card';
  readonly id: number;
  readonly addresses: Addresses;
  readonly hasCounter: boolean;
  readonly provider?: Provider | undefined;
  /** The key that an interrupted command may have installed already. */
  readonly earlierKey?: string | undefined;
};

/** Creates the folder for the key of the card, and starts the service. Bytes are in base64. */
export type InstallRequest = {
  readonly kind: 'install';
  readonly card: string;
  readonly genesis: string;
  readonly settings: OrdererSettings;
  readonly files: SharedFiles;
  readonly certificate: string | undefined;
  /** The APIs of the other orderers, which block 0 may not have. */
  readonly urls: PerConsenter;
};

export type Request =
  | CardRequest
  | InstallRequest
  | { readonly kind: 'files' | 'start'; readonly files: SharedFiles }
  | { readonly kind: 'address'; readonly orderer: number; readonly addresses: TypedAddresses }
  /** Sets `ledger.keepGigabytes`. */
  | { readonly kind: 'limit'; readonly gigabytes: number }
  /** Answers with a card of the installed orderer that has this name. */
  | { readonly kind: 'identify'; readonly name: string; readonly addresses: Addresses }
  | { readonly kind: 'create-next-key' | 'use-next-key'; readonly id: number }
  /** Stops the orderer for good, unless it has `keptKey`. */
  | { readonly kind: 'retire'; readonly id: number; readonly keptKey: string | undefined };

/** `chain`: the hash of block 0 in hex, or empty before there is one. */
export type Message = Request & { readonly version: string; readonly chain: string };

/** Each request names the chain, so that a mistyped host cannot change an orderer of another network. */
export const chainOf = (home: string): string =>
  existsSync(genesisFile(home)) ? toHex(readOwnChain(home).genesis.hash) : '';

const answerFields = ['card', 'publicKey', 'time', 'error'] as const;
export type Answer = Readonly<Partial<Record<(typeof answerFields)[number], string>>>;

/** Login scripts may print other lines. */
const answerPrefix = 'verbatim-answer ';

export const formatAnswer = (answer: Answer): string =>
  `\n${answerPrefix}${JSON.stringify(answer)}`;

/** Undefined if the output has no answer. Its fields are text, and otherwise unchecked. */
export function parseAnswer(output: string): Answer | undefined {
  const line = output.split('\n').findLast((each) => each.startsWith(answerPrefix));
  const json = line && attempt(() => JSON.parse(line.slice(answerPrefix.length)));
  if (!(json instanceof Object) || Array.isArray(json)) return undefined;
  const fields = answerFields.filter((name) => name in json).map((name) => [name, json[name]]);
  const isText = fields.every(([, value]) => typeof value === 'string');
  return isText ? Object.fromEntries(fields) : undefined;
}

export function cardIn({ card = '' }: Answer, destination: string): Card {
  const parsed = parseCard(nodeCrypto, Uint8Array.from(Buffer.from(card, 'base64')));
  if (typeof parsed !== 'string') return parsed;
  throw new Failure('unverified', `${destination} sent an invalid card: ${parsed}.`);
}

export function publicKeyIn(
  { publicKey = '' }: Answer,
  destination: string,
  algorithm: Signer['algorithm'],
): string {
  if (nodeCrypto.publicKey(publicKey)?.algorithm === algorithm) return canonicalPem(publicKey);
  throw new Failure('unverified', `${destination} sent an invalid public key.`);
}
