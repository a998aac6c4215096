/**
 * Policies that require signatures of certain principals (common.SignaturePolicyEnvelope), such as
 * "2 of { an admin of A, an admin of B, this certificate }".
 *
 * An identity counts for one principal only. Fabric assigns identities greedily, from left to right,
 * and never revises an assignment, so the verdict depends on the order of signatures and rules. All
 * orderers and peers must reach the same verdict, so the evaluation here follows the same order.
 */

import { attempt } from '../../base/attempt.ts';
import { empty, equalBytes } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import { ConfigError, Message, parseMessage } from './message.ts';
import type { Identity, MspManager } from './msp/msp.ts';
import { principalKinds } from './msp/principal.ts';

type Principal = ReturnType<typeof readPrincipal>;

type Rule =
  | { readonly kind: 'signedBy'; readonly principal: Principal }
  | { readonly kind: 'nOutOf'; readonly count: number; readonly rules: readonly Rule[] };

/** Bounds the time of one evaluation, together with the number of signatures. */
const rulesMax = 10_000;
const levelsMax = 32;

/** Throws in Fabric's words if `bytes` are no valid common.SignaturePolicyEnvelope. */
export function readSignaturePolicy(msps: MspManager, bytes: Uint8Array) {
  const { version, rule, identities } = parseMessage('SignaturePolicyEnvelope', bytes);
  const principals = identities.map((principal) => readPrincipal(msps, principal));
  if (version !== 0) {
    const expected = 'This evaluator only understands messages of version 0';
    throw new ConfigError(`${expected}, but version was ${version}`);
  }
  if (rule === undefined) throw new ConfigError('Empty policy element');
  let ruleCount = 0;
  function readRule(bytes: Uint8Array, level: number): Rule {
    ruleCount++;
    if (ruleCount > rulesMax || level > levelsMax) {
      throw new ConfigError(`a policy has at most ${rulesMax} rules in ${levelsMax} levels`);
    }
    const message = new Message(bytes);
    if (message.has(proto.SignaturePolicy.signedBy) === message.has(proto.SignaturePolicy.nOutOf))
      throw new ConfigError('Unknown type: <nil>:<nil>');
    if (message.has(proto.SignaturePolicy.signedBy)) {
      const index = message.int32(proto.SignaturePolicy.signedBy);
      const principal = principals[index];
      if (principal !== undefined) return { kind: 'signedBy', principal };
      const found = `requested ${index}, but identities length is ${principals.length}`;
      throw new ConfigError(`identity index out of range, ${found}`);
    }
    const nOutOf = new Message(message.bytes(proto.SignaturePolicy.nOutOf));
    const rules = nOutOf.repeated(proto.NOutOf.rules).map((rule) => readRule(rule, level + 1));
    return { kind: 'nOutOf', count: nOutOf.int32(proto.NOutOf.n), rules };
  }

  const root = readRule(rule, 1);
  return {
    /** Undefined if the identities satisfy the policy, else the reason. */
    evaluate({ identities }: { readonly identities: readonly Identity[] }): string | undefined {
      const isSatisfied = evaluate(root, identities, new Uint8Array(identities.length));
      return isSatisfied ? undefined : 'signature set did not satisfy policy';
    },
    isSatisfiable: () => isSatisfiable(root),
  };
}

function isSatisfiable(rule: Rule): boolean {
  if (rule.kind === 'signedBy') return rule.principal.mayExist();
  return rule.rules.filter(isSatisfiable).length >= rule.count;
}

/** Marks the identities that it assigns in `used`. */
function evaluate(rule: Rule, identities: readonly Identity[], used: Uint8Array): boolean {
  if (rule.kind === 'signedBy') {
    const index = identities.findIndex(
      (identity, at) => used[at] === 0 && rule.principal.isSatisfiedBy(identity),
    );
    if (index >= 0) used[index] = 1;
    return index >= 0;
  }
  let satisfied = 0;
  for (const inner of rule.rules) {
    // A rule that fails gives back the identities that its own rules have used.
    const before = inner.kind === 'nOutOf' ? used.slice() : undefined;
    if (evaluate(inner, identities, used)) satisfied++;
    else if (before !== undefined) used.set(before);
  }
  return satisfied >= rule.count;
}

/**
 * A set of identities: a role or unit in an organisation, or one certificate. Most identities are
 * excluded by their organisation or certificate, before the principal is evaluated.
 */
function readPrincipal(msps: MspManager, bytes: Uint8Array) {
  const { principalClassification: kind, principal } = parseMessage('MSPPrincipal', bytes);
  // MSPRole, OrganizationUnit and SerializedIdentity have it in the same field. Nothing satisfies a malformed principal.
  const mspId =
    kind <= principalKinds.identity
      ? attempt(() => new Message(principal).text(proto.MSPRole.mspIdentifier))
      : undefined;
  const isCertificate = kind === principalKinds.identity;
  /** Empty if no organisation has such a member. Read when it is first needed. */
  let certificate: Uint8Array | undefined;
  return {
    /** False if it names an organisation that the channel does not have, or an invalid certificate. */
    mayExist(): boolean {
      if (!isCertificate) return mspId === undefined || msps.msps.some(({ id }) => id === mspId);
      const identity = msps.identity(principal);
      return identity !== undefined && identity.validate() === undefined;
    },
    isSatisfiedBy(identity: Identity): boolean {
      if (mspId !== undefined && mspId !== identity.mspId) return false;
      if (isCertificate) {
        certificate ??= msps.identity(principal)?.certificate ?? empty;
        if (!equalBytes(certificate, identity.certificate)) return false;
      }
      return identity.satisfies(bytes);
    },
  };
}
