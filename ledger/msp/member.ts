/** A certificate that claims to belong to an organisation, and what is known about it. */
import type { VerificationKey } from '../crypto-interface.ts';
import { equalBytes } from '../protobuf.ts';
import type { Chain } from '../x509/chain.ts';
import { organizationalUnit, valuesOf } from '../x509/distinguished-name.ts';
import { ByteCache } from './byte-cache.ts';
import type { CertificateAuthorities, SanitizedCertificate } from './certificate-authorities.ts';
import type { NodeRole } from './msp-config.ts';
import type { AssignedOus, OrganizationalUnits } from './organizational-units.ts';
import { type PrincipalCandidate, principalError } from './principal.ts';

/** The organisation, as its members need it. */
export interface Organization {
  readonly id: string;
  readonly authorities: CertificateAuthorities;
  readonly organizationalUnits: OrganizationalUnits;
  readonly hasAllRoles: boolean;
  readonly isLimited: boolean;
  readonly acceptsEd25519: boolean;
  isNamedAdmin(certificate: Uint8Array): boolean;
  /** The member in a principal; undefined if it is none of this organisation. */
  principalMember(identity: Uint8Array): Member | undefined;
}

/** Verdicts on principals that are kept. Longer principals are certificates, and quickly compared. */
const principalsMax = 64;
const principalBytesMax = 256;

export class Member implements PrincipalCandidate {
  readonly mspId: string;
  readonly certificate: Uint8Array;
  readonly key: VerificationKey;
  readonly notAfterMs: number;
  readonly hasAllRoles: boolean;
  readonly #organization: Organization;
  readonly #sanitized: SanitizedCertificate;
  readonly #principals = new ByteCache<boolean>(principalsMax);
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
    this.hasAllRoles = organization.hasAllRoles;
    this.#organization = organization;
    this.#sanitized = sanitized;
  }

  validate(): string | undefined {
    if (this.#error === null) this.#error = this.#validate();
    return this.#error;
  }

  satisfies(principal: Uint8Array): boolean {
    const known = this.#principals.get(principal);
    if (known !== undefined) return known;
    const isSatisfied = this.principalError(principal) === undefined;
    if (principal.length <= principalBytesMax) this.#principals.set(principal, isSatisfied);
    return isSatisfied;
  }

  /** Returns why the principal is not satisfied. */
  principalError(principal: Uint8Array): string | undefined {
    return principalError(this, principal, this.#organization.isLimited);
  }

  isNamedAdmin(): boolean {
    return this.#organization.isNamedAdmin(this.certificate);
  }

  roleError(role: NodeRole): string | undefined {
    return this.#organization.organizationalUnits.roleError(this.#ous(), role);
  }

  organizationalUnitError(name: string, certifiersId: Uint8Array): string | undefined {
    const assigned = this.#ous();
    const isAssigned =
      assigned.names.includes(name) && equalBytes(assigned.certifiersId, certifiersId);
    return isAssigned ? undefined : 'The identities do not match';
  }

  identityError(identity: Uint8Array): string | undefined {
    const other = this.#organization.principalMember(identity);
    if (other === undefined) return 'invalid identity principal, not a certificate';
    const isSame = equalBytes(other.certificate, this.certificate);
    return isSame ? this.validate() : 'The identities do not match';
  }

  #validate(): string | undefined {
    const { authorities, organizationalUnits, acceptsEd25519 } = this.#organization;
    const { algorithm } = this.key;
    if (algorithm === 'rsa' || (algorithm === 'ed25519' && !acceptsEd25519))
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
