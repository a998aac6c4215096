/** The policies that Fabric's tools give the groups of a first channel config. */

import { type Policy, policyTypes } from '../../ledger/fabric/config-tree.ts';
import { encodeThreshold } from '../../ledger/fabric/encode-policy.ts';
import { mspRoles } from '../../ledger/msp/principal.ts';
import { concat, textField, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { encodeMessage } from '../../ledger/protobuf-messages.ts';

const metaRules = { ANY: 0, ALL: 1, MAJORITY: 2 } as const;

/** Combines the policies with the name `subPolicy` of all groups below. */
export function metaPolicy(rule: keyof typeof metaRules, subPolicy: string): Policy {
  const value = encodeMessage('ImplicitMetaPolicy', { subPolicy, rule: metaRules[rule] });
  return { type: policyTypes.implicitMeta, value };
}

/** Requires one signature by an identity of the organisation with one of these roles. */
export function rolePolicy(mspId: string, ...roles: readonly (typeof mspRoles)[number][]): Policy {
  const organisation = textField(proto.MSPRole.mspIdentifier, mspId);
  const principals = roles.map((role) =>
    concat([organisation, uintField(proto.MSPRole.role, mspRoles.indexOf(role))]),
  );
  return { type: policyTypes.signature, value: encodeThreshold(1, 'role', principals) };
}
