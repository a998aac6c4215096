/** Encodes signature policies of the form "at least n of these principals", as Fabric's tools do. */
import { principalKinds } from '../msp/principal.ts';
import { bytesField, concat, messageField, uintField, varint, wireTypes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';

/** Returns a common.SignaturePolicyEnvelope. `principals`: msp.MSPRole or msp.SerializedIdentity. */
export function encodeThreshold(
  threshold: number,
  kind: keyof typeof principalKinds,
  principals: readonly Uint8Array[],
): Uint8Array {
  // `signed_by` is part of a oneof, which is encoded even if it is 0.
  const signedByTag = varint(proto.SignaturePolicy.signedBy * 8 + wireTypes.varint);
  const rules = principals.map((_, index) =>
    messageField(proto.NOutOf.rules, signedByTag, varint(index)),
  );
  const count = uintField(proto.NOutOf.n, threshold);
  const rule = messageField(proto.SignaturePolicy.nOutOf, concat([count, ...rules]));
  const identities = principals.map((principal) =>
    messageField(
      proto.SignaturePolicyEnvelope.identities,
      uintField(proto.MSPPrincipal.principalClassification, principalKinds[kind]),
      bytesField(proto.MSPPrincipal.principal, principal),
    ),
  );
  return concat([messageField(proto.SignaturePolicyEnvelope.rule, rule), ...identities]);
}
