/**
 * Issues X.509 certificates with the fields that Fabric's `cryptogen` writes. The library takes long
 * to load and changes the global `Reflect`, so import this file only when a certificate is needed.
 */
import 'reflect-metadata';
import { createHash, createPrivateKey, webcrypto, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { readCertificate } from '../../ledger/fabric/certificates.ts';
import { withLowS } from '../../ledger/fabric/x509/low-s.ts';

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
/** A certificate is valid from this long before its creation, because the clocks of other machines may be slow. */
const backdatedMs = 5 * 60_000;

const { digitalSignature, keyEncipherment, keyCertSign, cRLSign } = x509.KeyUsageFlags;
const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;

/** Creates a certificate authority that signs itself. */
export async function createAuthority(subject: Subject): Promise<KeyPair> {
  const { signer, privateKeyPem: privateKey } = generateSigner('p256');
  const name = nameOf(subject);
  const certificate = await sign({ name, privateKey }, name, signer.publicKeyPem, [
    new x509.KeyUsagesExtension(digitalSignature | keyEncipherment | keyCertSign | cRLSign, true),
    new x509.ExtendedKeyUsageExtension([clientAuth, serverAuth]),
    new x509.BasicConstraintsExtension(true, undefined, true),
    new x509.SubjectKeyIdentifierExtension(keyIdOf(new x509.PublicKey(signer.publicKeyPem))),
  ]);
  return { certificate, privateKey };
}

/** Creates a key, and a certificate for it that is signed by `authority`. */
export async function issueCertificate(
  authority: KeyPair,
  subject: Subject,
  purpose: Purpose,
): Promise<KeyPair> {
  const { signer, privateKeyPem: privateKey } = generateSigner('p256');
  return {
    certificate: await certifyKey(authority, subject, purpose, signer.publicKeyPem),
    privateKey,
  };
}

/** Creates a certificate for a key that was made elsewhere. */
export async function certifyKey(
  { certificate: authorityPem, privateKey }: KeyPair,
  subject: Subject,
  purpose: Purpose,
  publicKeyPem: string,
): Promise<string> {
  if (!new X509Certificate(authorityPem).checkPrivateKey(createPrivateKey(privateKey)))
    throw new Error('the private key of the certificate authority does not match its certificate');
  const authority = new x509.X509Certificate(authorityPem);
  const keyId = authority.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const issuer = { name: authority.subjectName, privateKey, certificate: authorityPem };
  return sign(issuer, nameOf(subject), publicKeyPem, [
    ...extensionsFor(purpose),
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.AuthorityKeyIdentifierExtension(keyId ?? keyIdOf(authority.publicKey)),
  ]);
}

function extensionsFor(purpose: Purpose): x509.Extension[] {
  if (purpose.kind === 'identity') return [new x509.KeyUsagesExtension(digitalSignature, true)];
  const names = purpose.hosts.map(
    (value) => ({ type: isIP(value) ? 'ip' : 'dns', value }) as const,
  );
  return [
    new x509.KeyUsagesExtension(digitalSignature | keyEncipherment, true),
    new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
    ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
  ];
}

/** `issuer.certificate` is absent if the new certificate signs itself. */
async function sign(
  issuer: Partial<KeyPair> & { readonly name: x509.Name; readonly privateKey: string },
  subject: x509.Name,
  publicKeyPem: string,
  extensions: x509.Extension[],
): Promise<string> {
  const key = createPrivateKey(issuer.privateKey).export({ format: 'der', type: 'pkcs8' });
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256' };
  const notBeforeMs = Math.floor((Date.now() - backdatedMs) / 60_000) * 60_000;
  const signed = await x509.X509CertificateGenerator.create({
    issuer: issuer.name,
    subject,
    notBefore: new Date(notBeforeMs),
    notAfter: new Date(notBeforeMs + validityDays * dayMs),
    publicKey: new x509.PublicKey(publicKeyPem),
    signingKey: await webcrypto.subtle.importKey('pkcs8', key, algorithm, false, ['sign']),
    extensions,
  });
  // Fabric replaces a high s before it compares certificates, and configs must list that form.
  const read = (pem = signed.toString()) => readCertificate(nodeCrypto, pem);
  const canonical = withLowS(nodeCrypto.certificates!, read(), read(issuer.certificate));
  if (typeof canonical === 'string') throw new Error(canonical);
  return new X509Certificate(canonical.der).toString();
}

function nameOf({ organisation, unit, commonName }: Subject): x509.Name {
  const parts = Object.entries({ O: organisation, OU: unit, CN: commonName });
  return new x509.Name(parts.flatMap(([type, value]) => (value ? [{ [type]: [value] }] : [])));
}

/** SHA-256 of the key's point, by which Fabric finds a private key in a keystore. */
function keyIdOf({ rawData }: x509.PublicKey): string {
  return createHash('sha256').update(new Uint8Array(rawData).subarray(-65)).digest('hex');
}
