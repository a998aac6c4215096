/** Signers whose keys stay in WebCrypto or in a key service. */
import { oncePerObject } from '../../base/per-object.ts';
import { toBase64 } from '../../base/text.ts';
import { parseSignature, toLowSignature } from '../../ledger/crypto/strict-ecdsa.ts';
import type { KeyAlgorithm } from '../../ledger/crypto-interface.ts';
import { canonicalPem, parsePublicKey } from '../../ledger/public-key.ts';

/** Every `Signer` is one, too. */
export type AsyncSigner = {
  readonly algorithm: KeyAlgorithm;
  /** PEM of the public key (`PUBLIC KEY`). */
  readonly publicKeyPem: string;
  /** ECDSA signs the SHA-256 of the message. Its signature may be in DER or r ‖ s, and may have a high s. */
  sign(message: Uint8Array): Uint8Array | ArrayBuffer | PromiseLike<Uint8Array | ArrayBuffer>;
};

/** Of a signature that has no DER: two numbers as long as the order of the curve. */
const rawSignatureBytes = { ed25519: 64, p224: 56, p256: 64, p384: 96, p521: 132 } as const;

const algorithmOf = oncePerObject(
  (signer: AsyncSigner) => parsePublicKey(signer.publicKeyPem)?.algorithm ?? signer.algorithm,
);

/** Returns the signature in the one form that orderers accept. */
export async function signStrictly(signer: AsyncSigner, message: Uint8Array): Promise<Uint8Array> {
  const algorithm = algorithmOf(signer);
  const result = await signer.sign(message);
  const signature = new Uint8Array(typeof result === 'object' ? result : []);
  const raw = (algorithm !== 'ed25519' && parseSignature(algorithm, signature)) || signature;
  if (raw.length !== rawSignatureBytes[algorithm])
    throw new TypeError(`the signer has not returned the bytes of a signature with ${algorithm}`);
  return algorithm === 'ed25519' ? raw : toLowSignature(algorithm, raw);
}

type WebCryptoKey = Parameters<typeof crypto.subtle.sign>[1];

/** Takes a `CryptoKeyPair` of WebCrypto, for Ed25519 or ECDSA on P-256. The private key need not be extractable. */
export async function signerFromKeyPair(pair: {
  readonly publicKey: object;
  readonly privateKey: object;
}): Promise<AsyncSigner> {
  const spki = await crypto.subtle.exportKey('spki', pair.publicKey as WebCryptoKey);
  const base64 = toBase64(new Uint8Array(spki));
  const pem = canonicalPem(`-----BEGIN PUBLIC KEY-----${base64}-----END PUBLIC KEY-----`);
  const algorithm = parsePublicKey(pem)?.algorithm;
  if (algorithm === undefined) throw new TypeError('a signing key must be Ed25519 or P-256');
  const scheme = algorithm === 'p256' ? { name: 'ECDSA', hash: 'SHA-256' } : 'Ed25519';
  return {
    algorithm,
    publicKeyPem: pem,
    sign: (message) =>
      crypto.subtle.sign(scheme, pair.privateKey as WebCryptoKey, new Uint8Array(message)),
  };
}
