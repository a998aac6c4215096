/**
 * The policy `/Channel/Orderer/BlockValidation` of BFT channels: a quorum of the consenters, each
 * named by its certificate.
 */

import { serializedIdentity } from '../envelope.ts';
import { type FaultModelName, faultModelOf } from '../fault-model.ts';
import { empty, equalBytes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { type ConfigGroup, findOrdererPolicy, type Policy, policyTypes } from './config-tree.ts';
import { thresholdPolicy } from './encode-policy.ts';
import { Message, parseMessage } from './message.ts';
import { principalKinds } from './msp/principal.ts';
import type { FabricConsenter } from './values.ts';

type ListedIdentity = Pick<FabricConsenter, 'mspId' | 'identity'>;

/** The policy for these consenters, in the only form that Fabric accepts if the model is `byzantine`. */
export function blockValidationPolicy(
  consenters: readonly ListedIdentity[],
  model: FaultModelName = 'byzantine',
): Policy {
  const quorum = Math.max(1, faultModelOf(model, consenters.length).quorum);
  const identities = consenters.map(({ mspId, identity }) => serializedIdentity(mspId, identity));
  return thresholdPolicy(quorum, 'identity', identities);
}

/** True if the channel's policy requires the quorum of this model among exactly these consenters. */
export function isQuorumPolicy(
  channelGroup: ConfigGroup,
  consenters: readonly ListedIdentity[],
  model: FaultModelName,
): boolean {
  const actual = findOrdererPolicy(channelGroup, 'BlockValidation')?.value ?? empty;
  return equalBytes(blockValidationPolicy(consenters, model).value, actual);
}

/** The identities in a BlockValidation policy. Meaningless for other policies. */
export function listedIdentities({ type, value }: Policy): ListedIdentity[] {
  if (type !== policyTypes.signature) return [];
  return parseMessage('SignaturePolicyEnvelope', value).identities.flatMap((bytes) => {
    const { principalClassification, principal } = parseMessage('MSPPrincipal', bytes);
    if (principalClassification !== principalKinds.identity) return [];
    const identity = new Message(principal);
    return {
      mspId: identity.text(proto.SerializedIdentity.mspid),
      identity: identity.text(proto.SerializedIdentity.idBytes),
    };
  });
}
