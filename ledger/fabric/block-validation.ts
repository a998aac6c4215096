/**
 * The policy `/Channel/Orderer/BlockValidation` of BFT channels: a quorum of the consenters, each
 * named by its certificate.
 */

import { serializedIdentity } from '../envelope.ts';
import { byzantineFaultModel } from '../fault-model.ts';
import { bytesField, concat, messageField, uintField, varint } from '../protobuf.ts';
import { type Policy, policyTypes } from './config-tree.ts';
import { Message } from './message.ts';
import type { Consenter } from './values.ts';

/** msp.MSPPrincipal.Classification */
const identityPrincipal = 2;

/** The policy for these consenters, in the only form that Fabric accepts. */
export function blockValidationPolicy(
  consenters: readonly Pick<Consenter, 'mspId' | 'identity'>[],
): Policy {
  // The field `signed_by` is part of a oneof, which is encoded even if it is 0.
  const rules = consenters.map((_, index) => messageField(2, Uint8Array.of(8), varint(index)));
  const quorum = uintField(1, Math.max(1, byzantineFaultModel(consenters.length).quorum));
  const rule = messageField(2, concat([quorum, ...rules]));
  const principals = consenters.map(({ mspId, identity }) => {
    const principal = bytesField(2, serializedIdentity(mspId, identity));
    return messageField(3, uintField(1, identityPrincipal), principal);
  });
  return { type: policyTypes.signature, value: concat([messageField(2, rule), ...principals]) };
}

/** The identities that a policy of this kind lists; of another policy, none or any others. */
export function listedIdentities({ type, value }: Policy): Pick<Consenter, 'mspId' | 'identity'>[] {
  if (type !== policyTypes.signature) return [];
  return new Message(value).repeated(3).flatMap((bytes) => {
    const principal = new Message(bytes);
    if (principal.int32(1) !== identityPrincipal) return [];
    const identity = new Message(principal.bytes(2));
    return { mspId: identity.text(1), identity: identity.text(2) };
  });
}
