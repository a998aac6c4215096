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
import { decodeUtf8, equalBytes, getBytes } from '../../protobuf.ts';
import { proto } from '../../protobuf-fields.ts';
import { parseDeferringKey } from '../x509/certificate.ts';
import { parseRevocationList } from '../x509/revocation-list.ts';
import { CertificateAuthorities, parsePem } from './certificate-authorities.ts';
import { Member, type MspRules, type Organization } from './member.ts';
import { decodeMspConfig, type FabricMspConfig } from './msp-config.ts';
import { type NodeOuRules, OrganizationalUnits } from './organizational-units.ts';

const hashFunctions: ReadonlyMap<string, HashAlgorithm> = new Map([
  ['SHA256', 'sha256'],
  ['SHA384', 'sha384'],
  ['SHA3_256', 'sha3-256'],
  ['SHA3_384', 'sha3-384'],
]);

/** Identities in principals that are kept: those of the consenters, for the most part. */
const principalMembersMax = 256;

export class FabricMsp implements Organization {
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
  readonly principalMembers = new ByteCache({ entriesMax: principalMembersMax }, (identity) => {
    const isOwn = decodeUtf8(getBytes(identity, proto.SerializedIdentity.mspid)) === this.id;
    return isOwn ? this.member(getBytes(identity, proto.SerializedIdentity.idBytes)) : undefined;
  });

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

    this.#admins = config.admins.map((pem) => {
      const admin = this.#member(pem);
      if (typeof admin === 'string') throw new Error(admin);
      return admin;
    });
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
