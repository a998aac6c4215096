/** Signs envelopes with an identity from an MSP folder: that of an orderer, or of an administrator. */
import { randomBytes } from 'node:crypto';
import { type PayloadFields, serializedIdentity, signedEnvelope } from '../../ledger/envelope.ts';
import type { LocalIdentity } from '../settings/local-msp.ts';

/** By default, the envelope has the present time and a new nonce. */
export function signEnvelope(
  { mspId, certificate, signer }: Omit<LocalIdentity, 'privateKey'>,
  headers: Pick<PayloadFields, 'type' | 'channel' | 'data'> & Partial<PayloadFields>,
): Uint8Array {
  const creator = serializedIdentity(mspId, certificate);
  const nonce = headers.nonce ?? randomBytes(24);
  return signedEnvelope(signer, { timestampMs: Date.now(), creator, nonce, ...headers });
}
