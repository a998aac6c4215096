/**
 * Derives the ID of a transaction from an application's idempotency key. The key gives the nonce, and nonce and
 * creator give the ID, so the index of IDs finds the transaction, and nothing is stored for the key. Keys in the chain
 * outlive versions of the program: these derivations must never change.
 */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { toUtf8 } from '../../ledger/protobuf.ts';
import { canonicalPem } from '../../ledger/public-key.ts';

type Sha256 = Crypto['sha256'];

/** The MSP id of a signer for which none is named, as in a local network. */
export const defaultMspId = 'ClientMSP';

/** The keys that the header `Idempotency-Key` can have. */
export const headerKeyPattern = /^[!-~]{1,256}$/;
export const headerKeyRule = '1 to 256 visible ASCII characters, without spaces';

const hashToNonce = (sha256: Sha256, name: readonly unknown[]): Uint8Array =>
  sha256(toUtf8(JSON.stringify(name))).subarray(0, 24);

/** For data that an orderer signs. `client`: undefined without credentials. `index`: of the item in its list. */
export const ordererNonceOf = (
  sha256: Sha256,
  client: string | undefined,
  key: string,
  index = 0,
): Uint8Array => hashToNonce(sha256, ['verbatim idempotency', client ?? null, key, index]);

/** For data that a writer signs. `verbatim submit` counts its files in `index`, and their lines from 1 in `line`. */
export const writerNonceOf = (sha256: Sha256, key: string, index = 0, line = 0): Uint8Array =>
  hashToNonce(sha256, ['verbatim submit', key, index, line]);

/** A public key or a certificate in PEM, with the line breaks that OpenSSL writes. Undefined for any other text. */
export function normalisePem(pem: string): string | undefined {
  if (!pem.includes('-----BEGIN CERTIFICATE-----')) return canonicalPem(pem) || undefined;
  return `${pem.trim().replaceAll('\r\n', '\n')}\n`;
}

/**
 * The creators under which a writer may have signed. The ID covers each byte of the PEM, but a shell or an editor may
 * have changed the line breaks of the copy with which a reader looks for the transaction.
 */
export const creatorsOf = (mspId: string, pem: string): Uint8Array[] =>
  [...new Set([normalisePem(pem) ?? pem, pem])].map((each) => serializedIdentity(mspId, each));
