/**
 * Name constraints: an authority may be limited to certificates for some hosts, addresses and URIs
 * (RFC 5280, 4.2.1.10).
 */

import { constructedTag, contextTag, DerReader, decodeLatin1, isAscii } from '../../der.ts';
import { empty } from '../../protobuf.ts';
import {
  countNames,
  createNameLists,
  isDomainConstraint,
  isDomainName,
  isIpAddress,
  type NameLists,
  parseMailAddress,
} from './alternative-names.ts';

type Subtrees = NameLists & {
  /** True if there is no constraint of any kind. */
  readonly isEmpty: boolean;
  /** True if some constraint is of another kind. */
  hasUnhandled: boolean;
};

export type NameConstraints = { readonly permitted: Subtrees; readonly excluded: Subtrees };

const malformed = 'invalid NameConstraints extension';

/** Returns the reason if the constraints are malformed. */
export function readNameConstraints(reader: DerReader): NameConstraints | string {
  const list = reader.enter();
  if (list === undefined || !reader.isEmpty) return malformed;
  const permitted = readSubtrees(list, constructedTag(0));
  if (typeof permitted === 'string') return permitted;
  const excluded = readSubtrees(list, constructedTag(1));
  if (typeof excluded === 'string') return excluded;
  if (!list.isEmpty) return malformed;
  const isEmpty = permitted.isEmpty && excluded.isEmpty;
  return isEmpty ? 'empty name constraints extension' : { permitted, excluded };
}

/** Reads a list that may be absent. */
function readSubtrees(list: DerReader, tag: number): Subtrees | string {
  const items = list.tag === tag ? list.enter(tag) : new DerReader(empty);
  if (items === undefined) return malformed;
  const subtrees: Subtrees = {
    ...createNameLists(),
    isEmpty: items.isEmpty,
    hasUnhandled: false,
  };
  while (!items.isEmpty) {
    const result = readSubtree(items.enter(), subtrees);
    if (typeof result === 'string') return result;
    subtrees.hasUnhandled ||= !result;
  }
  return subtrees;
}

/** Returns the reason if the constraint is malformed, or false if it is of another kind. */
function readSubtree(item: DerReader | undefined, into: Subtrees): string | boolean {
  const tag = item?.tag;
  const value = item?.read();
  if (value === undefined) return malformed;
  if (tag === contextTag(7)) {
    if (value.length !== 8 && value.length !== 32)
      return `IP constraint contained value of length ${value.length}`;
    if (!isMask(value.subarray(value.length / 2))) return 'IP constraint contained invalid mask';
    into.ipAddresses.push(value);
    return true;
  }
  const text = decodeLatin1(value);
  const quoted = JSON.stringify(text);
  switch (tag) {
    case contextTag(1):
      if (text.includes('@') ? !parseMailAddress(text) : !isDomainConstraint(text))
        return `failed to parse rfc822Name constraint ${quoted}`;
      into.emails.push(text);
      break;
    case contextTag(2):
      if (!isDomainConstraint(text)) return `failed to parse dnsName constraint ${quoted}`;
      into.dnsNames.push(text);
      break;
    case contextTag(6):
      if (!isDomainConstraint(text) || isIpAddress(text))
        return `failed to parse URI constraint ${quoted}`;
      into.uriHosts.push(text);
      break;
    default:
      return false;
  }
  return isAscii(value) || 'invalid constraint value';
}

/** True if the mask is ones followed by zeros. */
function isMask(mask: Uint8Array): boolean {
  const bits = Array.from(mask, (byte) => byte.toString(2).padStart(8, '0')).join('');
  return /^1*0*$/.test(bits);
}

/** Maximum number of comparisons between names and constraints. */
const comparisonsMax = 250_000;

/** Returns why the constraints forbid one of the names; undefined if they allow all. */
export function findForbiddenName(
  { permitted, excluded }: NameConstraints,
  names: NameLists,
): string | undefined {
  if ((countNames(permitted) + countNames(excluded)) * countNames(names) > comparisonsMax)
    return 'too many names and constraints';
  for (const address of names.ipAddresses) {
    const fits = (constraint: Uint8Array) => isInNetwork(address, constraint);
    const reason = explain(permitted.ipAddresses, excluded.ipAddresses, fits);
    if (reason !== undefined) return `IP address "${address.join('.')}" ${reason}`;
  }
  for (const name of names.dnsNames) {
    if (!isDomainName(name)) return `cannot parse dnsName ${JSON.stringify(name)}`;
    const reason = explainDomain(permitted.dnsNames, excluded.dnsNames, name);
    if (reason !== undefined) return `DNS name ${JSON.stringify(name)} ${reason}`;
  }
  for (const hostWithPort of names.uriHosts) {
    const host = hostWithPort.replace(/:\d*$/, '');
    if (host === '' || isIpAddress(host))
      return `URI with host ${JSON.stringify(host)} cannot be matched against constraints`;
    const reason = explainDomain(permitted.uriHosts, excluded.uriHosts, host);
    if (reason !== undefined) return `URI with host ${JSON.stringify(host)} ${reason}`;
  }
  for (const email of names.emails) {
    const address = parseMailAddress(email);
    if (address === undefined) return `cannot parse rfc822Name ${JSON.stringify(email)}`;
    const fits = (constraint: string) => {
      const exact = parseMailAddress(constraint);
      if (exact === undefined) return isInDomain(address.domain, constraint);
      return exact.local === address.local && exact.domain === address.domain;
    };
    const reason = explain(permitted.emails, excluded.emails, fits);
    if (reason !== undefined) return `email address ${JSON.stringify(email)} ${reason}`;
  }
  return undefined;
}

function explain<Constraint>(
  permitted: readonly Constraint[],
  excluded: readonly Constraint[],
  isPermittedBy: (constraint: Constraint) => boolean,
  isExcludedBy = isPermittedBy,
): string | undefined {
  if (permitted.length > 0 && !permitted.some(isPermittedBy))
    return 'is not permitted by any constraint';
  return excluded.some(isExcludedBy) ? 'is excluded by a constraint' : undefined;
}

function explainDomain(
  permitted: readonly string[],
  excluded: readonly string[],
  name: string,
): string | undefined {
  const isPermittedBy = (constraint: string) => isInDomain(name, constraint);
  // A wildcard is excluded with any of the names that it stands for.
  const isExcludedBy = (constraint: string) =>
    isInDomain(name, constraint) || (name.startsWith('*') && parent(constraint) === parent(name));
  return explain(permitted, excluded, isPermittedBy, isExcludedBy);
}

/** The name from its first dot, in lower case. */
function parent(name: string): string {
  const dot = name.indexOf('.');
  return dot < 0 ? name.toLowerCase() : name.slice(dot).toLowerCase();
}

/** True for the domain itself, unless the constraint begins with a dot, and for names below it. */
function isInDomain(name: string, constraint: string): boolean {
  const [lower, domain] = [name.toLowerCase(), constraint.toLowerCase()];
  return (
    domain === '' ||
    lower === domain ||
    lower.endsWith(domain.startsWith('.') ? domain : `.${domain}`)
  );
}

function isInNetwork(address: Uint8Array, constraint: Uint8Array): boolean {
  const mask = constraint.subarray(address.length);
  return (
    constraint.length === 2 * address.length &&
    address.every(
      (byte, index) => ((byte ^ (constraint[index] as number)) & (mask[index] as number)) === 0,
    )
  );
}
