/** Signs envelopes with an identity from an MSP folder: that of an orderer, or of an administrator. */
import { randomBytes } from 'node:crypto';
import { encodeEnvelope, encodePayload, serializedIdentity } from '../../ledger/envelope.ts';
import type { LocalIdentity } from '../settings/local-msp.ts';

type Headers = Parameters<typeof encodePayload>[0];

/** By default, the envelope has the present time and a new nonce. */
export function signEnvelope(
  { mspId, certificate, signer }: LocalIdentity,
  headers: Pick<Headers, 'type' | 'channel' | 'data'> & Partial<Headers>,
): Uint8Array {
  const creator = serializedIdentity(mspId, certificate);
  const nonce = headers.nonce ?? randomBytes(24);
  const payload = encodePayload({ timestampMs: Date.now(), creator, nonce, ...headers });
  return encodeEnvelope(payload, signer.sign(payload));
}
