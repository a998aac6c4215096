/**
 * What both ends of a *key connection* share. That is TLS 1.3 at the port of the API, in which the client proves a bare
 * key. No CA is involved: a self-signed certificate only carries the key, so its names and dates mean nothing.
 */
import type { Signer } from '../../ledger/crypto-interface.ts';
import { constructedTag, DerReader, encodeElement, tags } from '../../ledger/der.ts';
import { parsePublicKey } from '../../ledger/public-key.ts';

/**
 * A client asks for a key connection by offering one of these ALPN names, which pass proxies that route by the server's
 * name. `certified`: the server shows its usual certificate. `bare`: it shows its orderer's key. The id of the wanted
 * key may follow, because an orderer has two while it changes its key.
 */
export const keyProtocols = { certified: 'verbatim-key/1/ca', bare: 'verbatim-key/1/bare/' };

/** A key with its certificate, both as PEM. `id` is its `publicKeyId`. */
export type KeyIdentity = {
  readonly id: string;
  readonly key: string;
  readonly certificate: string;
};

export const keyCertificateName = 'Verbatim key';

/** OpenSSL accepts a certificate of 100 KiB. */
export const attachmentBytesMax = 96 * 1024;

const sequence = (...parts: readonly Uint8Array[]) => encodeElement(tags.sequence, ...parts);
const element = (tag: number, ...bytes: number[]) => encodeElement(tag, Uint8Array.from(bytes));
const text = (tag: number, value: string) => encodeElement(tag, new TextEncoder().encode(value));
const identifier = (...bytes: number[]) => element(tags.objectIdentifier, ...bytes);

/** Returns DER. The attachment is the value of the only extension. */
export function encodeKeyCertificate(signer: Signer, attachment?: Uint8Array): Uint8Array {
  const [ed25519, ecdsaWithSha256] = [
    identifier(43, 101, 112),
    identifier(42, 134, 72, 206, 61, 4, 3, 2),
  ];
  const algorithm = sequence(signer.algorithm === 'ed25519' ? ed25519 : ecdsaWithSha256);
  const commonName = sequence(identifier(85, 4, 3), text(tags.utf8String, keyCertificateName));
  const name = sequence(encodeElement(tags.set, commonName));
  // The arc 2.25 needs no registration.
  const extension =
    attachment && sequence(identifier(105, 1), encodeElement(tags.octetString, attachment));
  const content = sequence(
    encodeElement(constructedTag(0), element(tags.integer, 2)),
    element(tags.integer, 1),
    algorithm,
    name,
    sequence(text(tags.utcTime, '700101000000Z'), text(tags.generalizedTime, '99991231235959Z')),
    name,
    parsePublicKey(signer.publicKeyPem)!.spki,
    ...(extension ? [encodeElement(constructedTag(3), sequence(extension))] : []),
  );
  const signature = encodeElement(tags.bitString, Uint8Array.of(0), signer.sign(content));
  return sequence(content, algorithm, signature);
}

const fieldsBeforeExtensions = 7;

/** Undefined if the certificate has none, or is malformed. */
export function readAttachment(certificate: Uint8Array): Uint8Array | undefined {
  const content = new DerReader(certificate).enter()?.enter();
  for (let field = 0; field < fieldsBeforeExtensions; field++) content?.readElement();
  const extension = content?.enter(constructedTag(3))?.enter()?.enter();
  return extension?.read(tags.objectIdentifier) && extension.read(tags.octetString);
}
