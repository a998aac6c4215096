/**
 * X.509 certificates (RFC 5280). What is accepted is what Go's parser accepts, because all Fabric
 * peers use it. An error has the words of that parser.
 */

import { toHex } from '../../../base/text.ts';
import type { CertificateCrypto } from '../../crypto-interface.ts';
import { constructedTag, contextTag, DerReader, tags } from '../../der.ts';
import { equalBytes } from '../../protobuf.ts';
import { type NameAttribute, readName } from './distinguished-name.ts';
import { type Extensions, noExtensions, readExtensions } from './extensions.ts';
import {
  importKey,
  readPublicKeyInfo,
  readSignatureAlgorithm,
  type Signed,
  type SubjectKey,
} from './signature.ts';
import { readTime } from './time.ts';

export type X509Certificate = Signed & {
  /** The whole certificate. The other byte fields are parts of it. */
  readonly der: Uint8Array;
  readonly version: number;
  /** The bytes of the serial number in hex. */
  readonly serial: string;
  /** The names as received, for comparison. */
  readonly issuer: Uint8Array;
  readonly subject: Uint8Array;
  readonly subjectName: readonly NameAttribute[];
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly publicKeyInfo: Uint8Array;
  /** Imported at its first use, which takes longer than all other parsing. */
  readonly key: SubjectKey;
  readonly extensions: Extensions;
};

/** Longer ones are rejected. A certificate has about 1 KB. */
const certificateBytesMax = 65_536;

/** Returns the reason if the certificate is malformed. Copies the bytes. */
export function parseCertificate(
  crypto: CertificateCrypto,
  bytes: Uint8Array,
): X509Certificate | string {
  const certificate = parseDeferringKey(crypto, bytes);
  const isInvalid = typeof certificate !== 'string' && certificate.key.algorithm === 'invalid';
  return isInvalid ? 'x509: invalid public key' : certificate;
}

/**
 * As `parseCertificate`, for certificates of unknown origin: whether the key is valid is found out
 * when it is used.
 */
export function parseDeferringKey(
  crypto: CertificateCrypto,
  bytes: Uint8Array,
): X509Certificate | string {
  if (bytes.length > certificateBytesMax)
    return `x509: certificate has ${bytes.length} bytes, more than ${certificateBytesMax}`;
  const result = readCertificate(crypto, Uint8Array.from(bytes));
  return typeof result === 'string' ? `x509: ${result}` : result;
}

function readCertificate(crypto: CertificateCrypto, der: Uint8Array): X509Certificate | string {
  const outer = new DerReader(der);
  const certificate = outer.enter();
  if (certificate === undefined) return 'malformed certificate';
  if (!outer.isEmpty) return 'trailing data';
  const signedPart = certificate.readElement(tags.sequence);
  const fields = signedPart && new DerReader(signedPart).enter();
  if (signedPart === undefined || fields === undefined) return 'malformed tbs certificate';

  const version = readVersion(fields);
  if (version === undefined) return 'malformed version';
  if (version > 3) return 'invalid version';
  const serial = fields.readInteger();
  if (serial === undefined) return 'malformed serial number';
  if ((serial[0] as number) >= 0x80) return 'negative serial number';

  const innerAlgorithm = fields.read(tags.sequence);
  if (innerAlgorithm === undefined) return 'malformed signature algorithm identifier';
  const algorithm = certificate.read(tags.sequence);
  if (algorithm === undefined) return 'malformed algorithm identifier';
  if (!equalBytes(innerAlgorithm, algorithm))
    return "inner and outer signature algorithm identifiers don't match";
  const signatureAlgorithm = readSignatureAlgorithm(algorithm);
  if (signatureAlgorithm === undefined) return 'malformed OID';

  const issuer = fields.readElement(tags.sequence);
  if (issuer === undefined) return 'malformed issuer';
  if (readName(new DerReader(issuer)) === undefined) return 'invalid RDNSequence';
  const validity = fields.enter();
  if (validity === undefined) return 'malformed validity';
  const notBeforeMs = readTime(validity);
  const notAfterMs = notBeforeMs === undefined ? undefined : readTime(validity);
  if (notBeforeMs === undefined || notAfterMs === undefined) return 'malformed time';
  const subject = fields.readElement(tags.sequence);
  if (subject === undefined) return 'malformed subject';
  const subjectName = readName(new DerReader(subject));
  if (subjectName === undefined) return 'invalid RDNSequence';

  const publicKeyInfo = fields.readElement(tags.sequence);
  if (publicKeyInfo === undefined) return 'malformed spki';
  const keyInfo = readPublicKeyInfo(publicKeyInfo);
  if (typeof keyInfo === 'string') return keyInfo;
  const extensions = readOptionalFields(fields, version);
  if (typeof extensions === 'string') return extensions;
  const signature = certificate.readWholeBytes();
  if (signature === undefined) return 'malformed signature';
  let key: SubjectKey | undefined;
  return {
    der,
    signedPart,
    signatureAlgorithm,
    signature,
    version,
    serial: toHex(serial),
    issuer,
    subject,
    subjectName,
    notBeforeMs,
    notAfterMs,
    publicKeyInfo,
    get key() {
      key ??= importKey(crypto, keyInfo);
      return key;
    },
    extensions,
  };
}

/** From 1, although 0 means version 1 in a certificate. */
function readVersion(fields: DerReader): number | undefined {
  if (fields.tag !== constructedTag(0)) return 1;
  const content = fields.enter(constructedTag(0));
  const version = content?.readUint();
  return version === undefined || !content?.isEmpty ? undefined : version + 1;
}

function readOptionalFields(fields: DerReader, version: number): Extensions | string {
  if (version === 1) return noExtensions;
  if (!fields.skipOptional(contextTag(1))) return 'malformed issuerUniqueID';
  if (!fields.skipOptional(contextTag(2))) return 'malformed subjectUniqueID';
  if (version === 2 || fields.tag !== constructedTag(3)) return noExtensions;
  const list = fields.enter(constructedTag(3))?.enter();
  return list === undefined ? 'malformed extensions' : readExtensions(list);
}
