/** The parties of a consortium with all their keys, for tests of the rules and for the simulator. */
import { type ChannelSettings, completeSettings } from '../../ledger/config/settings.ts';
import { type Agreed, withCard } from '../../ledger/consortium/agreed-part.ts';
import { type Approval, approvalBytes } from '../../ledger/consortium/approvals.ts';
import { type Card, type CardContent, signCard } from '../../ledger/consortium/card.ts';
import {
  type ChannelTerms,
  encodeTerms,
  parseTerms,
  type Terms,
  type TermsContent,
} from '../../ledger/consortium/terms.ts';
import type { Crypto, Signer } from '../../ledger/crypto-interface.ts';

export type Party = { readonly name: string; readonly member: Signer; readonly orderer: Signer };

export function cardOf(
  crypto: Crypto,
  { name, member, orderer }: Party,
  content: Partial<CardContent> = {},
): Card {
  const addresses = { api: `http://${name}.invalid:8001`, transport: `${name}.invalid:7001` };
  return signCard({ name, memberKey: member.publicKeyPem, addresses, ...content }, orderer, crypto);
}

export function agreedAmong(
  cards: readonly Card[],
  overrides: Partial<ChannelSettings> = {},
  writers: readonly Uint8Array[] = [],
): Agreed {
  const settings = completeSettings({ ...overrides, strictBlocks: true, hardened: true });
  const nobody: Agreed = { seats: [], writers, settings, channels: [] };
  return cards.reduce((agreed, card, index) => withCard(agreed, index + 1, card, true), nobody);
}

/** By default they do not expire. Throws if they are not valid. */
export function termsOf(
  crypto: Crypto,
  channels: readonly ChannelTerms[],
  head: Partial<TermsContent> = {},
): Terms {
  const content = { nonce: new Uint8Array(24), createdMs: 0, expiresMs: 1e14, channels, ...head };
  const terms = parseTerms(crypto, encodeTerms(content));
  if (typeof terms === 'string') throw new Error(terms);
  return terms;
}

export const approvalsOf = (terms: Terms, parties: readonly Pick<Party, 'member'>[]): Approval[] =>
  parties.map(({ member }) => ({
    key: member.publicKeyPem,
    signature: member.sign(approvalBytes(terms)),
  }));
