/**
 * Encodes, parses and validates envelopes (common.Envelope), the messages that clients submit.
 * Every orderer must reach the same result for every envelope, so this comment specifies validation
 * to the byte. The native scanner (`native/bulk`) implements the same specification, and tests
 * compare the two.
 *
 * **Varint**: 1–10 bytes, little-endian groups of seven bits, fitting 64 bits, minimal (the last
 * byte is not 0 unless it is the only one). Any other form is malformed, here and everywhere below.
 *
 * **Envelope**: exactly `0a` length payload `12` length signature. Both lengths are varints above
 * 0. Both fields are present, in this order, and nothing follows. Anything else is `badEnvelope`.
 *
 * **Message**: the encoding of everything inside the payload. A message is a sequence of fields
 * that ends with the last byte; zero bytes are an empty message. Each field is a tag and a value.
 * The tag is a varint below 2^32; field number = tag / 8, at least 1; wire type = tag mod 8: 0 a
 * varint, 1 eight bytes, 2 a varint length and that many bytes, 5 four bytes; others are malformed.
 * Field numbers are strictly ascending, so no field is repeated. The fields in the table must have
 * the wire type in brackets; fields with other numbers are skipped, whatever they contain. An
 * absent field is 0 or empty, and an explicit 0 or empty value is allowed. Strings need not be
 * UTF-8.
 *
 * | message         | location                | fields                                |
 * |-----------------|-------------------------|---------------------------------------|
 * | Payload         | the envelope's payload  | header 1 (2), data 2 (2)              |
 * | Header          | Payload.header          | channel_header 1 (2),                 |
 * |                 |                         | signature_header 2 (2)                |
 * | ChannelHeader   | Header.channel_header   | type 1 (0), timestamp 3 (2),          |
 * |                 |                         | channel_id 4 (2), tx_id 5 (2)         |
 * | SignatureHeader | Header.signature_header | creator 1 (2), nonce 2 (2)            |
 *
 * If one of these four is malformed, or a field in the table has another wire type, the result is
 * `badPayload`. The contents of `data` and `timestamp` are not parsed. All protobuf encoders
 * produce this form. Fabric's parser accepts more (repeated fields, padded varints), so that two
 * parsers could see two different creators in one envelope.
 *
 * **Validation code**: the first that applies:
 * 1. `badEnvelope`, 2. `badPayload`, as above;
 * 3. `wrongChannel`: channel_id differs from the rule's channel in UTF-8, byte for byte;
 * 4. `tooLarge`: the whole envelope has more bytes than `envelopeBytesMax`;
 * 5. `wrongType`: type, as the full 64-bit value, is neither 0 (MESSAGE) nor 3
 *    (ENDORSER_TRANSACTION);
 * 6. `notAWriter`: writers are listed, and creator equals none of them byte for byte.
 *
 * **Envelope ID** (32 bytes): SHA-256(nonce ‖ creator) if neither is empty, else SHA-256 of the
 * whole envelope. The ID of bytes with code 1 or 2 is their SHA-256.
 */

import type { Crypto, Signer } from './crypto-interface.ts';
import { type EnvelopeRule, type ValidationCode, validationCodes } from './envelope-rule.ts';
import {
  bytesField,
  concat,
  empty,
  equalBytes,
  FieldReader,
  fieldParts,
  fromUtf8,
  getBytes,
  readVarint,
  textField,
  toUtf8,
  uintField,
  varint,
  wireTypes,
} from './protobuf.ts';
import { proto } from './protobuf-fields.ts';

/** common.HeaderType */
export const headerTypes = {
  message: 0,
  config: 1,
  configUpdate: 2,
  endorserTransaction: 3,
  ordererTransaction: 4,
  deliverSeekInfo: 5,
  chaincodePackage: 6,
} as const;

/** Two views of the parsed bytes. */
export type Envelope = { readonly payload: Uint8Array; readonly signature: Uint8Array };

/** Parses an envelope; undefined unless it is canonical. */
export function parseEnvelope(bytes: Uint8Array): Envelope | undefined {
  const reader = new FieldReader(bytes);
  const payload = reader.bytes(proto.Envelope.payload);
  const signature = reader.bytes(proto.Envelope.signature);
  if (!reader.isFinished || payload.length === 0 || signature.length === 0) return undefined;
  return { payload, signature };
}

/** Unlike `parseEnvelope`, it also reads envelopes without a signature, as that of block 0. Empty if there is no payload. */
export const payloadOf = (envelope: Uint8Array): Uint8Array =>
  getBytes(envelope, proto.Envelope.payload);

export function encodeEnvelope(payload: Uint8Array, signature: Uint8Array): Uint8Array {
  return concat([
    ...bytesParts(proto.Envelope.payload, [payload]),
    ...bytesParts(proto.Envelope.signature, [signature]),
  ]);
}

/** As `bytesField`, but not copied, so that a nested message is allocated once. */
function bytesParts(number: number, parts: readonly Uint8Array[]): Uint8Array[] {
  return parts.some((part) => part.length > 0) ? fieldParts(number, parts) : [];
}

/** The headers and data of an envelope. The byte arrays are views of the payload. */
export type Headers = {
  /** One of `headerTypes`, or any other number. */
  readonly type: number;
  readonly channel: string;
  /** As the sender wrote it; orderers do not verify it. */
  readonly txId: string;
  /** 0 if absent or malformed. */
  readonly timestampMs: number;
  /** msp.SerializedIdentity */
  readonly creator: Uint8Array;
  readonly nonce: Uint8Array;
  readonly data: Uint8Array;
};

/** Parses a payload; undefined if the validation code is `badPayload`. */
export function parseHeaders(payload: Uint8Array): Headers | undefined {
  const views = headerViews(payload);
  if (views === undefined) return undefined;
  return {
    type: views.type,
    channel: fromUtf8(views.channel),
    txId: fromUtf8(views.txId),
    timestampMs: timestampMs(views.timestamp),
    creator: views.creator,
    nonce: views.nonce,
    data: views.data,
  };
}

/** The creator of a payload, msp.SerializedIdentity; undefined if the payload is malformed. */
export function creatorOf(payload: Uint8Array): Uint8Array | undefined {
  return headerViews(payload)?.creator;
}

export type PayloadFields = Omit<Headers, 'txId'> & {
  readonly txId?: string;
  /** Of the channel header. It is 1 in the first block that Fabric's tools write, and 0 otherwise. */
  readonly version?: number;
  readonly tlsCertificateHash?: Uint8Array;
};

export function signedEnvelope(signer: Signer, fields: PayloadFields): Uint8Array {
  const payload = encodePayload(fields);
  return encodeEnvelope(payload, signer.sign(payload));
}

/** Encodes a payload in the form that all protobuf encoders produce. */
export function encodePayload(headers: PayloadFields): Uint8Array {
  const channelHeader = [
    uintField(proto.ChannelHeader.type, headers.type),
    uintField(proto.ChannelHeader.version, headers.version ?? 0),
    bytesField(proto.ChannelHeader.timestamp, timestamp(headers.timestampMs)),
    textField(proto.ChannelHeader.channelId, headers.channel),
    headers.txId ? textField(proto.ChannelHeader.txId, headers.txId) : empty,
    bytesField(proto.ChannelHeader.tlsCertHash, headers.tlsCertificateHash ?? empty),
  ];
  const signatureHeader = [
    ...bytesParts(proto.SignatureHeader.creator, [headers.creator]),
    ...bytesParts(proto.SignatureHeader.nonce, [headers.nonce]),
  ];
  const header = [
    ...bytesParts(proto.Header.channelHeader, channelHeader),
    ...bytesParts(proto.Header.signatureHeader, signatureHeader),
  ];
  return concat([
    ...fieldParts(proto.Payload.header, header),
    ...bytesParts(proto.Payload.data, [headers.data]),
  ]);
}

/**
 * The envelope ID, under which an envelope is ordered at most once. For Fabric envelopes it is the
 * transaction ID.
 */
export function computeEnvelopeId(sha256: Crypto['sha256'], envelopeBytes: Uint8Array): Uint8Array {
  const envelope = parseEnvelope(envelopeBytes);
  return envelopeIdOf(sha256, envelopeBytes, envelope && headerViews(envelope.payload));
}

/** The same for a caller that has parsed the envelope. `headers`: undefined if it or its payload is malformed. */
export function envelopeIdOf(
  sha256: Crypto['sha256'],
  envelopeBytes: Uint8Array,
  headers: Pick<Headers, 'nonce' | 'creator'> | undefined,
): Uint8Array {
  if (!headers || headers.nonce.length === 0 || headers.creator.length === 0)
    return sha256(envelopeBytes);
  return sha256(headers.nonce, headers.creator);
}

/**
 * True if the envelope carries a config. `updates/update.ts` validates these, and each has a block
 * of its own.
 */
export function isConfigEnvelope(envelopeBytes: Uint8Array): boolean {
  const envelope = parseEnvelope(envelopeBytes);
  return envelope !== undefined && headerViews(envelope.payload)?.type === headerTypes.config;
}

/** Validates one envelope by the rules at the top of this file. */
export function validateEnvelope(envelopeBytes: Uint8Array, rule: EnvelopeRule): ValidationCode {
  const envelope = parseEnvelope(envelopeBytes);
  if (envelope === undefined) return validationCodes.badEnvelope;
  const headers = headerViews(envelope.payload);
  if (headers === undefined) return validationCodes.badPayload;
  if (!equalBytes(headers.channel, toUtf8(rule.channel))) return validationCodes.wrongChannel;
  if (envelopeBytes.length > rule.envelopeBytesMax) return validationCodes.tooLarge;
  if (headers.type !== headerTypes.message && headers.type !== headerTypes.endorserTransaction) {
    return validationCodes.wrongType;
  }
  if (
    rule.writers !== 'anyone' &&
    !rule.writers.some((writer) => equalBytes(writer, headers.creator))
  ) {
    return validationCodes.notAWriter;
  }
  return validationCodes.valid;
}

/** Encodes a list of envelopes or blocks: each item is preceded by its length as a varint. */
export function encodeList(items: readonly Uint8Array[]): Uint8Array {
  return concat(items.flatMap((item) => [varint(item.length), item]));
}

/** Counts the items of a list, up to `countMax`. Stops at the first malformed length. */
export function countItems(list: Uint8Array, countMax = Number.POSITIVE_INFINITY): number {
  const cursor = { at: 0 };
  let count = 0;
  while (cursor.at < list.length && count < countMax) {
    const length = readVarint(list, cursor);
    if (length < 0) break;
    cursor.at += length;
    count++;
  }
  return count;
}

/** Counts the items of a list; −1 if the lengths do not match the bytes. */
export function countExactItems(list: Uint8Array): number {
  const cursor = { at: 0 };
  let count = 0;
  while (cursor.at < list.length) {
    const length = readVarint(list, cursor);
    if (length < 0) return -1;
    cursor.at += length;
    count++;
  }
  return cursor.at === list.length ? count : -1;
}

/**
 * Splits a list into views of its items, which are not validated. Undefined if the lengths do not
 * match the bytes, or there are more than `itemsMax` items.
 */
export function splitList(
  list: Uint8Array,
  itemsMax = Number.POSITIVE_INFINITY,
): Uint8Array[] | undefined {
  const items: Uint8Array[] = [];
  const cursor = { at: 0 };
  while (cursor.at < list.length) {
    const length = readVarint(list, cursor);
    if (length < 0 || length > list.length - cursor.at || items.length === itemsMax) {
      return undefined;
    }
    items.push(list.subarray(cursor.at, cursor.at + length));
    cursor.at += length;
  }
  return items;
}

/**
 * msp.SerializedIdentity, the value of `creator`. `pem` is a CERTIFICATE (Fabric) or a PUBLIC KEY
 * (Verbatim).
 */
export function serializedIdentity(mspId: string, pem: string): Uint8Array {
  return concat([
    textField(proto.SerializedIdentity.mspid, mspId),
    textField(proto.SerializedIdentity.idBytes, pem),
  ]);
}

export function parseSerializedIdentity(
  bytes: Uint8Array,
): { readonly mspId: string; readonly idBytes: Uint8Array } | undefined {
  const reader = new FieldReader(bytes);
  const mspId = fromUtf8(reader.bytes(proto.SerializedIdentity.mspid));
  const idBytes = reader.bytes(proto.SerializedIdentity.idBytes);
  return reader.isFinished ? { mspId, idBytes } : undefined;
}

/** `Headers` with the texts and the time still encoded. */
type HeaderViews = Omit<Headers, 'channel' | 'txId' | 'timestampMs'> & {
  readonly channel: Uint8Array;
  readonly txId: Uint8Array;
  readonly timestamp: Uint8Array;
};

const payloadFields = [proto.Payload.header, proto.Payload.data];
const headerFields = [proto.Header.channelHeader, proto.Header.signatureHeader];
const { timestamp: time, channelId, txId } = proto.ChannelHeader;
const channelFields = [time, channelId, txId];
const signatureFields = [proto.SignatureHeader.creator, proto.SignatureHeader.nonce];

/** As `parseHeaders`, and decodes nothing. */
export function headerViews(payloadBytes: Uint8Array): HeaderViews | undefined {
  const payload = readFields(payloadBytes, payloadFields);
  const header = payload && readFields(payload.views[0]!, headerFields);
  if (!payload || !header) return undefined;
  const channelHeader = readFields(header.views[0]!, channelFields, proto.ChannelHeader.type);
  const signer = readFields(header.views[1]!, signatureFields);
  if (!channelHeader || !signer) return undefined;
  return {
    type: channelHeader.varint,
    timestamp: channelHeader.views[0]!,
    channel: channelHeader.views[1]!,
    txId: channelHeader.views[2]!,
    creator: signer.views[0]!,
    nonce: signer.views[1]!,
    data: payload.views[1]!,
  };
}

/**
 * Reads one message of the payload: views of its bytes fields in the order of `bytesFields`, and the
 * value of its varint field.
 */
function readFields(message: Uint8Array, bytesFields: readonly number[], varintField?: number) {
  const views = bytesFields.map((): Uint8Array => empty);
  let varint = 0;
  let lastNumber = 0;
  const reader = new FieldReader(message);
  for (; reader.number !== 0; reader.next()) {
    if (reader.number <= lastNumber) return undefined;
    lastNumber = reader.number;
    const index = bytesFields.indexOf(lastNumber);
    if (lastNumber === varintField) {
      if (reader.wireType !== wireTypes.varint) return undefined;
      varint = reader.value;
    } else if (index >= 0) {
      if (reader.wireType !== wireTypes.bytes) return undefined;
      views[index] = reader.view;
    }
  }
  return reader.isFinished ? { views, varint } : undefined;
}

/** google.protobuf.Timestamp */
function timestamp(ms: number): Uint8Array {
  return concat([
    uintField(proto.Timestamp.seconds, Math.floor(ms / 1000)),
    uintField(proto.Timestamp.nanos, (ms % 1000) * 1_000_000),
  ]);
}

/** 0 if it is absent or malformed. */
export function timestampMs(bytes: Uint8Array): number {
  const reader = new FieldReader(bytes);
  const ms =
    reader.uint(proto.Timestamp.seconds) * 1000 +
    Math.floor(reader.uint(proto.Timestamp.nanos) / 1_000_000);
  return reader.isFinished && Number.isSafeInteger(ms) ? ms : 0;
}
