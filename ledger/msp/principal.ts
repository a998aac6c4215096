/**
 * Principals (msp.MSPPrincipal): what a policy requires of a signer. Errors have Fabric's words.
 */

import { getBytes, getRepeatedBytes, getUint } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { decodeUtf8 } from '../x509/text.ts';
import { isWellFormed, type NodeRole } from './msp-config.ts';

/** A signer, as principals see it. Methods return why it does not fit, or undefined. */
export interface PrincipalCandidate {
  readonly mspId: string;
  /** True if organizational units can make it an administrator or an orderer. */
  readonly hasAllRoles: boolean;
  /** True if the organisation's config contains its certificate as an administrator's. */
  isNamedAdmin(): boolean;
  validate(): string | undefined;
  roleError(role: NodeRole): string | undefined;
  organizationalUnitError(name: string, certifiersId: Uint8Array): string | undefined;
  /** `identity`: msp.SerializedIdentity. */
  identityError(identity: Uint8Array): string | undefined;
}

/** msp.MSPPrincipal.Classification */
export const principalKinds = {
  role: 0,
  organizationalUnit: 1,
  identity: 2,
  anonymity: 3,
  combined: 4,
};
const member = 0;
const roles: Readonly<Record<number, NodeRole>> = {
  1: 'admin',
  2: 'client',
  3: 'peer',
  4: 'orderer',
};

/**
 * Returns why the candidate does not satisfy the principal. `isLimited`: true for MSP levels below
 * v1.3, which support neither combined principals nor anonymity.
 */
export function principalError(
  candidate: PrincipalCandidate,
  principal: Uint8Array,
  isLimited: boolean,
): string | undefined {
  // Principals can be nested to any depth.
  const waiting = [principal];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const kind = getUint(next, proto.MSPPrincipal.principalClassification) | 0;
    const content = getBytes(next, proto.MSPPrincipal.principal);
    if (!isWellFormed(next)) return 'could not unmarshal MSPPrincipal';
    if (isLimited && kind >= principalKinds.anonymity) return `invalid principal type ${kind}`;
    if (kind === principalKinds.combined) {
      const parts = getRepeatedBytes(content, proto.CombinedPrincipal.principals);
      if (parts.length === 0) return 'No principals in CombinedPrincipal';
      for (const part of parts.reverse()) waiting.push(part);
      continue;
    }
    const reason = simpleError(candidate, kind, content);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

function simpleError(
  candidate: PrincipalCandidate,
  kind: number,
  content: Uint8Array,
): string | undefined {
  if (kind === principalKinds.identity) return candidate.identityError(content);
  if (!isWellFormed(content)) return 'could not unmarshal the content of the principal';
  switch (kind) {
    case principalKinds.role:
      return (
        foreignError(candidate, content) ??
        roleError(candidate, getUint(content, proto.MSPRole.role) | 0)
      );
    case principalKinds.organizationalUnit: {
      const name = decodeUtf8(
        getBytes(content, proto.OrganizationUnit.organizationalUnitIdentifier),
      );
      if (name === undefined) return 'could not unmarshal OrganizationUnit from principal';
      return (
        foreignError(candidate, content) ??
        candidate.validate() ??
        candidate.organizationalUnitError(
          name,
          getBytes(content, proto.OrganizationUnit.certifiersIdentifier),
        )
      );
    }
    case principalKinds.anonymity: {
      const type = getUint(content, proto.MSPIdentityAnonymity.anonymityType) | 0;
      if (type === 0) return undefined;
      return type === 1
        ? 'Principal is anonymous, but X.509 MSP does not support anonymous identities'
        : `Unknown principal anonymity type: ${type}`;
    }
    default:
      return `invalid principal type ${kind}`;
  }
}

function foreignError({ mspId }: PrincipalCandidate, content: Uint8Array): string | undefined {
  const expected = decodeUtf8(getBytes(content, proto.MSPRole.mspIdentifier));
  if (expected === mspId) return undefined;
  return `the identity is a member of a different MSP (expected ${expected}, got ${mspId})`;
}

function roleError(candidate: PrincipalCandidate, number: number): string | undefined {
  if (number === member) return candidate.validate();
  const role = roles[number];
  if (role === undefined || (role === 'orderer' && !candidate.hasAllRoles))
    return `invalid MSP role type ${number}`;
  if (role === 'admin') {
    if (candidate.isNamedAdmin()) return undefined;
    if (!candidate.hasAllRoles) return 'This identity is not an admin';
  }
  const msp = `under this MSP [${candidate.mspId}]`;
  const invalidity = candidate.validate();
  if (invalidity !== undefined) return `The identity is not valid ${msp}: ${invalidity}`;
  const reason = candidate.roleError(role);
  const title = role === 'admin' ? 'an admin' : `a [${role.toUpperCase()}]`;
  return reason && `The identity is not ${title} ${msp}: ${reason}`;
}
