/** Issues X.509 certificates with the fields that Fabric's `cryptogen` writes. */
import { createHash, randomBytes, X509Certificate } from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';
import type { Signer } from '../../ledger/crypto/crypto.ts';
import { generateSigner, nodeCrypto, signerFromPem } from '../../ledger/crypto/node.ts';
import { constructedTag, contextTag, encodeElement } from '../../ledger/der.ts';
import { readCertificate } from '../../ledger/fabric/certificates.ts';
import { equalBytes, toUtf8 } from '../../ledger/protobuf.ts';
import {
  bitString,
  derTrue,
  objectId,
  octetString,
  sequence,
  set,
  text,
  time,
  unsignedInteger,
} from './der.ts';

/** A certificate with its private key, both in PEM. */
export type KeyPair = { readonly certificate: string; readonly privateKey: string };

export type Subject = {
  readonly organisation?: string;
  /** The role of an identity where NodeOUs are enabled: client, peer, admin or orderer. */
  readonly unit?: string;
  readonly commonName: string;
};

export type Purpose =
  /** Signs envelopes and blocks. */
  | { readonly kind: 'identity' }
  /** Proves the address of a server, or a client. `hosts`: names and IP addresses. */
  | { readonly kind: 'tls'; readonly hosts: readonly string[] };

const dayMs = 86_400_000;
const validityDays = 3650;
/** Clocks of other machines may be slow. */
const backdatedMs = 5 * 60_000;

const ecdsaWithSha256 = sequence(objectId('1.2.840.10045.4.3.2'));
const serverAuth = objectId('1.3.6.1.5.5.7.3.1');
const clientAuth = objectId('1.3.6.1.5.5.7.3.2');

type Issuer = {
  readonly signer: Signer;
  /** Its subject, in DER. */
  readonly name: Uint8Array;
  readonly keyId: Uint8Array;
};

/** Creates a certificate authority that signs itself. */
export function createAuthority(subject: Subject): KeyPair {
  const { signer, privateKeyPem } = generateSigner('p256');
  const issuer = { signer, name: encodeName(subject), keyId: keyIdOf(signer.publicKeyPem) };
  const certificate = sign(issuer, issuer.name, signer.publicKeyPem, [
    // Digital signature, key encipherment, certificates, revocation lists.
    extension('2.5.29.15', bitString(Uint8Array.of(0xa6), 1), true),
    extension('2.5.29.37', sequence(clientAuth, serverAuth)),
    extension('2.5.29.19', sequence(derTrue), true),
    extension('2.5.29.14', octetString(issuer.keyId)),
  ]);
  return { certificate, privateKey: privateKeyPem };
}

/** Creates a key, and a certificate for it that is signed by `authority`. */
export function issueCertificate(authority: KeyPair, subject: Subject, purpose: Purpose): KeyPair {
  const { signer, privateKeyPem } = generateSigner('p256');
  const issuer = openIssuer(authority);
  const usage =
    purpose.kind === 'identity'
      ? [extension('2.5.29.15', bitString(Uint8Array.of(0x80), 7), true)]
      : [
          extension('2.5.29.15', bitString(Uint8Array.of(0xa0), 5), true),
          extension('2.5.29.37', sequence(serverAuth, clientAuth)),
        ];
  const hosts = purpose.kind === 'tls' ? purpose.hosts : [];
  const certificate = sign(issuer, encodeName(subject), signer.publicKeyPem, [
    ...usage,
    extension('2.5.29.19', sequence(), true),
    extension('2.5.29.35', sequence(encodeElement(contextTag(0), issuer.keyId))),
    ...(hosts.length > 0 ? [extension('2.5.29.17', sequence(...hosts.map(generalName)))] : []),
  ]);
  return { certificate, privateKey: privateKeyPem };
}

/** Throws an Error if the key does not belong to the certificate. */
function openIssuer({ certificate, privateKey }: KeyPair): Issuer {
  const { publicKeyInfo, subject, extensions } = readCertificate(nodeCrypto, certificate);
  const signer = signerFromPem(privateKey);
  if (!equalBytes(publicKeyInfo, derOf(signer.publicKeyPem))) {
    throw new Error('the private key of the certificate authority does not match its certificate');
  }
  const keyId = extensions.subjectKeyId ?? keyIdOf(signer.publicKeyPem);
  return { signer, name: subject, keyId };
}

function sign(
  issuer: Issuer,
  subject: Uint8Array,
  publicKeyPem: string,
  extensions: readonly Uint8Array[],
): string {
  const notBefore = Math.floor((Date.now() - backdatedMs) / 60_000) * 60_000;
  const body = sequence(
    encodeElement(constructedTag(0), unsignedInteger(Uint8Array.of(2))), // version 3
    unsignedInteger(randomBytes(16)),
    ecdsaWithSha256,
    issuer.name,
    sequence(time(notBefore), time(notBefore + validityDays * dayMs)),
    subject,
    derOf(publicKeyPem),
    encodeElement(constructedTag(3), sequence(...extensions)),
  );
  const signature = bitString(issuer.signer.sign(body));
  return new X509Certificate(sequence(body, ecdsaWithSha256, signature)).toString();
}

function encodeName({ organisation, unit, commonName }: Subject): Uint8Array {
  const parts = { '2.5.4.10': organisation, '2.5.4.11': unit, '2.5.4.3': commonName };
  return sequence(
    ...Object.entries(parts).flatMap(([id, value]) =>
      value === undefined ? [] : [set(sequence(objectId(id), text(value)))],
    ),
  );
}

function extension(id: string, value: Uint8Array, isCritical = false): Uint8Array {
  return sequence(objectId(id), ...(isCritical ? [derTrue] : []), octetString(value));
}

/** A host in SubjectAlternativeName. */
function generalName(host: string): Uint8Array {
  const address = ipAddressBytes(host);
  return address
    ? encodeElement(contextTag(7), address)
    : encodeElement(contextTag(2), toUtf8(host));
}

function ipAddressBytes(host: string): Uint8Array | undefined {
  if (isIPv4(host)) return Uint8Array.from(host.split('.'), Number);
  if (!isIPv6(host)) return undefined;
  // URL rewrites an IPv4 part, so that all groups are hexadecimal.
  const [head = '', tail] = new URL(`http://[${host}]`).hostname.slice(1, -1).split('::');
  const groups = [head, tail ?? ''].map((part) => part.split(':').filter((group) => group !== ''));
  const [first = [], last = []] = groups;
  const zeros = Array<string>(8 - first.length - last.length).fill('0');
  const numbers = [...first, ...zeros, ...last].map((group) => Number.parseInt(group, 16));
  return Uint8Array.from(numbers.flatMap((number) => [number >> 8, number & 0xff]));
}

/** SHA-256 of the key's point, by which Fabric finds a private key in a keystore. */
function keyIdOf(publicKeyPem: string): Uint8Array {
  return createHash('sha256').update(derOf(publicKeyPem).subarray(-65)).digest();
}

function derOf(pem: string): Uint8Array {
  return Buffer.from(pem.replace(/-----[^-]+-----/g, ''), 'base64');
}
