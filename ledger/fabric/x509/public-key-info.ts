/** Reads the key of a certificate (SubjectPublicKeyInfo). */

import type { RsaKey } from '../../crypto/rsa.ts';
import type {
  CertificateCrypto,
  CertificateKey,
  Curve,
  KeyAlgorithm,
} from '../../crypto-interface.ts';
import { DerReader } from '../../der.ts';
import { empty, equalBytes } from '../../protobuf.ts';

const derNull = Uint8Array.of(5, 0);

const curves: Readonly<Record<string, Curve>> = {
  '1.3.132.0.33': 'p224',
  '1.2.840.10045.3.1.7': 'p256',
  '1.3.132.0.34': 'p384',
  '1.3.132.0.35': 'p521',
};

/** The key of a certificate as received. Other algorithms can be read, but not used. */
export type PublicKeyInfo =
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
