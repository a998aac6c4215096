/**
 * Extracts the raw public key from a PEM. All implementations of `Crypto` use this parser, so they
 * accept the same keys. It reads `PUBLIC KEY` (SubjectPublicKeyInfo) and `CERTIFICATE` (X.509). Of
 * a certificate, only the key is used: the channel config decides which keys are trusted.
 */

import { attempt } from '../base/attempt.ts';
import { toBase64, toHex } from '../base/text.ts';
import { elementAt } from './der.ts';
import { concat, fromUtf8, hasBytesAt } from './protobuf.ts';

type RawPublicKey = {
  readonly algorithm: 'ed25519' | 'p256';
  /** Ed25519: 32 bytes. P-256: 04 ‖ x ‖ y, 65 bytes. */
  readonly bytes: Uint8Array;
  /** The key as SubjectPublicKeyInfo in DER. */
  readonly spki: Uint8Array;
};

/**
 * The two accepted forms of SubjectPublicKeyInfo: prefix, total length, and length of the key at
 * the end.
 */
const keyFormats = [
  { algorithm: 'ed25519', prefix: fromPemBase64('MCowBQYDK2VwAyEA'), spkiBytes: 44, keyBytes: 32 },
  {
    algorithm: 'p256',
    prefix: fromPemBase64('MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE'),
    spkiBytes: 91,
    keyBytes: 65,
  },
] as const;

const pemPattern = /^\s*-----BEGIN (PUBLIC KEY|CERTIFICATE)-----([\w+/=\s]*)-----END \1-----\s*$/;

/**
 * The key in a PEM; undefined if it has neither of the two forms. Does not check that the point is
 * on the curve; the callers do.
 */
export function parsePublicKey(pem: Uint8Array | string): RawPublicKey | undefined {
  const match = pemPattern.exec(typeof pem === 'string' ? pem : fromUtf8(pem));
  const der = fromPemBase64(match?.[2] ?? '');
  const spki = match?.[1] === 'CERTIFICATE' ? certificateKey(der) : der;
  const format = keyFormats.find(
    ({ prefix, spkiBytes }) => spki?.length === spkiBytes && hasBytesAt(spki, 0, prefix),
  );
  if (spki === undefined || format === undefined) return undefined;
  return { algorithm: format.algorithm, bytes: spki.subarray(-format.keyBytes), spki };
}

/** The PEM of a raw Ed25519 key. `parsePublicKey` rejects it if the key has a wrong length. */
export function ed25519Pem(key: Uint8Array): string {
  const spki = concat([keyFormats[0].prefix, key]);
  return `-----BEGIN PUBLIC KEY-----\n${toBase64(spki)}\n-----END PUBLIC KEY-----\n`;
}

/** The key of a PEM or a certificate, as OpenSSL writes it. Empty if `parsePublicKey` rejects it. */
export function canonicalPem(pem: Uint8Array | string): string {
  const key = parsePublicKey(pem);
  const lines = key && toBase64(key.spki).replace(/.{1,64}/g, '$&\n');
  return lines ? `-----BEGIN PUBLIC KEY-----\n${lines}-----END PUBLIC KEY-----\n` : '';
}

/**
 * An ID of the key, equal for every PEM that contains it; undefined if the key has neither of the
 * two forms.
 */
export function publicKeyId(pem: Uint8Array | string): string | undefined {
  const key = parsePublicKey(pem);
  return key && toHex(key.spki);
}

/**
 * SubjectPublicKeyInfo of an X.509 certificate: in the first element (tbsCertificate), after the
 * optional version and five more elements. Tags and the form of lengths are not checked: configs
 * that orderers have accepted with such certificates must stay valid.
 */
function certificateKey(der: Uint8Array): Uint8Array | undefined {
  const derElement = (at: number) => elementAt(der, at, 3);
  const certificate = derElement(0);
  const toBeSigned = certificate && derElement(certificate.contentAt);
  if (certificate?.end !== der.length || toBeSigned === undefined) return undefined;
  let at = toBeSigned.contentAt;
  const elementsBeforeKey = der[at] === 0xa0 ? 6 : 5;
  for (let index = 0; index < elementsBeforeKey; index++) at = derElement(at)?.end ?? der.length;
  const key = derElement(at);
  return key && der.subarray(at, key.end);
}

/** Unlike `fromBase64`, it accepts line breaks and missing padding. Empty if the text is not base64. */
function fromPemBase64(text: string): Uint8Array {
  const characters = attempt(() => atob(text)) ?? '';
  const bytes = new Uint8Array(characters.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = characters.charCodeAt(at);
  return bytes;
}
