/** Checks the files that administrators upload, with Fabric's errors. */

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
  const { dataHash, envelopes, metadata } = attempt(
    ({ message }) => `cannot unmarshal file part config-block into a block: ${message}`,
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
  attempt(
    ({ message }) => `invalid join block: ${message}`,
    () => {
      const [envelope] = envelopes;
      if (envelope === undefined || envelopes.length > 1 || !isConfig(envelope))
        throw new Error('block is not a config block');
      if (metadata.length === 0) throw new Error('invalid block: does not have metadata');
      if (!equalBytes(hashData(crypto.sha256, envelopes), dataHash))
        throw new Error('invalid block: Header.DataHash is different from Hash(block.Data)');
      if (parseBlock(bytes) === undefined)
        throw new Error('invalid block: encoding differs from that of Fabric’s orderers');
      fabricConfigOfBlock(crypto, bytes);
    },
  );
}

function isConfig(envelope: Uint8Array): boolean {
  try {
    openEnvelope(envelope, headerTypes.config);
    return true;
  } catch {
    return false;
  }
}

/** The channel that a config update names. Throws an ApiError if the envelope contains none. */
export function readUpdateChannel(bytes: Uint8Array): string {
  const envelope = attempt(
    ({ message }) =>
      `cannot unmarshal file part config-update-envelope into an envelope: ${message}`,
    () => new Message(bytes),
  );
  return attempt(
    ({ message }) => `invalid config update envelope: ${message}`,
    () => {
      const payload = attempt(
        'bad payload',
        () => new Message(envelope.bytes(proto.Envelope.payload)),
      );
      const header = attempt('bad payload', () => new Message(payload.bytes(proto.Payload.header)));
      if (!header.has(proto.Header.channelHeader)) throw new Error('bad header');
      const { type, channel } = attempt('could not unmarshall channel header', () => {
        const channelHeader = new Message(header.bytes(proto.Header.channelHeader));
        return {
          type: channelHeader.int32(proto.ChannelHeader.type),
          channel: channelHeader.text(proto.ChannelHeader.channelId),
        };
      });
      if (type !== headerTypes.configUpdate) throw new Error('bad type');
      if (channel === '') throw new Error('empty channel id');
      return parseConfigUpdate(openConfigUpdate(bytes).update).channel;
    },
  );
}

/** Runs `action`. An error becomes an answer with the status 400 and this message. */
function attempt<Result>(
  message: string | ((error: Error) => string),
  action: () => Result,
): Result {
  try {
    return action();
  } catch (error) {
    const text = typeof message === 'string' ? message : message(error as Error);
    throw new ApiError(400, text);
  }
}
