/** The key of a certificate (SubjectPublicKeyInfo), and the signatures of certificates and revocation lists. */

import { type RsaKey, verifyRsa, verifyRsaPss } from '../../crypto/rsa.ts';
import type {
  CertificateCrypto,
  CertificateKey,
  Curve,
  HashAlgorithm,
  KeyAlgorithm,
} from '../../crypto-interface.ts';
import { constructedTag, DerReader } from '../../der.ts';
import { empty, equalBytes } from '../../protobuf.ts';

const derNull = Uint8Array.of(5, 0);

const curves: Readonly<Record<string, Curve>> = {
  '1.3.132.0.33': 'p224',
  '1.2.840.10045.3.1.7': 'p256',
  '1.3.132.0.34': 'p384',
  '1.3.132.0.35': 'p521',
};

/** The key of a certificate as received. Other algorithms can be read, but not used. */
type PublicKeyInfo =
  | { readonly algorithm: KeyAlgorithm; readonly bytes: Uint8Array }
  | RsaKey
  | { readonly algorithm: 'unsupported' };

/** `invalid`: the point of an elliptic curve is not on it. */
export type SubjectKey =
  | CertificateKey
  | RsaKey
  | { readonly algorithm: 'unsupported' }
  | { readonly algorithm: 'invalid' };

/** Returns the reason if the key is malformed. */
export function readPublicKeyInfo(der: Uint8Array): PublicKeyInfo | string {
  const info = new DerReader(der).enter();
  const algorithm = info?.enter();
  const id = algorithm?.readObjectIdentifier();
  if (algorithm === undefined || id === undefined)
    return 'malformed public key algorithm identifier';
  const parameters = algorithm.isEmpty ? empty : algorithm.readElement();
  if (parameters === undefined) return 'malformed parameters';
  const bytes = info?.readWholeBytes();
  if (bytes === undefined) return 'malformed subjectPublicKey';
  switch (id) {
    case '1.2.840.10045.2.1': {
      const curve = curves[new DerReader(parameters).readObjectIdentifier() ?? ''];
      return curve === undefined ? 'unsupported elliptic curve' : { algorithm: curve, bytes };
    }
    case '1.3.101.112':
      return parameters.length === 0
        ? { algorithm: 'ed25519', bytes }
        : 'Ed25519 key encoded with illegal parameters';
    case '1.2.840.113549.1.1.1':
      if (!equalBytes(parameters, derNull)) return 'RSA key missing NULL parameters';
      return readRsaKey(bytes) ?? 'invalid RSA public key';
    default:
      return { algorithm: 'unsupported' };
  }
}

export function importKey(crypto: CertificateCrypto, info: PublicKeyInfo): SubjectKey {
  if (!('bytes' in info)) return info;
  return crypto.key(info.algorithm, info.bytes) ?? { algorithm: 'invalid' };
}

function readRsaKey(der: Uint8Array): RsaKey | undefined {
  const key = new DerReader(der).enter();
  const modulus = key?.readInteger();
  const exponent = key?.readUint();
  if (modulus === undefined || exponent === undefined || (modulus[0] as number) >= 0x80)
    return undefined;
  return { algorithm: 'rsa', modulus: modulus.subarray(modulus[0] === 0 ? 1 : 0), exponent };
}

type SignatureAlgorithm =
  | { readonly kind: 'ecdsa' | 'rsa' | 'rsa-pss'; readonly hash: HashAlgorithm }
  | { readonly kind: 'ed25519' | 'unsupported' };

/** A certificate or revocation list. */
export type Signed = {
  readonly signedPart: Uint8Array;
  readonly signatureAlgorithm: SignatureAlgorithm;
  readonly signature: Uint8Array;
};

const algorithms: Readonly<Record<string, SignatureAlgorithm>> = {
  '1.2.840.10045.4.1': { kind: 'ecdsa', hash: 'sha1' },
  '1.2.840.10045.4.3.2': { kind: 'ecdsa', hash: 'sha256' },
  '1.2.840.10045.4.3.3': { kind: 'ecdsa', hash: 'sha384' },
  '1.2.840.10045.4.3.4': { kind: 'ecdsa', hash: 'sha512' },
  '1.2.840.113549.1.1.5': { kind: 'rsa', hash: 'sha1' },
  '1.3.14.3.2.29': { kind: 'rsa', hash: 'sha1' },
  '1.2.840.113549.1.1.11': { kind: 'rsa', hash: 'sha256' },
  '1.2.840.113549.1.1.12': { kind: 'rsa', hash: 'sha384' },
  '1.2.840.113549.1.1.13': { kind: 'rsa', hash: 'sha512' },
};

/** Undefined if the identifier is malformed. `der` is the content of AlgorithmIdentifier. */
export function readSignatureAlgorithm(der: Uint8Array): SignatureAlgorithm | undefined {
  const reader = new DerReader(der);
  const id = reader.readObjectIdentifier();
  const parameters = reader.isEmpty ? undefined : reader.readElement();
  if (id === undefined || (parameters === undefined && !reader.isEmpty)) return undefined;
  if (id === '1.3.101.112') return { kind: parameters === undefined ? 'ed25519' : 'unsupported' };
  const isPss = id === '1.2.840.113549.1.1.10' && parameters !== undefined;
  return (isPss ? readPssParameters(parameters) : algorithms[id]) ?? { kind: 'unsupported' };
}

const pssHashes: Readonly<Record<string, readonly [HashAlgorithm, number]>> = {
  '2.16.840.1.101.3.4.2.1': ['sha256', 32],
  '2.16.840.1.101.3.4.2.2': ['sha384', 48],
  '2.16.840.1.101.3.4.2.3': ['sha512', 64],
};

/** Only a mask with the same hash is supported, and a salt as long as the hash. */
function readPssParameters(der: Uint8Array): SignatureAlgorithm | undefined {
  const parameters = new DerReader(der).enter();
  const hashId = parameters?.enter(constructedTag(0))?.enter()?.readObjectIdentifier();
  const mask = parameters?.enter(constructedTag(1))?.enter();
  const maskId = mask?.readObjectIdentifier();
  const maskHashId = mask?.enter()?.readObjectIdentifier();
  const saltBytes = parameters?.enter(constructedTag(2))?.readUint();
  const trailer = parameters?.isEmpty ? 1 : parameters?.enter(constructedTag(3))?.readUint();
  const [hash, hashBytes] = pssHashes[hashId ?? ''] ?? [];
  const isSupported =
    maskId === '1.2.840.113549.1.1.8' &&
    maskHashId === hashId &&
    saltBytes === hashBytes &&
    trailer === 1;
  return isSupported && hash !== undefined ? { kind: 'rsa-pss', hash } : undefined;
}

/** Returns why the signature does not belong to the key; undefined if it does. */
export function signatureError(
  crypto: CertificateCrypto,
  key: SubjectKey,
  { signatureAlgorithm: algorithm, signedPart, signature }: Signed,
): string | undefined {
  if (
    algorithm.kind === 'unsupported' ||
    key.algorithm === 'unsupported' ||
    key.algorithm === 'invalid'
  )
    return 'x509: cannot verify signature: algorithm unimplemented';
  if (key.algorithm === 'rsa') {
    if (algorithm.kind !== 'rsa' && algorithm.kind !== 'rsa-pss') return mismatch(algorithm.kind);
    const verify = algorithm.kind === 'rsa' ? verifyRsa : verifyRsaPss;
    const isValid = verify(crypto, key, algorithm.hash, signedPart, signature);
    return isValid ? undefined : 'crypto/rsa: verification error';
  }
  const expected = key.algorithm === 'ed25519' ? 'ed25519' : 'ecdsa';
  if (algorithm.kind !== expected) return mismatch(algorithm.kind);
  const hash = algorithm.kind === 'ecdsa' ? algorithm.hash : 'sha256';
  if (key.verifyWith(hash, signedPart, signature)) return undefined;
  return `x509: ${expected === 'ecdsa' ? 'ECDSA' : 'Ed25519'} verification failure`;
}

function mismatch(kind: string): string {
  return `x509: signature algorithm specifies another public key: ${kind}`;
}
