/**
 * Parses the envelopes of config updates and configs, with Fabric's errors. What this file accepts
 * decides whether an ordered config takes effect, so it can never change. Broadcast and Deliver
 * therefore do not share it: they skip a field of the wrong type, and limit the number of fields.
 */

import { headerTypeNames } from '../creator.ts';
import { headerTypes } from '../envelope.ts';
import { concat } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { layouts } from '../protobuf-layouts.ts';
import { parseGroup } from './config-tree.ts';
import { ConfigError, inContext, Message, parseMessage } from './message.ts';
import type { SignedData } from './msp/msp.ts';

type HeaderType = (typeof headerTypes)[keyof typeof headerTypes];

/** Opens a common.Envelope that must have this type. Its parts are views. */
export function openEnvelope(bytes: Uint8Array, expected: HeaderType) {
  const envelope = inContext('error unmarshalling Envelope', () => new Message(bytes));
  const payload = envelope.bytes(proto.Envelope.payload);
  const { header, data } = inContext('error unmarshalling Payload', () => {
    const message = new Message(payload);
    const headerBytes = message.message(proto.Payload.header);
    return {
      header: headerBytes && new Message(headerBytes),
      data: message.bytes(proto.Payload.data),
    };
  });
  if (header === undefined) throw new ConfigError('envelope must have a Header');
  const { type, channel, epoch } = inContext('error unmarshalling ChannelHeader', () => {
    const message = new Message(header.bytes(proto.Header.channelHeader));
    // Of the time and the ID, only the encoding matters.
    new Message(message.bytes(proto.ChannelHeader.timestamp));
    message.text(proto.ChannelHeader.txId);
    return {
      type: message.int32(proto.ChannelHeader.type),
      channel: message.text(proto.ChannelHeader.channelId),
      epoch: message.uint(proto.ChannelHeader.epoch),
    };
  });

  if (type !== expected) {
    const name = headerTypeNames[type] ?? type;
    throw new ConfigError(`invalid type ${name}, expected ${headerTypeNames[expected]}`);
  }
  const signatureHeader = inContext(
    'error unmarshalling SignatureHeader',
    () => new Message(header.bytes(proto.Header.signatureHeader)),
  );
  return {
    payload,
    signature: envelope.bytes(proto.Envelope.signature),
    channel,
    epoch,
    /** msp.SerializedIdentity */
    creator: signatureHeader.bytes(proto.SignatureHeader.creator),
    nonce: signatureHeader.bytes(proto.SignatureHeader.nonce),
    data,
  };
}

function parseData(data: Uint8Array, type: HeaderType): Message {
  const context = `error unmarshalling message for type ${headerTypeNames[type]}`;
  return inContext(context, () => new Message(data));
}

/**
 * The parts of a common.ConfigEnvelope, as views: a common.Config, and the common.Envelope of its
 * update, which block 0 does not have.
 */
export function parseConfigEnvelope(data: Uint8Array) {
  const message = parseData(data, headerTypes.config);
  const config = message.message(proto.ConfigEnvelope.config);
  if (config === undefined) throw new ConfigError('channelconfig Config cannot be nil');
  return { config, lastUpdate: message.message(proto.ConfigEnvelope.lastUpdate) };
}

/** common.ConfigUpdateEnvelope. Its parts are parsed when they are needed, as in Fabric. */
export type ConfigUpdateEnvelope = ReturnType<typeof openConfigUpdate>;

/** `envelope`: common.Envelope of type CONFIG_UPDATE */
export function openConfigUpdate(envelope: Uint8Array) {
  const { channel, data } = openEnvelope(envelope, headerTypes.configUpdate);
  const message = parseData(data, headerTypes.configUpdate);
  return {
    /** In the header of the envelope. */
    channel,
    /** common.ConfigUpdate */
    update: message.read(layouts.ConfigUpdateEnvelope.configUpdate),
    signatures: message.read(layouts.ConfigUpdateEnvelope.signatures),
  };
}

/** Parses common.ConfigUpdate. An absent set is undefined, which differs from a group of version 0. */
export function parseConfigUpdate(bytes: Uint8Array) {
  const { channelId, readSet, writeSet } = parseMessage('ConfigUpdate', bytes);
  return {
    channel: channelId,
    readSet: readSet && parseGroup(readSet),
    writeSet: writeSet && parseGroup(writeSet),
  };
}

/** Bounds the time of verifying one update. */
const signaturesMax = 1_000;

/** The signatures of a config update, as policies take them. */
export function signedUpdate({ update, signatures }: ConfigUpdateEnvelope): SignedData[] {
  if (signatures.length > signaturesMax) {
    throw new ConfigError(`a config update has at most ${signaturesMax} signatures`);
  }
  return signatures.map((bytes) => {
    const { signatureHeader, signature } = parseMessage('ConfigSignature', bytes);
    return {
      data: concat([signatureHeader, update]),
      identity: new Message(signatureHeader).bytes(proto.SignatureHeader.creator),
      signature,
    };
  });
}
