/**
 * The extensions of a certificate that decide whether it may sign others, and for which names. An
 * extension that is malformed, critical by mistake, or there twice makes the certificate invalid.
 */

import { toHex } from '../../../base/text.ts';
import { constructedTag, contextTag, DerReader, tags } from '../../der.ts';
import { empty } from '../../protobuf.ts';
import { type AlternativeNames, countNames, readAlternativeNames } from './alternative-names.ts';
import { type NameConstraints, readNameConstraints } from './name-constraints.ts';

type PolicyMapping = { readonly issuer: string; readonly subject: string };

export type Extensions = Readonly<{
  /** True if the certificate has an unknown extension that is critical. */
  hasUnhandled: boolean;
  /** Absent without the extension basicConstraints. */
  basicConstraints?: { readonly isCa: boolean; readonly pathLengthMax: number };
  /** Bits by their number, digitalSignature first. 0 without the extension. */
  keyUsage: number;
  /** Object identifiers. */
  extendedKeyUsages: readonly string[];
  subjectKeyId?: Uint8Array;
  authorityKeyId: Uint8Array;
  alternativeNames?: AlternativeNames;
  nameConstraints?: NameConstraints;
  /** Content of object identifiers in hex. */
  policies: readonly string[];
  policyMappings: readonly PolicyMapping[];
  /** Number of certificates after which a policy is required, or mapping or any policy forbidden. */
  requireExplicitPolicy: number;
  inhibitPolicyMapping: number;
  inhibitAnyPolicy: number;
}>;

/** What one extension sets, or why it is malformed. `hasUnhandled` counts if it is critical. */
type Content = Partial<Extensions> | string;

const handlers: Readonly<Record<string, (value: Uint8Array, isCritical: boolean) => Content>> = {
  '2.5.29.14': readSubjectKeyId,
  '2.5.29.15': readKeyUsage,
  '2.5.29.17': readSubjectAlternativeNames,
  '2.5.29.19': readBasicConstraints,
  '2.5.29.30': readConstraints,
  '2.5.29.31': readDistributionPoints,
  '2.5.29.32': readPolicies,
  '2.5.29.33': readPolicyMappings,
  '2.5.29.35': readAuthorityKeyId,
  '2.5.29.36': readPolicyConstraints,
  '2.5.29.37': readExtendedKeyUsages,
  '2.5.29.54': readInhibitAnyPolicy,
  '1.3.6.1.5.5.7.1.1': readAuthorityInfoAccess,
};

const unlimited = Number.POSITIVE_INFINITY;

export const noExtensions: Extensions = {
  hasUnhandled: false,
  keyUsage: 0,
  extendedKeyUsages: [],
  authorityKeyId: empty,
  policies: [],
  policyMappings: [],
  requireExplicitPolicy: unlimited,
  inhibitPolicyMapping: unlimited,
  inhibitAnyPolicy: unlimited,
};

/** Returns the reason if an extension is malformed. */
export function readExtensions(list: DerReader): Extensions | string {
  let extensions = noExtensions;
  const seen = new Set<string>();
  while (!list.isEmpty) {
    const element = list.enter();
    const id = element?.readObjectIdentifier();
    const isCritical = element?.tag === tags.boolean ? element.readBoolean() : false;
    const value = element?.read(tags.octetString);
    if (id === undefined || isCritical === undefined || value === undefined)
      return 'malformed extension';
    if (seen.has(id)) return `certificate contains duplicate extension with OID "${id}"`;
    seen.add(id);
    const content = handlers[id]?.(value, isCritical) ?? { hasUnhandled: true };
    if (typeof content === 'string') return content;
    const hasUnhandled = extensions.hasUnhandled || (isCritical && content.hasUnhandled === true);
    extensions = { ...extensions, ...content, hasUnhandled };
  }
  return extensions;
}

function readSubjectKeyId(value: Uint8Array, isCritical: boolean): Content {
  if (isCritical) return 'subject key identifier incorrectly marked critical';
  const subjectKeyId = new DerReader(value).read(tags.octetString);
  return subjectKeyId ? { subjectKeyId } : 'invalid subject key identifier';
}

function readKeyUsage(value: Uint8Array): Content {
  const bits = new DerReader(value).readBitString();
  if (bits === undefined) return 'invalid key usage';
  let keyUsage = 0;
  for (let bit = 0; bit < 9; bit++) {
    const byte = bits.bytes[bit >> 3] ?? 0;
    keyUsage |= ((byte >> (7 - (bit & 7))) & 1) << bit;
  }
  return { keyUsage };
}

function readSubjectAlternativeNames(value: Uint8Array): Content {
  const names = readAlternativeNames(value);
  if (typeof names === 'string') return names;
  return { alternativeNames: names, hasUnhandled: countNames(names) === 0 };
}

function readBasicConstraints(value: Uint8Array): Content {
  const list = new DerReader(value).enter();
  const isCa = list?.tag === tags.boolean ? list.readBoolean() : false;
  const pathLengthMax = list?.tag === tags.integer ? list.readUint() : unlimited;
  if (list === undefined || isCa === undefined || pathLengthMax === undefined)
    return 'invalid basic constraints';
  return { basicConstraints: { isCa, pathLengthMax } };
}

function readConstraints(value: Uint8Array): Content {
  const nameConstraints = readNameConstraints(new DerReader(value));
  if (typeof nameConstraints === 'string') return nameConstraints;
  const { permitted, excluded } = nameConstraints;
  return { nameConstraints, hasUnhandled: permitted.hasUnhandled || excluded.hasUnhandled };
}

/** Only checked: revocation lists are in the organisation's config. */
function readDistributionPoints(value: Uint8Array): Content {
  const list = new DerReader(value).enter();
  while (list !== undefined && !list.isEmpty) {
    const point = list.enter();
    const hasName = point?.tag === constructedTag(0);
    const names = hasName ? point.enter(constructedTag(0))?.enter(constructedTag(0)) : point;
    if (names === undefined || (hasName && !skipUris(names)))
      return 'invalid CRL distribution point';
  }
  return list ? {} : 'invalid CRL distribution points';
}

function skipUris(names: DerReader): boolean {
  while (names.tag === contextTag(6)) if (names.read(contextTag(6)) === undefined) return false;
  return true;
}

function readPolicies(value: Uint8Array): Content {
  const policies = new DerReader(value).enter()?.readAll((list) => readPolicyId(list.enter()));
  const isValid = policies?.every(isObjectIdentifier) && new Set(policies).size === policies.length;
  return policies && isValid ? { policies } : 'invalid certificate policies';
}

function readPolicyMappings(value: Uint8Array): Content {
  const policyMappings = new DerReader(value).enter()?.readAll((list) => {
    const pair = list.enter();
    const issuer = readPolicyId(pair);
    const subject = readPolicyId(pair);
    return issuer === undefined || subject === undefined ? undefined : { issuer, subject };
  });
  return policyMappings ? { policyMappings } : 'invalid policy mappings extension';
}

/** True if each part has its shortest form. `hex`: content of an object identifier. */
function isObjectIdentifier(hex: string): boolean {
  return /^(?:(?!80)(?:[89a-f].)*[0-7].)+$/.test(hex);
}

function readPolicyId(reader: DerReader | undefined): string | undefined {
  const id = reader?.read(tags.objectIdentifier);
  return id === undefined || id.length === 0 ? undefined : toHex(id);
}

function readAuthorityKeyId(value: Uint8Array, isCritical: boolean): Content {
  if (isCritical) return 'authority key identifier incorrectly marked critical';
  const list = new DerReader(value).enter();
  const id = list?.tag === contextTag(0) ? list.read(contextTag(0)) : empty;
  return list && id ? { authorityKeyId: id } : 'invalid authority key identifier';
}

function readPolicyConstraints(value: Uint8Array): Content {
  const list = new DerReader(value).enter();
  const read = (tag: number) => (list?.tag === tag ? readCount(list, tag) : unlimited);
  const requireExplicitPolicy = read(contextTag(0));
  const inhibitPolicyMapping = read(contextTag(1));
  const isMalformed = requireExplicitPolicy === undefined || inhibitPolicyMapping === undefined;
  if (list === undefined || isMalformed) return 'invalid policy constraints extension';
  return { requireExplicitPolicy, inhibitPolicyMapping };
}

/** An integer of up to 64 bits. A negative one is no limit. */
function readCount(reader: DerReader, tag?: number): number | undefined {
  const bytes = reader.readInteger(tag);
  if (bytes === undefined || bytes.length > 8) return undefined;
  const isNegative = (bytes[0] as number) >= 0x80;
  return isNegative ? unlimited : bytes.reduce((value, byte) => value * 256 + byte, 0);
}

function readExtendedKeyUsages(value: Uint8Array): Content {
  const usages = new DerReader(value).enter()?.readAll((list) => list.readObjectIdentifier());
  return usages ? { extendedKeyUsages: usages } : 'invalid extended key usages';
}

function readInhibitAnyPolicy(value: Uint8Array): Content {
  const count = readCount(new DerReader(value));
  return count === undefined ? 'invalid inhibit any policy extension' : { inhibitAnyPolicy: count };
}

/** Only checked. */
function readAuthorityInfoAccess(value: Uint8Array, isCritical: boolean): Content {
  if (isCritical) return 'authority info access incorrectly marked critical';
  const methods = new DerReader(value).enter()?.readAll((list) => {
    const access = list.enter();
    const method = access?.readObjectIdentifier();
    return access?.skipOptional(contextTag(6)) ? method : undefined;
  });
  return methods ? {} : 'invalid authority info access';
}
