/**
 * Certificate policies (RFC 5280, 6.1, with the simpler algorithm of RFC 9618). Any policy will do,
 * so a chain only fails if one of its authorities requires a policy that the chain does not have.
 */
import { equalBytes } from '../../protobuf.ts';
import type { X509Certificate } from './certificate.ts';

/** anyPolicy, 2.5.29.32.0. */
const anyPolicy = '551d2000';

/** The valid policies at one depth, each with the policies that may follow it. */
type ValidPolicies = Map<string, readonly string[]>;

/** `chain` begins with the certificate to be verified and ends with a root. */
export function hasValidPolicies(chain: readonly X509Certificate[]): boolean {
  const depth = chain.length - 1;
  if (depth === 0) return true;
  let valid: ValidPolicies | undefined = new Map([[anyPolicy, [anyPolicy]]]);
  let explicitPolicy = depth + 1;
  let policyMapping = depth + 1;
  let inhibitAnyPolicy = depth + 1;
  for (let index = depth - 1; index >= 0; index--) {
    const { extensions, issuer, subject } = chain[index] as X509Certificate;
    const isSelfIssued = equalBytes(issuer, subject);
    if (extensions.policies.length === 0) valid = undefined;
    if (explicitPolicy === 0 && valid === undefined) return false;
    if (valid !== undefined) {
      const allowsAny = inhibitAnyPolicy > 0 || (index > 0 && isSelfIssued);
      valid = nextPolicies(valid, extensions.policies, allowsAny);
      if (index > 0 && !applyMappings(valid, extensions.policyMappings, policyMapping > 0))
        return false;
    }
    if (index === 0) break;
    const step = isSelfIssued ? 0 : 1;
    explicitPolicy = Math.min(Math.max(explicitPolicy - step, 0), extensions.requireExplicitPolicy);
    policyMapping = Math.min(Math.max(policyMapping - step, 0), extensions.inhibitPolicyMapping);
    inhibitAnyPolicy = Math.min(Math.max(inhibitAnyPolicy - step, 0), extensions.inhibitAnyPolicy);
  }
  const isRequired = explicitPolicy <= 1 || chain[0]?.extensions.requireExplicitPolicy === 0;
  return !isRequired || (valid !== undefined && valid.size > 0);
}

function nextPolicies(
  valid: ValidPolicies,
  policies: readonly string[],
  allowsAny: boolean,
): ValidPolicies {
  const expected = new Set([...valid.values()].flat());
  const next: ValidPolicies = new Map();
  for (const policy of policies) {
    if (policy !== anyPolicy && (expected.has(policy) || valid.has(anyPolicy)))
      next.set(policy, [policy]);
  }
  if (allowsAny && policies.includes(anyPolicy)) {
    for (const policy of expected) if (!next.has(policy)) next.set(policy, [policy]);
  }
  return next;
}

/** False if a mapping is invalid. */
function applyMappings(
  valid: ValidPolicies,
  mappings: X509Certificate['extensions']['policyMappings'],
  isMappingAllowed: boolean,
): boolean {
  const subjects = new Map<string, string[]>();
  for (const { issuer, subject } of mappings) {
    if (!isMappingAllowed) {
      valid.delete(issuer);
      continue;
    }
    if (issuer === anyPolicy || subject === anyPolicy) return false;
    const known = subjects.get(issuer);
    if (known === undefined) subjects.set(issuer, [subject]);
    else known.push(subject);
  }
  for (const [issuer, expected] of subjects) {
    if (valid.has(issuer) || valid.has(anyPolicy)) valid.set(issuer, expected);
  }
  return true;
}
