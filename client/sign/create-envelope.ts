/** Creates and decodes signed transactions, for applications and the command line. */

import { defaultMspId, normalisePem, writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import type { CreatorJson } from '../../api/formats/json-types.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { toHex } from '../../base/text.ts';
import { describeCreator, headerTypeNames } from '../../ledger/creator.ts';
import type { Crypto, Signer } from '../../ledger/crypto-interface.ts';
import {
  creatorOf,
  encodeEnvelope,
  encodePayload,
  envelopeIdOf,
  headerTypes,
  headerViews,
  parseEnvelope,
  parseSerializedIdentity,
  payloadOf,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { portableSha256 } from '../../ledger/portable-hashes.ts';
import { empty, getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { requireBytes, requireKey, toDataBytes } from '../arguments.ts';
import { type AsyncSigner, signStrictly } from './async-signer.ts';

export type EnvelopeOptions = {
  readonly channel: string;
  /** MSP id, the organisation of the key. Default `ClientMSP`, as in a local network. */
  readonly msp?: string;
  /**
   * The certificate of the key, in PEM, for channels under Hyperledger Fabric's rules. By default, the
   * public key is the identity.
   */
  readonly certificate?: string;
  readonly signer: Signer;
  /** A text is encoded as UTF-8. */
  readonly data: Uint8Array | string;
  /** Default: 24 random bytes. Of the envelopes with one creator and one nonce, only the first is ordered. */
  readonly nonce?: Uint8Array | undefined;
  /**
   * The application's name for this transaction, such as an order number, from which the nonce is derived. So it is
   * ordered once for this signer, and `Client.findByKey` finds it.
   */
  readonly idempotencyKey?: string | undefined;
};

export type AsyncEnvelopeOptions = Omit<EnvelopeOptions, 'signer'> & {
  readonly signer: AsyncSigner;
};

/**
 * Returns a signed envelope (common.Envelope) for `Client.submit`. By default each has a new nonce, so the same
 * data twice is two transactions. To repeat a submission, send the same envelope again.
 */
export function createEnvelope(options: EnvelopeOptions): Uint8Array {
  const payload = createPayload(options, options.signer.publicKeyPem);
  const signature = options.signer.sign(payload);
  if (typeof Object(signature).then === 'function')
    throw new TypeError('the signer returns a promise: use `await createEnvelopeAsync(…)`');
  return encodeEnvelope(payload, signature);
}

/** Like `createEnvelope`, for a signer that may be asynchronous, such as WebCrypto or a key service. */
export async function createEnvelopeAsync(options: AsyncEnvelopeOptions): Promise<Uint8Array> {
  const { signer } = options;
  const payload = createPayload(options, listedPemOf(signer));
  return encodeEnvelope(payload, await signStrictly(signer, payload));
}

/** A channel lists its writers with the line breaks of OpenSSL, which a key service may not use. */
const listedPemOf = oncePerObject(
  ({ publicKeyPem }: AsyncSigner) => normalisePem(publicKeyPem) ?? publicKeyPem,
);

function createPayload(options: AsyncEnvelopeOptions, publicKeyPem: string): Uint8Array {
  const { channel, msp = defaultMspId, certificate = publicKeyPem, data } = options;
  return encodePayload({
    type: headerTypes.message,
    channel,
    timestampMs: Date.now(),
    creator: serializedIdentity(msp, certificate),
    nonce: chooseNonce(options),
    data: toDataBytes(data),
  });
}

function chooseNonce({ nonce, idempotencyKey }: AsyncEnvelopeOptions): Uint8Array {
  if (idempotencyKey !== undefined) {
    if (nonce !== undefined) throw new TypeError('give either `nonce` or `idempotencyKey`');
    return writerNonceOf(portableSha256, requireKey(idempotencyKey));
  }
  if (nonce === undefined) return crypto.getRandomValues(new Uint8Array(24));
  return requireBytes('nonce', nonce);
}

export type DecodedEnvelope = {
  readonly id: string;
  /** A name of common.HeaderType, such as `MESSAGE` or `CONFIG`. */
  readonly type: string;
  /** Not authenticated in a channel with `writers=anyone`, where the signatures of clients are not verified. */
  readonly creator: CreatorJson;
  readonly data: Uint8Array;
};

/** Reads an envelope, such as that of a verified proof. It verifies nothing, and throws if the bytes are no envelope. */
export function decodeEnvelope(envelope: Uint8Array): DecodedEnvelope {
  const payload = getBytes(requireBytes('the envelope', envelope), proto.Envelope.payload);
  if (payload.length === 0 || creatorOf(payload) === undefined)
    throw new TypeError('the bytes are not an envelope');
  return readEnvelope(portableSha256, envelope);
}

/** An envelope that cannot be parsed, as Fabric's own orderers may have ordered it, has no content. */
export function readEnvelope(sha256: Crypto['sha256'], envelope: Uint8Array): DecodedEnvelope {
  const signed = parseEnvelope(envelope);
  // The envelope of block 0 has no signature.
  const headers = headerViews(signed?.payload ?? payloadOf(envelope));
  const { mspId, fingerprint } = describeCreator(sha256, headers?.creator ?? empty);
  return {
    id: toHex(envelopeIdOf(sha256, envelope, signed && headers)),
    type: headerTypeNames[headers?.type ?? -1] ?? 'UNKNOWN',
    // Copies, because creators are cached, and the data would keep the envelope or its whole block in memory.
    creator: { mspId, fingerprint },
    data: new Uint8Array(headers?.data ?? empty),
  };
}

/** Whether the creator has signed. Undefined if it has no key that can be verified here. */
export function verifyCreator(crypto: Crypto, envelope: Uint8Array): boolean | undefined {
  const { payload = empty, signature = empty } = parseEnvelope(envelope) ?? {};
  const pem = parseSerializedIdentity(creatorOf(payload) ?? empty)?.idBytes ?? empty;
  return crypto.publicKey(pem)?.verify(payload, signature);
}

/** Under `writers=anyone`, the orderers verify no signature, so any client can name any creator. */
export const isSignedByCreator = (crypto: Crypto, envelope: Uint8Array): boolean =>
  // Keys on other curves exist only under Fabric's rules, where the orderers verify every signature.
  verifyCreator(crypto, envelope) ?? true;
