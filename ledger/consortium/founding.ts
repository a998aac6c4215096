/** Computes block 0 of a channel of a consortium. It has no approvals, so every machine gets the same bytes. */

import { channelConfig, type NextConfig } from '../config/config.ts';
import { encodeConfig } from '../config/encode-config.ts';
import { encodeFirstBlock } from '../config/first-block.ts';
import type { Crypto } from '../crypto-interface.ts';
import { type Agreed, agreedConfig } from './agreed-part.ts';
import { isFounding } from './channel-terms.ts';
import { partFor, type Terms } from './terms.ts';

/**
 * `further.first`: the config of the first channel that these terms have made. The further channel gets its members
 * and their own parts. Throws an Error if the terms do not found such a channel.
 */
export function foundingBlock(
  crypto: Crypto,
  terms: Terms,
  further?: { readonly channel: string; readonly first: NextConfig },
): Uint8Array {
  const part = further ? partFor(terms, further.channel) : terms.channels[0];
  if (part?.kind !== 'agreed' || !isFounding(part) || (!further && terms.channels.length > 1))
    throw new Error(
      `the proposal does not found ${further ? `the channel ${further.channel}` : 'a network'}`,
    );
  const { channel, agreed } = part;
  if (agreed.channels.length > 0) throw new Error('a new channel cannot list further ones');
  if (further && !hasMembersOf(agreed, further.first))
    throw new Error(
      `the channel ${channel} must begin with the members and orderers of ${further.first.channel}`,
    );
  const content = agreedConfig(agreed, terms.hash, further?.first);
  const consenters = content.consenters.map((each) => ({ ...each, lastRestart: undefined }));
  const config = encodeConfig({ ...content, consenters, sequence: 0 });
  const block = encodeFirstBlock(
    { channel, timestampMs: terms.createdMs, nonce: terms.nonce },
    config,
  );
  channelConfig(crypto, block);
  return block;
}

function hasMembersOf({ seats }: Agreed, { consortium }: NextConfig): boolean {
  return (
    consortium?.members.length === seats.length &&
    seats.every(({ member, card }, position) => {
      const { name, key } = consortium.members[position]!;
      return card === undefined && member?.name === name && member.key === key;
    })
  );
}
