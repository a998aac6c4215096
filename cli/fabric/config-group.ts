/** Builds groups of a first channel config, and the policies that Fabric's tools give them. */

import {
  type ConfigGroup,
  emptyGroup,
  type Policy,
  policyTypes,
} from '../../ledger/fabric/config-tree.ts';
import { encodeThreshold } from '../../ledger/fabric/encode-policy.ts';
import { concat, empty, messageField, textField, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';

/** The policy that changes an element. */
const modPolicy = 'Admins';

type Content = {
  readonly groups?: Readonly<Record<string, ConfigGroup>>;
  /** Encoded messages, by name. */
  readonly values: Readonly<Record<string, Uint8Array>>;
  readonly policies: Readonly<Record<string, Policy>>;
};

export function newGroup({ groups = {}, values, policies }: Content): ConfigGroup {
  const version = 0;
  return {
    ...emptyGroup,
    groups: sortedMap(groups, (group) => group),
    values: sortedMap(values, (value) => ({ version, value, modPolicy })),
    policies: sortedMap(policies, (policy) => ({ version, policy, modPolicy })),
    modPolicy,
  };
}

/** Maps are encoded in their order. */
function sortedMap<Content, Element>(
  content: Readonly<Record<string, Content>>,
  create: (content: Content) => Element,
): ReadonlyMap<string, Element> {
  const entries = Object.entries(content).sort(([a], [b]) => (a < b ? -1 : 1));
  return new Map(entries.map(([name, content]) => [name, create(content)]));
}

/** common.Capabilities with one entry. */
export function capability(name: string): Uint8Array {
  return messageField(
    proto.Capabilities.capabilities,
    textField(proto.MapEntry.key, name),
    messageField(proto.MapEntry.value, empty),
  );
}

const metaRules = { ANY: 0, ALL: 1, MAJORITY: 2 } as const;

/** Combines the policies with the name `subPolicy` of all groups below. */
export function metaPolicy(rule: keyof typeof metaRules, subPolicy: string): Policy {
  const value = concat([
    textField(proto.ImplicitMetaPolicy.subPolicy, subPolicy),
    uintField(proto.ImplicitMetaPolicy.rule, metaRules[rule]),
  ]);
  return { type: policyTypes.implicitMeta, value };
}

const mspRoles = { member: 0, admin: 1, client: 2, peer: 3, orderer: 4 } as const;

/** Requires one signature by an identity of the organisation with one of these roles. */
export function rolePolicy(mspId: string, ...roles: readonly (keyof typeof mspRoles)[]): Policy {
  const organisation = textField(proto.MSPRole.mspIdentifier, mspId);
  const principals = roles.map((role) =>
    concat([organisation, uintField(proto.MSPRole.role, mspRoles[role])]),
  );
  return { type: policyTypes.signature, value: encodeThreshold(1, 'role', principals) };
}
