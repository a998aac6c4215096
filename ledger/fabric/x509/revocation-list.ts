/** Certificate revocation lists (RFC 5280, 5), in PEM or DER. Their times are ignored, as in Fabric. */

import { toHex } from '../../../base/text.ts';
import { constructedTag, contextTag, DerReader, encodeElement, tags } from '../../der.ts';
import { empty } from '../../protobuf.ts';
import { readName } from './distinguished-name.ts';
import { readPem } from './pem.ts';
import { readSignatureAlgorithm, type Signed } from './signature.ts';
import { readTime } from './time.ts';

export type RevocationList = Signed & {
  /** The key ID of the authority that issued the list; undefined without the extension. */
  readonly authorityKeyId: Uint8Array | undefined;
  /** As `X509Certificate.serial`. */
  readonly serials: ReadonlySet<string>;
};

/** Returns undefined if the list is malformed. */
export function parseRevocationList(bytes: Uint8Array): RevocationList | undefined {
  const block = bytes[0] === tags.sequence ? undefined : readPem(bytes);
  const outer = new DerReader(Uint8Array.from(block?.type === 'X509 CRL' ? block.bytes : bytes));
  const list = outer.enter();
  const signedPart = list?.readElement(tags.sequence);
  const algorithm = list?.read(tags.sequence);
  const signatureAlgorithm = algorithm && readSignatureAlgorithm(algorithm);
  const bytesOfSignature = list?.readWholeBytes();
  const isEcdsa = signatureAlgorithm?.kind === 'ecdsa';
  const signature = isEcdsa ? readEcdsa(bytesOfSignature) : bytesOfSignature;
  const content = signedPart && readContent(new DerReader(signedPart).enter());
  const isMalformed = !outer.isEmpty || signature === undefined || content === undefined;
  if (isMalformed || signedPart === undefined || signatureAlgorithm === undefined) return undefined;
  return { signedPart, signatureAlgorithm, signature, ...content };
}

/** The signature without anything behind it, which Fabric allows here. */
function readEcdsa(der: Uint8Array | undefined): Uint8Array | undefined {
  const integers = der && new DerReader(der).enter();
  const [r, s] = [integers?.readInteger(), integers?.readInteger()];
  const isPositive = [r, s].every(
    (value) => value?.some((byte) => byte > 0) && !((value[0] as number) >> 7),
  );
  if (r === undefined || s === undefined || !isPositive) return undefined;
  return encodeElement(
    tags.sequence,
    encodeElement(tags.integer, r),
    encodeElement(tags.integer, s),
  );
}

function readContent(
  list: DerReader | undefined,
): Pick<RevocationList, 'authorityKeyId' | 'serials'> | undefined {
  const algorithm = list?.skipOptional(tags.integer) ? list.read(tags.sequence) : undefined;
  if (list === undefined || algorithm === undefined) return undefined;
  if (readSignatureAlgorithm(algorithm) === undefined) return undefined;
  if (readName(list) === undefined || readTime(list) === undefined) return undefined;
  const hasNextUpdate = list.tag === tags.utcTime || list.tag === tags.generalizedTime;
  if (hasNextUpdate && readTime(list) === undefined) return undefined;
  const serials = list.tag === tags.sequence ? list.enter()?.readAll(readSerial) : [];
  const authorityKeyId = readAuthorityKeyId(list);
  if (serials === undefined || authorityKeyId === null) return undefined;
  return { authorityKeyId, serials: new Set(serials) };
}

function readSerial(entries: DerReader): string | undefined {
  const entry = entries.enter();
  const serial = entry?.readInteger();
  return entry && serial && readTime(entry) !== undefined ? toHex(serial) : undefined;
}

/** Undefined without the extension or if it is malformed, null if the list of extensions is. */
function readAuthorityKeyId(list: DerReader): Uint8Array | undefined | null {
  if (list.tag !== constructedTag(0)) return undefined;
  const extensions = list.enter(constructedTag(0))?.enter();
  while (extensions !== undefined && !extensions.isEmpty) {
    const extension = extensions.enter();
    const id = extension?.readObjectIdentifier();
    const isSkipped = extension?.skipOptional(tags.boolean);
    const value = extension?.read(tags.octetString);
    if (id === undefined || !isSkipped || value === undefined) return null;
    if (id !== '2.5.29.35') continue;
    const fields = new DerReader(value).enter();
    return fields?.tag === contextTag(0) ? fields.read(contextTag(0)) : fields && empty;
  }
  return extensions === undefined ? null : undefined;
}
