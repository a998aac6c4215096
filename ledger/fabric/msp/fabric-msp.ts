/**
 * One organisation, as Fabric's membership service provider (MSP) defines it: which certificates are
 * its members, and in which roles. Errors have Fabric's words.
 */

import { ByteCache } from '../../byte-cache.ts';
import type { RsaKey } from '../../crypto/rsa.ts';
import { parseLowSignature } from '../../crypto/strict-ecdsa.ts';
import type {
  CertificateCrypto,
  CertificateKey,
  HashAlgorithm,
  VerificationKey,
} from '../../crypto-interface.ts';
import { decodeUtf8, equalBytes, getBytes, getRepeatedBytes, getUint } from '../../protobuf.ts';
import { proto } from '../../protobuf-fields.ts';
import { readMessage } from '../../protobuf-messages.ts';
import { parseDeferringKey } from '../x509/certificate.ts';
import type { Chain } from '../x509/chain.ts';
import { organizationalUnit, valuesOf } from '../x509/distinguished-name.ts';
import { parseRevocationList } from '../x509/revocation-list.ts';
import {
  CertificateAuthorities,
  orThrow,
  parsePem,
  type SanitizedCertificate,
} from './certificate-authorities.ts';
import {
  decodeMspConfig,
  type FabricMspConfig,
  isWellFormed,
  type NodeRole,
} from './msp-config.ts';
import { type AssignedOus, type NodeOuRules, OrganizationalUnits } from './organizational-units.ts';
import { mspRoles, principalKinds } from './principal.ts';

/** The rules that depend on the capabilities of the channel. */
export type MspRules = {
  readonly nodeOus: NodeOuRules;
  /** True if principals can be combined, and can require a known signer. */
  readonly combinesPrincipals: boolean;
  readonly acceptsEd25519: boolean;
};

const hashFunctions: ReadonlyMap<string, HashAlgorithm> = new Map([
  ['SHA256', 'sha256'],
  ['SHA384', 'sha384'],
  ['SHA3_256', 'sha3-256'],
  ['SHA3_384', 'sha3-384'],
]);

/** Identities in principals that are kept: those of the consenters, for the most part. */
const principalMembersMax = 256;

export class FabricMsp {
  readonly id: string;
  readonly tlsRoots: readonly Uint8Array[];
  readonly tlsIntermediates: readonly Uint8Array[];
  readonly authorities: CertificateAuthorities;
  readonly organizationalUnits: OrganizationalUnits;
  readonly rules: MspRules;
  readonly #crypto: CertificateCrypto;
  readonly #signatureHashFamily: string;
  readonly #admins: readonly Member[];
  /** The member that a principal names by its msp.SerializedIdentity; undefined if it is none of this organisation. */
  readonly principalMembers = new ByteCache(
    { entriesMax: principalMembersMax },
    (identity): Member | undefined => {
      const isOwn = decodeUtf8(getBytes(identity, proto.SerializedIdentity.mspid)) === this.id;
      return isOwn ? this.member(getBytes(identity, proto.SerializedIdentity.idBytes)) : undefined;
    },
  );

  /** `bytes`: msp.FabricMSPConfig. Throws if the config is invalid. */
  constructor(crypto: CertificateCrypto, bytes: Uint8Array, rules: MspRules) {
    const config = decodeMspConfig(bytes);
    if (config === undefined) throw new Error('failed unmarshalling fabric msp config');
    this.#crypto = crypto;
    this.rules = rules;
    this.id = config.name;
    this.tlsRoots = config.tlsRootCerts;
    this.tlsIntermediates = config.tlsIntermediateCerts;
    this.#signatureHashFamily = config.cryptoConfig?.signatureHashFamily || 'SHA2';
    this.authorities = readAuthorities(crypto, config);
    if (config.signingIdentity) throw new Error('KeyMaterial not found in SigningIdentityInfo');
    this.authorities.checkTlsAuthorities(this.tlsRoots, this.tlsIntermediates);
    this.organizationalUnits = new OrganizationalUnits(config, rules.nodeOus, this.authorities);

    this.#admins = config.admins.map((pem) => orThrow(this.#member(pem)));
    this.#checkAdmins();
  }

  /** The member with this certificate in PEM; undefined if it cannot be one. Not yet validated. */
  member(pem: Uint8Array): Member | undefined {
    const member = this.#member(pem);
    return typeof member === 'string' ? undefined : member;
  }

  /** True if the config contains this certificate as an administrator's. */
  isNamedAdmin(certificate: Uint8Array): boolean {
    return this.#admins.some((admin) => equalBytes(admin.certificate, certificate));
  }

  /** Returns the reason if the certificate cannot be a member's. */
  #member(pem: Uint8Array): Member | string {
    const parsed = parsePem(this.#crypto, pem, parseDeferringKey);
    if (typeof parsed === 'string') return parsed;
    const sanitized = this.authorities.sanitize(parsed);
    if (typeof sanitized === 'string') return sanitized;
    const { key } = sanitized.certificate;
    if (key.algorithm === 'invalid') return 'x509: invalid public key';
    if (key.algorithm === 'unsupported')
      return "Certificate's public key type not recognized. Supported keys: [ECDSA, ED25519, RSA]";
    return new Member(this, sanitized, this.#signingKey(key));
  }

  /** The key for messages, whose hash function the organisation chooses. */
  #signingKey(key: CertificateKey | RsaKey): VerificationKey {
    if (key.algorithm === 'rsa') return { algorithm: 'rsa', verify: () => false };
    const { algorithm } = key;
    if (algorithm === 'ed25519' || this.#signatureHashFamily === 'SHA2') return key;
    const isKnown = this.#signatureHashFamily === 'SHA3';
    return {
      algorithm,
      verify(message, signature) {
        const isStrict = parseLowSignature(algorithm, signature) !== undefined;
        return isKnown && isStrict && key.verifyWith('sha3-256', message, signature);
      },
    };
  }

  #checkAdmins(): void {
    const { nodeOus } = this.rules;
    const { hasRoles } = this.organizationalUnits;
    const hasAdminOu = hasRoles && this.organizationalUnits.hasRoleOu('admin');
    if (nodeOus === 'all' && this.#admins.length === 0 && !hasAdminOu)
      throw new Error('administrators must be declared when no admin ou classification is set');
    for (const [index, admin] of this.#admins.entries()) {
      const invalidity = hasRoles ? undefined : admin.validate();
      const reason = hasRoles ? adminRoleError(admin, nodeOus) : invalidity && `: ${invalidity}`;
      if (reason !== undefined) throw new Error(`admin ${index} is invalid${reason}`);
    }
  }
}

function readAuthorities(
  crypto: CertificateCrypto,
  { cryptoConfig, revocationList, rootCerts, intermediateCerts }: FabricMspConfig,
): CertificateAuthorities {
  const name = cryptoConfig?.identityIdentifierHashFunction || 'SHA256';
  const hash = hashFunctions.get(name);
  if (hash === undefined)
    throw new Error(`failed getting hash function options: hash function not recognized [${name}]`);
  const revocationLists = revocationList.map((bytes) => {
    const list = parseRevocationList(bytes);
    if (list === undefined) throw new Error('could not parse RevocationList');
    return list;
  });
  return new CertificateAuthorities(crypto, hash, rootCerts, intermediateCerts, revocationLists);
}

/** With NodeOUs, an administrator must be a client, or have the administrators' unit. */
function adminRoleError(admin: Member, nodeOus: NodeOuRules): string | undefined {
  if (nodeOus === 'all') {
    const reasons = [admin.roleError('client'), admin.roleError('admin')];
    return reasons.includes(undefined) ? undefined : ` [${reasons.join(',')}]`;
  }
  const msp = `under this MSP [${admin.mspId}]`;
  const invalidity = admin.validate();
  if (invalidity !== undefined) return `: The identity is not valid ${msp}: ${invalidity}`;
  const reason = admin.roleError('client');
  return reason && `: The identity is not a [CLIENT] ${msp}: ${reason}`;
}

/** Verdicts on principals that are kept. Longer principals are certificates, and quickly compared. */
const cacheLimits = { entriesMax: 64, keyBytesMax: 256 };

/** A certificate that claims to belong to an organisation, and what is known about it. */
export class Member {
  readonly mspId: string;
  /** In DER, with a low s in its signature. */
  readonly certificate: Uint8Array;
  /** Verifies signatures of this identity, by the rules of its organisation. */
  readonly key: VerificationKey;
  readonly notAfterMs: number;
  readonly #organization: FabricMsp;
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

  constructor(organization: FabricMsp, sanitized: SanitizedCertificate, key: VerificationKey) {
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
