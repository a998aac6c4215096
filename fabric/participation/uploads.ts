/** Checks the files that administrators upload, with Fabric's errors. */

import { attempt, succeeds } from '../../base/attempt.ts';
import { hashData, parseBlock } from '../../ledger/block.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { headerTypes } from '../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import {
  openConfigUpdate,
  openEnvelope,
  parseConfigUpdate,
} from '../../ledger/fabric/envelopes.ts';
import { Message } from '../../ledger/fabric/message.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { ApiError } from './api-error.ts';

/**
 * Throws an ApiError unless this orderer can join a channel with the block.
 * Signatures are not verified: the administrator chooses the block to trust.
 */
export function checkJoinBlock(crypto: Crypto, bytes: Uint8Array): void {
  const { dataHash, envelopes, metadata } = rejectAs(
    'cannot unmarshal file part config-block into a block',
    () => {
      const block = new Message(bytes);
      return {
        dataHash: new Message(block.bytes(proto.Block.header)).bytes(proto.BlockHeader.dataHash),
        envelopes: new Message(block.bytes(proto.Block.data)).repeated(proto.BlockData.data),
        metadata: new Message(block.bytes(proto.Block.metadata)).repeated(
          proto.BlockMetadata.metadata,
        ),
      };
    },
  );
  rejectAs('invalid join block', () => {
    const [envelope] = envelopes;
    const isConfig = envelope && succeeds(() => openEnvelope(envelope, headerTypes.config));
    if (!isConfig || envelopes.length > 1) throw new Error('block is not a config block');
    if (metadata.length === 0) throw new Error('invalid block: does not have metadata');
    if (!equalBytes(hashData(crypto.sha256, envelopes), dataHash))
      throw new Error('invalid block: Header.DataHash is different from Hash(block.Data)');
    if (parseBlock(bytes) === undefined)
      throw new Error('invalid block: encoding differs from that of Fabric’s orderers');
    fabricConfigOfBlock(crypto, bytes);
  });
}

/** The channel that a config update names. Throws an ApiError if the envelope contains none. */
export function readUpdateChannel(bytes: Uint8Array): string {
  const envelope = rejectAs(
    'cannot unmarshal file part config-update-envelope into an envelope',
    () => new Message(bytes),
  );
  return rejectAs('invalid config update envelope', () => {
    const header = attempt(() => {
      const payload = new Message(envelope.bytes(proto.Envelope.payload));
      return new Message(payload.bytes(proto.Payload.header));
    });
    if (header === undefined) throw new Error('bad payload');
    if (!header.has(proto.Header.channelHeader)) throw new Error('bad header');
    const fields = attempt(() => {
      const channelHeader = new Message(header.bytes(proto.Header.channelHeader));
      return {
        type: channelHeader.int32(proto.ChannelHeader.type),
        channel: channelHeader.text(proto.ChannelHeader.channelId),
      };
    });
    if (fields === undefined) throw new Error('could not unmarshall channel header');
    if (fields.type !== headerTypes.configUpdate) throw new Error('bad type');
    if (fields.channel === '') throw new Error('empty channel id');
    return parseConfigUpdate(openConfigUpdate(bytes).update).channel;
  });
}

/** Runs `action`. An error becomes an answer with the status 400, with `context` before its message. */
function rejectAs<Result>(context: string, action: () => Result): Result {
  try {
    return action();
  } catch (error) {
    throw new ApiError(400, `${context}: ${(error as Error).message}`);
  }
}
