/** Builds groups of a first channel config, and the policies that Fabric's tools give them. */
import {
  type ConfigGroup,
  emptyGroup,
  type Policy,
  policyTypes,
} from '../../ledger/fabric/config-tree.ts';
import {
  bytesField,
  concat,
  empty,
  messageField,
  textField,
  uintField,
  varint,
} from '../../ledger/protobuf.ts';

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
  return messageField(1, textField(1, name), messageField(2, empty));
}

const metaRules = { ANY: 0, ALL: 1, MAJORITY: 2 } as const;

/** Combines the policies with the name `subPolicy` of all groups below. */
export function metaPolicy(rule: keyof typeof metaRules, subPolicy: string): Policy {
  const value = concat([textField(1, subPolicy), uintField(2, metaRules[rule])]);
  return { type: policyTypes.implicitMeta, value };
}

const mspRoles = { member: 0, admin: 1, client: 2, peer: 3, orderer: 4 } as const;

/** Requires one signature by an identity of the organisation with one of these roles. */
export function rolePolicy(mspId: string, ...roles: readonly (keyof typeof mspRoles)[]): Policy {
  // `signed_by` is part of a oneof, which is encoded even if it is 0.
  const signedBy = roles.map((_, index) => messageField(2, varint(8), varint(index)));
  const principals = roles.map((role) =>
    messageField(3, bytesField(2, concat([textField(1, mspId), uintField(2, mspRoles[role])]))),
  );
  const rule = messageField(2, messageField(2, uintField(1, 1), ...signedBy));
  return { type: policyTypes.signature, value: concat([rule, ...principals]) };
}
