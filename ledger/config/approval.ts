/**
 * Approvals of a config change, and the envelope that carries them. They are signatures over one statement, in the form of
 * Fabric's common.ConfigUpdateEnvelope. The envelope has the type CONFIG and the whole next config, and the block contains
 * it as it was submitted. `update.ts` decides whose approvals a change needs.
 */

import type { Crypto, Signer } from '../crypto-interface.ts';
import {
  encodeEnvelope,
  encodePayload,
  type Headers,
  headerTypes,
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
  payloadOf,
} from '../envelope.ts';
import { bytesField, concat, empty, equalBytes, FieldReader, getBytes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { layouts } from '../protobuf-layouts.ts';
import { encodeMessage, readMessage } from '../protobuf-messages.ts';

/** An identity that signs approvals, as msp.SerializedIdentity. */
export type Approver = { readonly identity: Uint8Array; readonly signer: Signer };

export type ApprovedStatement = {
  readonly statement: Uint8Array;
  /** As parsed: neither verified nor counted. */
  readonly approvals: readonly { readonly identity: Uint8Array; readonly signature: Uint8Array }[];
};

/**
 * What a statement approves. The purpose is part of the signed bytes, so an approval is valid for
 * one purpose only.
 */
export type Purpose = 'config' | 'restart' | 'terms';

/** A common.ConfigUpdate whose only content is one entry of isolated data. */
export function encodeStatement(channel: string, purpose: Purpose, value: Uint8Array): Uint8Array {
  const isolatedData = new Map([[purpose, value]]);
  return encodeMessage('ConfigUpdate', { channelId: channel, isolatedData });
}

/** The value of a statement; undefined unless `encodeStatement` has made it for this channel and purpose. */
export function statedValue(statement: Uint8Array, channel: string, purpose: Purpose) {
  const entry = getBytes(statement, layouts.ConfigUpdate.isolatedData.number);
  const value = getBytes(entry, proto.MapEntry.value);
  return equalBytes(encodeStatement(channel, purpose, value), statement) ? value : undefined;
}

export function approve(statement: Uint8Array, approvers: readonly Approver[]): ApprovedStatement {
  const approvals = approvers.map(({ identity, signer }) => ({
    identity,
    signature: signer.sign(signedBytes(identity, statement)),
  }));
  return { statement, approvals };
}

/** The bytes that Fabric signs: common.SignatureHeader with only a creator, then the statement. */
function signedBytes(identity: Uint8Array, statement: Uint8Array): Uint8Array {
  return concat([bytesField(proto.SignatureHeader.creator, identity), statement]);
}

function encodeApprovals({ statement, approvals }: ApprovedStatement): Uint8Array {
  const signatures = approvals.map(({ identity, signature }) =>
    encodeMessage('ConfigSignature', {
      signatureHeader: bytesField(proto.SignatureHeader.creator, identity),
      signature,
    }),
  );
  return encodeMessage('ConfigUpdateEnvelope', { configUpdate: statement, signatures });
}

/** Maximum number of approvals in an update, or in a step of a restart. Bounds the cost of verifying them. */
export const approvalsMax = 100;

/** Undefined unless the bytes are encoded exactly as `encodeApprovals` encodes them. */
function parseApprovals(bytes: Uint8Array): ApprovedStatement | undefined {
  const reader = new FieldReader(bytes);
  const { configUpdate, signatures } = layouts.ConfigUpdateEnvelope;
  const statement = reader.bytes(configUpdate.number);
  const approvals = reader.items(signatures.number, approvalsMax).map((item) => {
    const { signatureHeader, signature } = readMessage('ConfigSignature', item);
    return { identity: getBytes(signatureHeader, proto.SignatureHeader.creator), signature };
  });
  const approved = { statement, approvals };
  return equalBytes(encodeApprovals(approved), bytes) ? approved : undefined;
}

/** True if the first approval in the name of this identity is valid. Otherwise each of many invalid ones would be verified. */
export function hasApproved(
  crypto: Crypto,
  { statement, approvals }: ApprovedStatement,
  identity: Uint8Array,
): boolean {
  const approval = approvals.find((candidate) => equalBytes(candidate.identity, identity));
  if (approval === undefined) return false;
  const key = crypto.publicKey(identityPem(identity));
  return key?.verify(signedBytes(identity, statement), approval.signature) === true;
}

/** The PEM in an msp.SerializedIdentity; empty if it is malformed. */
export function identityPem(identity: Uint8Array): Uint8Array {
  return parseSerializedIdentity(identity)?.idBytes ?? empty;
}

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
