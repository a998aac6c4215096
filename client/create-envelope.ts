/** Creates signed transactions, for applications and the command line. */
import type { Signer } from '../ledger/crypto-interface.ts';
import { headerTypes, serializedIdentity, signedEnvelope } from '../ledger/envelope.ts';
import { requireBytes } from './arguments.ts';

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
  readonly data: Uint8Array;
  /** Default: 24 random bytes. Of the envelopes with one creator and one nonce, only the first is ordered. */
  readonly nonce?: Uint8Array | undefined;
};

/**
 * Returns a signed envelope (common.Envelope) for `Client.submit`. By default each has a new nonce, so the same
 * data twice is two transactions. To repeat a submission, send the same envelope again.
 */
export function createEnvelope({
  channel,
  msp = 'ClientMSP',
  signer,
  certificate = signer.publicKeyPem,
  data,
  nonce = crypto.getRandomValues(new Uint8Array(24)),
}: EnvelopeOptions): Uint8Array {
  requireBytes(data);
  return signedEnvelope(signer, {
    type: headerTypes.message,
    channel,
    timestampMs: Date.now(),
    creator: serializedIdentity(msp, certificate),
    nonce,
    data,
  });
}
