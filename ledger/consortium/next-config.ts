/** Computes the config that terms make of the config in force. Approvals and time play no part in that. */

import { headerHash, parseBlock } from '../block.ts';
import { encodeConfigPayload } from '../config/approval.ts';
import {
  type ChannelConfig,
  type ConfigRejection,
  type NextConfig,
  readConfig,
  rejection,
} from '../config/config.ts';
import { type ConfigContent, encodeConfig } from '../config/encode-config.ts';
import { checkTransition, restartNonceBytes } from '../config/transition.ts';
import type { Crypto } from '../crypto-interface.ts';
import { empty, equalBytes } from '../protobuf.ts';
import { type Agreed, agreedConfig, isCardOf, memberWith, withOwnParts } from './agreed-part.ts';
import { type Card, verifyCard } from './card.ts';
import { cardsOf } from './channel-terms.ts';
import { foundingBlock } from './founding.ts';
import { type ChannelTerms, changeOf, ownChangeOf, partFor, type Terms } from './terms.ts';

/** The part of the terms that applies to this config, or why none does. It costs no signature. */
export function findPart(config: ChannelConfig, terms: Terms): ChannelTerms | ConfigRejection {
  const { channel, consortium } = config;
  const part = partFor(terms, channel);
  if (part === undefined)
    return rejection('config-invalid', `the proposal is not for the channel ${channel}`);
  if (config.kind !== 'verbatim' || !config.settings.hardened)
    return rejection(
      'config-invalid',
      `proposals need Verbatim's own rules and the setting hardened in the channel ${channel}`,
    );
  if (part.kind === 'own' && !consortium?.members.some((member) => isCardOf(member, part.card)))
    return rejection(
      'config-unauthorised',
      `the card of ${part.card.name} is not that of a member`,
    );
  const { base } =
    part.kind === 'own' ? ownChangeOf(config, part.card) : changeOf(config, part.agreed);
  if (equalBytes(base, part.base)) return part;
  return rejection(
    'config-outdated',
    `the proposal is outdated, because the channel ${channel} has changed since, or it is for another chain`,
  );
}

export function configAfter(
  crypto: Crypto,
  config: ChannelConfig,
  terms: Terms,
): NextConfig | ConfigRejection {
  const part = findPart(config, terms);
  if (part.kind === 'rejected') return part;
  try {
    for (const card of cardsOf(part)) verifyCard(crypto, card);
    const content =
      part.kind === 'own'
        ? afterOwnChange(config, part.card, terms)
        : afterAgreement(crypto, config, part.agreed, terms);
    const next = successor(crypto, config, content);
    return checkTransition(config, next) ?? next;
  } catch (error) {
    return rejection('config-invalid', (error as Error).message);
  }
}

type Content = Omit<ConfigContent, 'sequence'>;

/** The change ends an epoch at the will of one member. So it is recorded, and paced, as a restart of its consenter. */
function afterOwnChange(config: ChannelConfig, card: Card, { hash }: Terms): Content {
  const member = memberWith(config, card);
  const { consenters, writers } = withOwnParts(config, [card]);
  const lastRestart = { nonce: hash.subarray(0, restartNonceBytes), timeMs: 0 };
  const consortium = config.consortium!;
  const members = consortium.members.map((each) =>
    each === member ? { ...each, ownChanges: each.ownChanges + 1 } : each,
  );
  return {
    ...config,
    consenters: consenters.map((each) =>
      each.id === member.orderer ? { ...each, lastRestart } : each,
    ),
    writers,
    consortium: { ...consortium, members },
  };
}

function afterAgreement(
  crypto: Crypto,
  config: ChannelConfig,
  agreed: Agreed,
  terms: Terms,
): Content {
  const channels = agreed.channels.map(({ name, genesis }) => {
    const listed = config.consortium?.channels.find((each) => each.name === name);
    if (name === config.channel || (listed && !equalBytes(listed.genesis, genesis)))
      throw new Error(`the channel ${name} exists already`);
    if (genesis.length > 0) return { name, genesis };
    const first = successor(
      crypto,
      config,
      agreedConfig({ ...agreed, channels: [] }, terms.hash, config),
    );
    const block = foundingBlock(crypto, terms, { channel: name, first });
    return { name, genesis: headerHash(crypto.sha256, parseBlock(block)!.header) };
  });
  return agreedConfig({ ...agreed, channels }, terms.hash, config);
}

/** The content as every reader of the chain will see it. Throws like `readConfig`. */
function successor(
  crypto: Crypto,
  { channel, sequence, settings }: ChannelConfig,
  content: Content,
): NextConfig {
  const config = encodeConfig({ ...content, sequence: sequence + 1 }, settings);
  const headers = { channel, timestampMs: 0, creator: empty, nonce: empty };
  return readConfig(
    crypto,
    encodeConfigPayload(headers, config, { statement: empty, approvals: [] }),
    0,
  );
}
