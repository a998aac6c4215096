/** The subject of a client's certificate as an ID of the scheme `x509`. */
import type { X509Certificate } from 'node:crypto';
import { constructedTag, DerReader, tags } from '../../ledger/der.ts';

/** The attributes that have a name in RFC 2253. */
const keywords: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
};

const generalStringTag = 0x1b;

/**
 * The spellings of the subject, without repetition. The first is ZooKeeper's. The other is that of
 * version 0.3, which the ACLs of that time have, and which gateways of that version still give a client.
 */
export function subjectSpellings(certificate: X509Certificate): string[] {
  const earlier = (certificate.subject ?? '').split('\n').reverse().join(',');
  return [...new Set([javaName(certificate.raw, decodeText) ?? earlier, earlier])];
}

/**
 * The subject as Java 17 writes it, if that differs: it reads every string type as UTF-8. That loses
 * characters, so that several subjects can have this spelling.
 */
export function misreadSubject({ raw }: X509Certificate): string | undefined {
  const misread = javaName(raw, (tag, bytes) => {
    const [text, asUtf8] = [decodeText(tag, bytes), bytes.toString()];
    // Otherwise characters of two bytes could be chosen to spell the name of another client.
    const isDisguise = tag === tags.bmpString && !/[\0\ufffd]/.test(asUtf8);
    return text === undefined || isDisguise ? text : asUtf8;
  });
  return misread === javaName(raw, decodeText) ? undefined : misread;
}

/** Undefined if Java takes this type for no text. */
type Decode = (tag: number, bytes: Buffer) => string | undefined;

/** As `X500Principal.getName()` writes it. Undefined unless the certificate is in DER. */
function javaName(certificate: Uint8Array, decode: Decode): string | undefined {
  const fields = new DerReader(certificate).enter()?.enter();
  if (!fields?.skipOptional(constructedTag(0))) return undefined;
  // The serial number, the algorithm, the issuer and the validity precede the subject.
  for (let count = 0; count < 4; count++) if (fields.readElement() === undefined) return undefined;
  const readPart = (name: DerReader) =>
    name
      .enter(tags.set)
      ?.readAll((part) => readAttribute(part, decode))
      ?.join('+');
  return fields.enter()?.readAll(readPart)?.reverse().join(',');
}

function readAttribute(part: DerReader, decode: Decode): string | undefined {
  const attribute = part.enter();
  const type = attribute?.readObjectIdentifier();
  const value = attribute?.readElement();
  if (type === undefined || value === undefined) return undefined;
  const keyword = keywords[type];
  const content = Buffer.from(new DerReader(value).read()!);
  const text = keyword === undefined ? undefined : decode(value[0]!, content);
  const written = text === undefined ? `#${Buffer.from(value).toString('hex')}` : escapeText(text);
  return `${keyword ?? type}=${written}`;
}

function decodeText(tag: number, bytes: Buffer): string | undefined {
  switch (tag) {
    case tags.utf8String:
      return bytes.toString();
    case tags.bmpString:
      return bytes.length % 2 === 0 ? Buffer.from(bytes).swap16().toString('utf16le') : undefined;
    case tags.printableString:
    case tags.t61String:
    case tags.ia5String:
    case generalStringTag:
      return bytes.toString('latin1');
    default:
      return undefined;
  }
}

function escapeText(text: string): string {
  const escaped = text.replace(/[,=+<>#;"\\]/g, '\\$&').replaceAll('\0', '\\00');
  const characters = [...escaped];
  const isKept = (character: string): boolean => character !== ' ' && character !== '\r';
  const [first, last] = [characters.findIndex(isKept), characters.findLastIndex(isKept)];
  return characters.map((each, at) => (at < first || at > last ? `\\${each}` : each)).join('');
}
