/** A certificate that claims to belong to an organisation, and what is known about it. */

import { ByteCache } from '../../byte-cache.ts';
import type { VerificationKey } from '../../crypto-interface.ts';
import { decodeUtf8, equalBytes, getBytes, getRepeatedBytes, getUint } from '../../protobuf.ts';
import { proto } from '../../protobuf-fields.ts';
import { readMessage } from '../../protobuf-messages.ts';
import type { Chain } from '../x509/chain.ts';
import { organizationalUnit, valuesOf } from '../x509/distinguished-name.ts';
import type { CertificateAuthorities, SanitizedCertificate } from './certificate-authorities.ts';
import { isWellFormed, type NodeRole } from './msp-config.ts';
import type { AssignedOus, NodeOuRules, OrganizationalUnits } from './organizational-units.ts';
import { mspRoles, principalKinds } from './principal.ts';

/** The rules that depend on the capabilities of the channel. */
export type MspRules = {
  readonly nodeOus: NodeOuRules;
  /** True if principals can be combined, and can require a known signer. */
  readonly combinesPrincipals: boolean;
  readonly acceptsEd25519: boolean;
};

/** The organisation, as its members need it. */
export interface Organization {
  readonly id: string;
  readonly authorities: CertificateAuthorities;
  readonly organizationalUnits: OrganizationalUnits;
  readonly rules: MspRules;
  readonly principalMembers: ByteCache<Member | undefined>;
  isNamedAdmin(certificate: Uint8Array): boolean;
}

/** Verdicts on principals that are kept. Longer principals are certificates, and quickly compared. */
const cacheLimits = { entriesMax: 64, keyBytesMax: 256 };

export class Member {
  readonly mspId: string;
  /** In DER, with a low s in its signature. */
  readonly certificate: Uint8Array;
  /** Verifies signatures of this identity, by the rules of its organisation. */
  readonly key: VerificationKey;
  readonly notAfterMs: number;
  readonly #organization: Organization;
  readonly #sanitized: SanitizedCertificate;
  readonly #principals = new ByteCache(cacheLimits, (principal) =>
    satisfiesAll(principal, this.#organization.rules.combinesPrincipals, (kind, content) =>
      this.#satisfiesOne(kind, content),
    ),
  );
  #chain: Chain | string | undefined;
  #assignedOus: AssignedOus | undefined;
  /** `null` as long as the certificate was not validated. */
  #error: string | undefined | null = null;

  constructor(organization: Organization, sanitized: SanitizedCertificate, key: VerificationKey) {
    const { der, notAfterMs } = sanitized.certificate;
    this.mspId = organization.id;
    this.certificate = der;
    this.key = key;
    this.notAfterMs = notAfterMs;
    this.#organization = organization;
    this.#sanitized = sanitized;
  }

  /** Undefined if the certificate is valid in its organisation, else the reason. Cached. */
  validate(): string | undefined {
    if (this.#error === null) this.#error = this.#validate();
    return this.#error;
  }

  /** True if the identity is what the msp.MSPPrincipal requires. Cached. */
  satisfies(principal: Uint8Array): boolean {
    return this.#principals.get(principal);
  }

  roleError(role: NodeRole): string | undefined {
    return this.#organization.organizationalUnits.roleError(this.#ous(), role);
  }

  #satisfiesOne(kind: number, content: Uint8Array): boolean {
    if (kind === principalKinds.identity) {
      const other = this.#organization.principalMembers.get(content);
      const isSame = other !== undefined && equalBytes(other.certificate, this.certificate);
      return isSame && this.validate() === undefined;
    }
    if (!isWellFormed(content)) return false;
    // X.509 has no anonymous identities, only nominal ones.
    if (kind === principalKinds.anonymity)
      return (getUint(content, proto.MSPIdentityAnonymity.anonymityType) | 0) === 0;
    if (decodeUtf8(getBytes(content, proto.MSPRole.mspIdentifier)) !== this.mspId) return false;
    if (kind === principalKinds.role)
      return this.#hasRole(getUint(content, proto.MSPRole.role) | 0);
    return kind === principalKinds.organizationalUnit && this.#isInUnit(content);
  }

  #hasRole(number: number): boolean {
    const role = mspRoles[number];
    if (role === undefined) return false;
    if (role === 'admin' && this.#organization.isNamedAdmin(this.certificate)) return true;
    if ((role === 'admin' || role === 'orderer') && this.#organization.rules.nodeOus !== 'all')
      return false;
    if (this.validate() !== undefined) return false;
    return role === 'member' || this.roleError(role) === undefined;
  }

  /** `unit`: msp.OrganizationUnit */
  #isInUnit(unit: Uint8Array): boolean {
    const { organizationalUnitIdentifier, certifiersIdentifier } = proto.OrganizationUnit;
    const name = decodeUtf8(getBytes(unit, organizationalUnitIdentifier));
    if (name === undefined || this.validate() !== undefined) return false;
    const { names, certifiersId } = this.#ous();
    return names.includes(name) && equalBytes(certifiersId, getBytes(unit, certifiersIdentifier));
  }

  #validate(): string | undefined {
    const { authorities, organizationalUnits, rules } = this.#organization;
    const { algorithm } = this.key;
    if (algorithm === 'rsa' || (algorithm === 'ed25519' && !rules.acceptsEd25519))
      return `could not validate identity's public key algorithm: ${algorithm === 'rsa' ? 'RSA' : 'Ed25519'} is not supported`;
    const chain = this.#findChain();
    if (typeof chain === 'string') return `could not obtain certification chain: ${chain}`;
    const revocation = authorities.revocationError(chain);
    if (revocation !== undefined)
      return `could not validate identity against certification chain: ${revocation}`;
    const reason = organizationalUnits.error(this.#ous());
    return reason && `could not validate identity's OUs: ${reason}`;
  }

  #findChain(): Chain | string {
    this.#chain ??= this.#organization.authorities.chainOf(this.#sanitized);
    return this.#chain;
  }

  /** None if the certificate has no valid chain. */
  #ous(): AssignedOus {
    if (this.#assignedOus === undefined) {
      const chain = this.#findChain();
      const [{ subjectName }, ...issuers] =
        typeof chain === 'string' ? [{ subjectName: [] }] : chain;
      this.#assignedOus = {
        names: valuesOf(subjectName, organizationalUnit),
        certifiersId: this.#organization.authorities.certifiersId(issuers),
      };
    }
    return this.#assignedOus;
  }
}

/**
 * True if the principal is well-formed, and all that it combines are satisfied. `mayCombine`: false for
 * MSP levels below v1.3, which support neither combined principals nor anonymity.
 */
function satisfiesAll(
  principal: Uint8Array,
  mayCombine: boolean,
  isSatisfied: (kind: number, content: Uint8Array) => boolean,
): boolean {
  // Principals can be nested to any depth.
  const waiting = [principal];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const { principalClassification, principal: content } = readMessage('MSPPrincipal', next);
    const kind = principalClassification | 0;
    if (!isWellFormed(next) || (!mayCombine && kind >= principalKinds.anonymity)) return false;
    if (kind === principalKinds.combined) {
      const parts = getRepeatedBytes(content, proto.CombinedPrincipal.principals);
      if (parts.length === 0) return false;
      for (const part of parts.reverse()) waiting.push(part);
    } else if (!isSatisfied(kind, content)) return false;
  }
  return true;
}
