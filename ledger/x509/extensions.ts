/**
 * The extensions of a certificate that decide whether it may sign others, and for which names. An
 * extension that is malformed, critical by mistake, or there twice makes the certificate invalid.
 */

import { constructedTag, contextTag, DerReader, tags } from '../der.ts';
import { empty } from '../protobuf.ts';
import { toHex } from '../text.ts';
import { type AlternativeNames, readAlternativeNames } from './alternative-names.ts';
import { type NameConstraints, readNameConstraints } from './name-constraints.ts';

export type PolicyMapping = { readonly issuer: string; readonly subject: string };

export type Extensions = {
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
};

type Extension = { readonly value: Uint8Array; readonly isCritical: boolean };

/** Returns why the extension is malformed, or if it was handled. */
type Handler = (extension: Extension, into: Extensions) => string | boolean;

const handlers: Readonly<Record<string, Handler>> = {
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

export function noExtensions(): Extensions {
  return {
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
}

/** Returns the reason if an extension is malformed. */
export function readExtensions(list: DerReader): Extensions | string {
  const extensions = noExtensions();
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
    const result = handlers[id]?.({ value, isCritical }, extensions) ?? false;
    if (typeof result === 'string') return result;
    extensions.hasUnhandled ||= isCritical && !result;
  }
  return extensions;
}

function readSubjectKeyId({ value, isCritical }: Extension, into: Extensions): string | boolean {
  if (isCritical) return 'subject key identifier incorrectly marked critical';
  const id = new DerReader(value).read(tags.octetString);
  if (id === undefined) return 'invalid subject key identifier';
  into.subjectKeyId = id;
  return true;
}

function readKeyUsage({ value }: Extension, into: Extensions): string | boolean {
  const bits = new DerReader(value).readBitString();
  if (bits === undefined) return 'invalid key usage';
  for (let bit = 0; bit < 9; bit++) {
    const byte = bits.bytes[bit >> 3] ?? 0;
    into.keyUsage |= ((byte >> (7 - (bit & 7))) & 1) << bit;
  }
  return true;
}

function readSubjectAlternativeNames({ value }: Extension, into: Extensions): string | boolean {
  const names = readAlternativeNames(value);
  if (typeof names === 'string') return names;
  into.alternativeNames = names;
  return [names.dnsNames, names.emails, names.uriHosts, names.ipAddresses].flat().length > 0;
}

function readBasicConstraints({ value }: Extension, into: Extensions): string | boolean {
  const list = new DerReader(value).enter();
  const isCa = list?.tag === tags.boolean ? list.readBoolean() : false;
  const pathLengthMax = list?.tag === tags.integer ? list.readUint() : unlimited;
  if (list === undefined || isCa === undefined || pathLengthMax === undefined)
    return 'invalid basic constraints';
  into.basicConstraints = { isCa, pathLengthMax };
  return true;
}

function readConstraints({ value }: Extension, into: Extensions): string | boolean {
  const constraints = readNameConstraints(new DerReader(value));
  if (typeof constraints === 'string') return constraints;
  into.nameConstraints = constraints;
  return !constraints.permitted.hasUnhandled && !constraints.excluded.hasUnhandled;
}

/** Only checked: revocation lists are in the organisation's config. */
function readDistributionPoints({ value }: Extension): string | boolean {
  const list = new DerReader(value).enter();
  while (list !== undefined && !list.isEmpty) {
    const point = list.enter();
    const hasName = point?.tag === constructedTag(0);
    const names = hasName ? point.enter(constructedTag(0))?.enter(constructedTag(0)) : point;
    if (names === undefined || (hasName && !skipUris(names)))
      return 'invalid CRL distribution point';
  }
  return list !== undefined || 'invalid CRL distribution points';
}

function skipUris(names: DerReader): boolean {
  while (names.tag === contextTag(6)) if (names.read(contextTag(6)) === undefined) return false;
  return true;
}

function readPolicies({ value }: Extension, into: Extensions): string | boolean {
  const list = new DerReader(value).enter();
  const policies = new Set<string>();
  while (list !== undefined && !list.isEmpty) {
    const id = readPolicyId(list.enter());
    if (id === undefined || !isObjectIdentifier(id) || policies.has(id))
      return 'invalid certificate policies';
    policies.add(id);
  }
  into.policies = [...policies];
  return list !== undefined || 'invalid certificate policies';
}

function readPolicyMappings({ value }: Extension, into: Extensions): string | boolean {
  const list = new DerReader(value).enter();
  const mappings: PolicyMapping[] = [];
  while (list !== undefined && !list.isEmpty) {
    const pair = list.enter();
    const issuer = readPolicyId(pair);
    const subject = readPolicyId(pair);
    if (issuer === undefined || subject === undefined) return 'invalid policy mappings extension';
    mappings.push({ issuer, subject });
  }
  into.policyMappings = mappings;
  return list !== undefined || 'invalid policy mappings extension';
}

/** True if each part has its shortest form. `hex`: content of an object identifier. */
function isObjectIdentifier(hex: string): boolean {
  return /^(?:(?!80)(?:[89a-f].)*[0-7].)+$/.test(hex);
}

function readPolicyId(reader: DerReader | undefined): string | undefined {
  const id = reader?.read(tags.objectIdentifier);
  return id === undefined || id.length === 0 ? undefined : toHex(id);
}

function readAuthorityKeyId({ value, isCritical }: Extension, into: Extensions): string | boolean {
  if (isCritical) return 'authority key identifier incorrectly marked critical';
  const list = new DerReader(value).enter();
  const id = list?.tag === contextTag(0) ? list.read(contextTag(0)) : empty;
  if (list === undefined || id === undefined) return 'invalid authority key identifier';
  into.authorityKeyId = id;
  return true;
}

function readPolicyConstraints({ value }: Extension, into: Extensions): string | boolean {
  const list = new DerReader(value).enter();
  const read = (tag: number) => (list?.tag === tag ? readCount(list, tag) : unlimited);
  const requireExplicitPolicy = read(contextTag(0));
  const inhibitPolicyMapping = read(contextTag(1));
  const isMalformed = requireExplicitPolicy === undefined || inhibitPolicyMapping === undefined;
  if (list === undefined || isMalformed) return 'invalid policy constraints extension';
  into.requireExplicitPolicy = requireExplicitPolicy;
  into.inhibitPolicyMapping = inhibitPolicyMapping;
  return true;
}

/** An integer of up to 64 bits. A negative one is no limit. */
function readCount(reader: DerReader, tag?: number): number | undefined {
  const bytes = reader.readInteger(tag);
  if (bytes === undefined || bytes.length > 8) return undefined;
  const isNegative = (bytes[0] as number) >= 0x80;
  return isNegative ? unlimited : bytes.reduce((value, byte) => value * 256 + byte, 0);
}

function readExtendedKeyUsages({ value }: Extension, into: Extensions): string | boolean {
  const list = new DerReader(value).enter();
  const usages: string[] = [];
  while (list !== undefined && !list.isEmpty) {
    const usage = list.readObjectIdentifier();
    if (usage === undefined) return 'invalid extended key usages';
    usages.push(usage);
  }
  into.extendedKeyUsages = usages;
  return list !== undefined || 'invalid extended key usages';
}

function readInhibitAnyPolicy({ value }: Extension, into: Extensions): string | boolean {
  const count = readCount(new DerReader(value));
  if (count === undefined) return 'invalid inhibit any policy extension';
  into.inhibitAnyPolicy = count;
  return true;
}

/** Only checked. */
function readAuthorityInfoAccess({ value, isCritical }: Extension): string | boolean {
  if (isCritical) return 'authority info access incorrectly marked critical';
  const list = new DerReader(value).enter();
  while (list !== undefined && !list.isEmpty) {
    const access = list.enter();
    const method = access?.readObjectIdentifier();
    if (method === undefined || !access?.skipOptional(contextTag(6)))
      return 'invalid authority info access';
  }
  return list !== undefined || 'invalid authority info access';
}
