/**
 * Encodes and reads access policies: common.Policy of type SIGNATURE over a list of identities. Two
 * kinds are supported: "at least n of these identities", and "anyone", which is 0 of none. Other
 * policies, such as Fabric's roles within an organisation, read as an empty list of identities.
 */
import { encodePolicy, type Policy } from '../fabric/config-tree.ts';
import { thresholdPolicy } from '../fabric/encode-policy.ts';
import { equalBytes } from '../protobuf.ts';
import { readMessage } from '../protobuf-messages.ts';

/** Requires signatures of at least `threshold` of the identities (msp.SerializedIdentity). */
export function signaturePolicy(threshold: number, identities: readonly Uint8Array[]): Policy {
  return thresholdPolicy(threshold, 'identity', identities);
}

/** Requires signatures of more than half of the identities. */
export function majorityPolicy(identities: readonly Uint8Array[]): Policy {
  return signaturePolicy(Math.floor(identities.length / 2) + 1, identities);
}

/** Requires no signature. */
export const anyonePolicy = signaturePolicy(0, []);

/**
 * The identities of which a single signature satisfies the policy; empty if the policy is not
 * supported.
 */
export function singleSigners(policy: Uint8Array): 'anyone' | readonly Uint8Array[] {
  if (isPolicy(policy, anyonePolicy)) return 'anyone';
  const identities = policyIdentities(policy);
  return isPolicy(policy, signaturePolicy(1, identities)) ? identities : [];
}

/** The identities of which more than half must sign; empty if the policy is not supported. */
export function majoritySigners(policy: Uint8Array): readonly Uint8Array[] {
  const identities = policyIdentities(policy);
  return isPolicy(policy, majorityPolicy(identities)) ? identities : [];
}

const isPolicy = (bytes: Uint8Array, policy: Policy): boolean =>
  equalBytes(bytes, encodePolicy(policy));

function policyIdentities(policy: Uint8Array): Uint8Array[] {
  const { value } = readMessage('Policy', policy);
  const { identities } = readMessage('SignaturePolicyEnvelope', value);
  return identities.map((each) => readMessage('MSPPrincipal', each).principal);
}
