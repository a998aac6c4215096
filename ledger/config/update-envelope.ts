/**
 * Encodes and parses the envelope that carries the next config: type CONFIG, with the whole config
 * and its approvals. The block contains the envelope as it was submitted.
 */

import {
  encodeEnvelope,
  encodePayload,
  type Headers,
  headerTypes,
  parseEnvelope,
  parseHeaders,
  payloadOf,
} from '../envelope.ts';
import { bytesField, concat, empty, equalBytes, getBytes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import {
  type ApprovedStatement,
  type Approver,
  encodeApprovals,
  parseApprovals,
} from './approval.ts';

export type UpdateEnvelope = {
  readonly headers: Headers;
  /** The bytes that the creator signed, and the signature. */
  readonly payload: Uint8Array;
  readonly signature: Uint8Array;
  /** common.Config */
  readonly config: Uint8Array;
  readonly approved: ApprovedStatement;
};

export type EnvelopeOptions = {
  readonly channel: string;
  readonly timestampMs: number;
  /** 24 random bytes, as in every envelope. */
  readonly nonce: Uint8Array;
};

export function encodeUpdate(
  options: EnvelopeOptions,
  config: Uint8Array,
  approved: ApprovedStatement,
  { identity, signer }: Approver,
): Uint8Array {
  const payload = encodeConfigPayload({ ...options, creator: identity }, config, approved);
  return encodeEnvelope(payload, signer.sign(payload));
}

/** Undefined unless the envelope is encoded exactly as `encodeUpdate` encodes it. */
export function parseUpdate(envelopeBytes: Uint8Array): UpdateEnvelope | undefined {
  const envelope = parseEnvelope(envelopeBytes);
  const headers = envelope && parseHeaders(envelope.payload);
  if (!envelope || !headers) return undefined;
  const config = getBytes(headers.data, proto.ConfigEnvelope.config);
  const approvals = parseHeaders(
    payloadOf(getBytes(headers.data, proto.ConfigEnvelope.lastUpdate)),
  );
  const approved = parseApprovals(approvals?.data ?? empty);
  if (!approved || !equalBytes(encodeConfigPayload(headers, config, approved), envelope.payload)) {
    return undefined;
  }
  return { ...envelope, headers, config, approved };
}

/**
 * Encodes a payload with a common.ConfigEnvelope. The approvals are in
 * `last_update`, an unsigned envelope.
 */
export function encodeConfigPayload(
  { channel, timestampMs, creator, nonce }: EnvelopeOptions & Pick<Headers, 'creator'>,
  config: Uint8Array,
  approved: ApprovedStatement,
): Uint8Array {
  const lastUpdate = encodePayload({
    type: headerTypes.configUpdate,
    channel,
    timestampMs: 0,
    creator: empty,
    nonce: empty,
    data: encodeApprovals(approved),
  });
  return encodePayload({
    type: headerTypes.config,
    channel,
    timestampMs,
    creator,
    nonce,
    data: concat([
      bytesField(proto.ConfigEnvelope.config, config),
      bytesField(proto.ConfigEnvelope.lastUpdate, bytesField(proto.Envelope.payload, lastUpdate)),
    ]),
  });
}
