/**
 * Organizational units (OUs) in the subject of a certificate. An organisation can require one of a
 * list, and can make OUs stand for roles (NodeOUs): client, peer, admin and orderer.
 */

import { toHex } from '../../../base/text.ts';
import { equalBytes } from '../../protobuf.ts';
import type { CertificateAuthorities } from './certificate-authorities.ts';
import {
  type FabricMspConfig,
  type NodeRole,
  nodeRoles,
  type OuIdentifier,
  roleField,
} from './msp-config.ts';

/** The NodeOUs that an MSP level supports. */
export type NodeOuRules = 'none' | 'client and peer' | 'all';

/** The OUs of one certificate, all assigned by the same authorities. */
export type AssignedOus = { readonly names: readonly string[]; readonly certifiersId: Uint8Array };

type RequiredOu = { readonly name: string; readonly certifiersId: Uint8Array | undefined };

export class OrganizationalUnits {
  readonly #mspId: string;
  readonly #rules: NodeOuRules;
  /** Of these, an identity must have one, unless there are none. */
  readonly #required: readonly RequiredOu[];
  readonly #roles: ReadonlyMap<NodeRole, RequiredOu>;
  /** True if an identity must have exactly one role. */
  readonly hasRoles: boolean;

  /** Throws if an authority is unknown. */
  constructor(
    { name, organizationalUnitIdentifiers, fabricNodeOus: nodeOus }: FabricMspConfig,
    rules: NodeOuRules,
    authorities: CertificateAuthorities,
  ) {
    const require = ({ organizationalUnitIdentifier, certificate }: OuIdentifier): RequiredOu => ({
      name: organizationalUnitIdentifier,
      certifiersId: certificate.length === 0 ? undefined : authorities.certifiersIdOf(certificate),
    });
    this.#mspId = name;
    this.#rules = rules;
    this.#required = organizationalUnitIdentifiers.map((ou) => ({
      name: ou.organizationalUnitIdentifier,
      certifiersId: authorities.certifiersIdOf(ou.certificate),
    }));
    if (rules === 'client and peer' && nodeOus !== undefined) {
      if (!nodeOus.clientOuIdentifier?.organizationalUnitIdentifier)
        throw new Error('Failed setting up NodeOUs. ClientOU must be different from nil.');
      if (!nodeOus.peerOuIdentifier?.organizationalUnitIdentifier)
        throw new Error('Failed setting up NodeOUs. PeerOU must be different from nil.');
    }
    this.#roles = new Map(
      knownRoles[rules].flatMap((role) => {
        const ou = nodeOus?.[roleField(role)];
        return ou === undefined ? [] : [[role, require(ou)] as const];
      }),
    );
    this.hasRoles = Boolean(nodeOus?.enable) && this.#roles.size > 0;
  }

  hasRoleOu(role: NodeRole): boolean {
    return this.#roles.has(role);
  }

  /** Returns why the OUs of a valid certificate make it invalid in this organisation. */
  error(assigned: AssignedOus): string | undefined {
    return (
      this.#missingError(assigned) ?? (this.hasRoles ? this.#ambiguityError(assigned) : undefined)
    );
  }

  /** Returns why the OUs do not stand for the role. */
  roleError({ names }: AssignedOus, role: NodeRole): string | undefined {
    if (!this.hasRoles) return 'NodeOUs not activated. Cannot tell apart identities.';
    const ou = this.#roles.get(role);
    const title = role.toUpperCase();
    if (ou === undefined)
      return `cannot test for classification, node ou for type [${title}], not defined, msp: [${this.#mspId}]`;
    if (names.includes(ou.name)) return undefined;
    return `The identity does not contain OU [${title}], MSP: [${this.#mspId}]`;
  }

  #missingError(assigned: AssignedOus): string | undefined {
    const isAssigned = ({ name, certifiersId }: RequiredOu) =>
      assigned.names.includes(name) &&
      equalBytes(certifiersId as Uint8Array, assigned.certifiersId);
    if (this.#required.length === 0 || this.#required.some(isAssigned)) return undefined;
    return assigned.names.length === 0
      ? 'the identity certificate does not contain an Organizational Unit (OU)'
      : `none of the identity's organizational units ${format(assigned)} are in MSP ${this.#mspId}`;
  }

  #ambiguityError(assigned: AssignedOus): string | undefined {
    let count = 0;
    for (const name of assigned.names) {
      const ou = [...this.#roles.values()].findLast((role) => role.name === name);
      if (ou === undefined) continue;
      if (ou.certifiersId && !equalBytes(ou.certifiersId, assigned.certifiersId))
        return `certifiersIdentifier does not match: ${format(assigned)}, MSP: [${this.#mspId}]`;
      if (++count > 1) break;
    }
    if (count === 1) return undefined;
    const [none, several] = roleErrors[this.#rules === 'none' ? 'all' : this.#rules];
    return `the identity ${count === 0 ? none : several}. OUs: ${format(assigned)}, MSP: [${this.#mspId}]`;
  }
}

const knownRoles: Readonly<Record<NodeOuRules, readonly NodeRole[]>> = {
  none: [],
  'client and peer': ['client', 'peer'],
  all: nodeRoles,
};

/** For an identity without a role, and for one with several. */
const roleErrors = {
  'client and peer': [
    'does not have an OU that resolves to client or peer',
    'must be a client or a peer identity to be valid, not a combination of them',
  ],
  all: [
    'does not have an OU that resolves to client, peer, orderer, or admin role',
    'must have a client, a peer, an orderer, or an admin OU role to be valid, not a combination of them',
  ],
};

function format({ names, certifiersId }: AssignedOus): string {
  const id = toHex(certifiersId.subarray(0, 8)).toUpperCase();
  return `[${names.map((name) => `${name}(${id})`).join(' ')}]`;
}
