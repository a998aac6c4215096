/**
 * Reads the fields of an envelope that Broadcast and Deliver need, as tolerantly as Fabric's parser:
 * unknown fields are skipped, and the last one of a repeated field counts.
 */

import { isUtf8 } from 'node:buffer';
import { headerTypeNames } from '../../ledger/creator.ts';
import { encodeEnvelope } from '../../ledger/envelope.ts';
import { malformedText as malformed } from '../../ledger/fabric/message.ts';
import { empty, FieldReader, fromUtf8, wireTypes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';

/** These messages have up to eight fields. Millions of empty ones would take seconds to read. */
const fieldsMax = 1_000;

/** Fabric's text for an envelope without `creator`. */
export const malformedSignatureHeader = `could not convert message to signedData: GetSignatureHeaderFromBytes failed, err ${malformed}`;

export type Envelope = {
  readonly payload: Uint8Array;
  readonly signature: Uint8Array;
  /** False if the sender encoded the envelope in another form than the one that blocks contain. */
  readonly isCanonical: boolean;
};

/** Undefined if the bytes are no common.Envelope. */
export function readEnvelope(bytes: Uint8Array): Envelope | undefined {
  let payload: Uint8Array = empty;
  let signature: Uint8Array = empty;
  let lastNumber = 0;
  let isCanonical = true;
  const reader = new FieldReader(bytes, fieldsMax);
  for (; reader.number !== 0; reader.next()) {
    const { number } = reader;
    isCanonical &&= number === lastNumber + 1 && number <= proto.Envelope.signature;
    lastNumber = number;
    if (reader.wireType !== wireTypes.bytes) continue;
    if (number === proto.Envelope.payload) payload = reader.view;
    else if (number === proto.Envelope.signature) signature = reader.view;
  }
  if (!reader.isFinished) return undefined;
  isCanonical &&= payload.length > 0 && signature.length > 0;
  return { payload, signature, isCanonical };
}

/** The form in which blocks contain the envelope. Its payload and signature must not be empty. */
export function canonicalBytes(envelope: Envelope, bytes: Uint8Array): Uint8Array {
  return envelope.isCanonical ? bytes : encodeEnvelope(envelope.payload, envelope.signature);
}

/** The fields of a common.Payload. Byte arrays are views. */
export type EnvelopeHeaders = {
  /** common.HeaderType, or any other number. */
  type: number;
  channel: string;
  /** Undefined if absent. */
  timestamp: Uint8Array | undefined;
  tlsCertificateHash: Uint8Array;
  /** msp.SerializedIdentity; undefined if the signature header is malformed. */
  creator: Uint8Array | undefined;
  nonce: Uint8Array;
  data: Uint8Array;
};

/** Returns the reason, in Fabric's words, if there is no channel header. */
export function readHeaders(payload: Uint8Array): EnvelopeHeaders | string {
  let header: Uint8Array | undefined;
  const headers: EnvelopeHeaders = {
    type: 0,
    channel: '',
    timestamp: undefined,
    tlsCertificateHash: empty,
    creator: empty,
    nonce: empty,
    data: empty,
  };
  const payloadReader = new FieldReader(payload, fieldsMax);
  for (; payloadReader.number !== 0; payloadReader.next()) {
    if (payloadReader.wireType !== wireTypes.bytes) continue;
    if (payloadReader.number === proto.Payload.header) header = payloadReader.view;
    else if (payloadReader.number === proto.Payload.data) headers.data = payloadReader.view;
  }
  let channelHeader: Uint8Array = empty;
  const headerReader = new FieldReader(header ?? empty, fieldsMax);
  for (; headerReader.number !== 0; headerReader.next()) {
    if (headerReader.wireType !== wireTypes.bytes) continue;
    if (headerReader.number === proto.Header.channelHeader) channelHeader = headerReader.view;
    else if (headerReader.number === proto.Header.signatureHeader)
      readSignatureHeader(headerReader.view, headers);
  }
  if (!payloadReader.isFinished || !headerReader.isFinished)
    return `error unmarshalling Payload: ${malformed}`;
  if (header === undefined) return 'header not set';
  if (channelHeader.length === 0) return 'channel header not set';
  const fault = readChannelHeader(channelHeader, headers);
  return fault === undefined
    ? headers
    : `error unmarshalling channel header: error unmarshalling ChannelHeader: ${fault}`;
}

function readSignatureHeader(signatureHeader: Uint8Array, into: EnvelopeHeaders): void {
  const reader = new FieldReader(signatureHeader, fieldsMax);
  for (; reader.number !== 0; reader.next()) {
    if (reader.wireType !== wireTypes.bytes) continue;
    if (reader.number === proto.SignatureHeader.creator) into.creator = reader.view;
    else if (reader.number === proto.SignatureHeader.nonce) into.nonce = reader.view;
  }
  if (!reader.isFinished) into.creator = undefined;
}

/** Returns the reason if the header is malformed. */
function readChannelHeader(channelHeader: Uint8Array, into: EnvelopeHeaders): string | undefined {
  const { type, timestamp, channelId, txId, tlsCertHash } = proto.ChannelHeader;
  const reader = new FieldReader(channelHeader, fieldsMax);
  for (; reader.number !== 0; reader.next()) {
    const { number, wireType, value } = reader;
    if (wireType === wireTypes.varint && number === type) into.type = value;
    if (wireType !== wireTypes.bytes) continue;
    const { view } = reader;
    const isText = number === channelId || number === txId;
    if (isText && !isUtf8(view)) return 'string field contains invalid UTF-8';
    if (number === timestamp && !isMessage(view)) return malformed;
    if (number === timestamp) into.timestamp = view;
    else if (number === channelId) into.channel = fromUtf8(view);
    else if (number === tlsCertHash) into.tlsCertificateHash = view;
  }
  return reader.isFinished ? undefined : malformed;
}

function isMessage(bytes: Uint8Array): boolean {
  const reader = new FieldReader(bytes, fieldsMax);
  while (reader.number !== 0) reader.next();
  return reader.isFinished;
}

/** The name of a common.HeaderType in metrics. */
export function headerTypeName(type: number): string {
  return headerTypeNames[type] ?? 'other';
}
