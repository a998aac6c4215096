/**
 * An epoch is the part of the order under one channel config (protocol.md §11). Every message and
 * every signature contains its ID, so that none is valid in another epoch.
 *
 * So each epoch begins with empty state, and nothing has to be carried over. The cost is a pause
 * while the connections are set up again and the waiting envelopes are validated and sealed again.
 */

import type { CounterEpoch } from '../../counter/interface.ts';
import { parseBlock } from '../../ledger/block.ts';
import type { BulkOperations } from '../../ledger/bulk/bulk.ts';
import { type ChannelConfig, channelConfig, orderOf } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import type { EnvelopeRule } from '../../ledger/envelope-rule.ts';
import type { CodecContext, Protocol } from '../consensus/interface.ts';
import { VoteBoard } from '../consensus/vote-board.ts';
import { toHex } from '../encoding/bytes.ts';
import { type SelectProtocol, selectProtocol } from './select-protocol.ts';

export type Epoch = {
  /** Header hash of the config block. */
  readonly id: Uint8Array;
  /** The block that began this epoch. The next config is validated against it. */
  readonly configBlock: Uint8Array;
  readonly config: ChannelConfig;
  readonly protocol: Protocol;
  readonly board: VoteBoard;
  /** The last sequence before the epoch, and its agreed time, ms. */
  readonly sequence: number;
  readonly timeMs: number;
};

/** The epoch that a config block begins. Throws if the block has no valid config. */
export function epochFromBlock(
  crypto: Crypto,
  configBlock: Uint8Array,
  select: SelectProtocol = selectProtocol,
): Epoch {
  const config = channelConfig(crypto, configBlock);
  const block = parseBlock(configBlock)!;
  const protocol = select(config);
  const board = new VoteBoard(protocol.votes, config.faultModel.n, config.settings.window);
  return { id: config.hash, configBlock, config, protocol, board, ...orderOf(block) };
}

/** The parameters for encoding and decoding messages of this epoch. */
export function codecContext({ id, config }: Epoch, bulk: BulkOperations): CodecContext {
  const { window, referencesMax } = config.settings;
  const n = config.consenters.length;
  return { epoch: id, n, window, referencesMax, sha256: (...parts) => bulk.sha256(...parts) };
}

/** The rule by which envelopes are validated under a config. */
export function envelopeRuleOf({
  channel,
  settings,
  writers,
  fabricConfig,
}: ChannelConfig): EnvelopeRule {
  const { envelopeBytesMax } = settings;
  if (fabricConfig !== undefined)
    return { channel, envelopeBytesMax, writers: 'anyone', fabricConfig };
  const allowedWriters = settings.writers === 'anyone' ? 'anyone' : writers;
  return { channel, envelopeBytesMax, writers: allowedWriters };
}

/** The epoch as the trusted counters of the fault model `hybrid` know it. Undefined in the other fault models. */
export function counterEpochOf({ id, config, sequence }: Epoch): CounterEpoch | undefined {
  if (config.faultModel.name !== 'hybrid') return undefined;
  const members = config.consenters.map(({ counter }) => ({
    key: toHex(counter!.key),
    instance: toHex(counter!.instance),
  }));
  return { channel: config.channel, number: config.block, id: toHex(id), sequence, members };
}
