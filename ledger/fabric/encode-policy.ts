/** Encodes policies as Fabric's tools do. */

import { concat, messageField, textField, uintField, varint, wireTypes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { encodeMessage } from '../protobuf-messages.ts';
import { type Policy, policyTypes } from './config-tree.ts';
import { mspRoles, principalKinds } from './msp/principal.ts';

/** The policy "at least n of these". `principals`: MSPRole or SerializedIdentity. */
export function thresholdPolicy(
  threshold: number,
  kind: keyof typeof principalKinds,
  principals: readonly Uint8Array[],
): Policy {
  // `signed_by` is part of a oneof, which is encoded even if it is 0.
  const signedByTag = varint(proto.SignaturePolicy.signedBy * 8 + wireTypes.varint);
  const rules = principals.map((_, index) =>
    messageField(proto.NOutOf.rules, signedByTag, varint(index)),
  );
  const count = uintField(proto.NOutOf.n, threshold);
  const rule = messageField(proto.SignaturePolicy.nOutOf, concat([count, ...rules]));
  const identities = principals.map((principal) =>
    encodeMessage('MSPPrincipal', { principalClassification: principalKinds[kind], principal }),
  );
  const value = encodeMessage('SignaturePolicyEnvelope', { rule, identities });
  return { type: policyTypes.signature, value };
}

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
  return thresholdPolicy(1, 'role', principals);
}
