/** Distinguished names: of the subject and of the issuer of a certificate. */
import { type DerReader, decodeLatin1, isAscii, tags } from '../../der.ts';
import { decodeUtf8 } from '../../protobuf.ts';

export type NameAttribute = { readonly type: string; readonly value: string };

/** Undefined if the name is malformed. */
export function readName(reader: DerReader): NameAttribute[] | undefined {
  const sets = reader.enter()?.readAll((name) => name.enter(tags.set)?.readAll(readAttribute));
  return sets?.flat();
}

function readAttribute(set: DerReader): NameAttribute | undefined {
  const attribute = set.enter();
  const type = attribute?.readObjectIdentifier();
  const tag = attribute?.tag;
  const content = attribute?.read();
  const value = content && decodeText(tag, content);
  return type === undefined || value === undefined ? undefined : { type, value };
}

/** Undefined if the text has characters that its type does not allow, or another type. */
function decodeText(tag: number | undefined, bytes: Uint8Array): string | undefined {
  switch (tag) {
    case tags.utf8String:
      return decodeUtf8(bytes);
    case tags.printableString:
      // '*' and '&' are not in the standard, but occur.
      return matching(/^[A-Za-z0-9 '()*+,\-./:=?&]*$/, decodeLatin1(bytes));
    case tags.ia5String:
      return isAscii(bytes) ? decodeLatin1(bytes) : undefined;
    case tags.numericString:
      return matching(/^[0-9 ]*$/, decodeLatin1(bytes));
    case tags.t61String:
      return decodeLatin1(bytes);
    case tags.bmpString:
      return decodeBmp(bytes);
    default:
      return undefined;
  }
}

function matching(pattern: RegExp, text: string): string | undefined {
  return pattern.test(text) ? text : undefined;
}

/** Two bytes for each character, without surrogates and noncharacters, and a zero at the end. */
function decodeBmp(bytes: Uint8Array): string | undefined {
  if (bytes.length % 2 !== 0) return undefined;
  let text = '';
  for (let at = 0; at < bytes.length; at += 2) {
    const code = (bytes[at] as number) * 256 + (bytes[at + 1] as number);
    if (code === 0 && at + 2 === bytes.length) break;
    const isNoncharacter = code >= 0xfffe || (code >= 0xfdd0 && code <= 0xfdef);
    if (isNoncharacter || (code >= 0xd800 && code <= 0xdfff)) return undefined;
    text += String.fromCharCode(code);
  }
  return text;
}

/** All values of one type, in their order. */
export function valuesOf(name: readonly NameAttribute[], type: string): string[] {
  return name.filter((attribute) => attribute.type === type).map(({ value }) => value);
}

/** Object identifiers of attributes. */
export const commonName = '2.5.4.3';
export const organization = '2.5.4.10';
export const organizationalUnit = '2.5.4.11';

/** The short names of attributes, in the order in which Go prints them. */
const shortNames: readonly (readonly [string, string])[] = [
  ['2.5.4.5', 'SERIALNUMBER'],
  [commonName, 'CN'],
  [organizationalUnit, 'OU'],
  [organization, 'O'],
  ['2.5.4.17', 'POSTALCODE'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.6', 'C'],
];

/** The name as error messages show it, for example `CN=ca.example.com,O=Example,C=US`. */
export function formatName(name: readonly NameAttribute[]): string {
  return shortNames
    .map(([type, shortName]) => {
      const values = valuesOf(name, type).map((value) => `${shortName}=${escapeValue(value)}`);
      return values.join('+');
    })
    .filter((part) => part !== '')
    .join(',');
}

function escapeValue(value: string): string {
  return value.replace(/[,+"\\<>;]|^[ #]| $/g, '\\$&');
}
