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

type Rule =
  | { readonly kind: 'signedBy'; readonly principal: Principal }
  | { readonly kind: 'nOutOf'; readonly count: number; readonly rules: readonly Rule[] };

/** Bounds the time of one evaluation, together with the number of signatures. */
const rulesMax = 10_000;
const levelsMax = 32;

export class SignaturePolicy {
  readonly #rule: Rule;

  /** Throws in Fabric's words if `bytes` are no valid common.SignaturePolicyEnvelope. */
  constructor(msps: MspManager, bytes: Uint8Array) {
    const { version, rule, identities } = parseMessage('SignaturePolicyEnvelope', bytes);
    const principals = identities.map((principal) => new Principal(msps, principal));
    if (version !== 0) {
      const expected = 'This evaluator only understands messages of version 0';
      throw new ConfigError(`${expected}, but version was ${version}`);
    }
    if (rule === undefined) throw new ConfigError('Empty policy element');
    this.#rule = readRule(rule, principals, 1, { rules: 0 });
  }

  /** Undefined if the identities satisfy the policy, else the reason. */
  evaluate({ identities }: { readonly identities: readonly Identity[] }): string | undefined {
    const isSatisfied = evaluate(this.#rule, identities, new Uint8Array(identities.length));
    return isSatisfied ? undefined : 'signature set did not satisfy policy';
  }

  isSatisfiable(): boolean {
    return isSatisfiable(this.#rule);
  }
}

function isSatisfiable(rule: Rule): boolean {
  if (rule.kind === 'signedBy') return rule.principal.mayExist;
  return rule.rules.filter(isSatisfiable).length >= rule.count;
}

function readRule(
  bytes: Uint8Array,
  principals: readonly Principal[],
  level: number,
  count: { rules: number },
): Rule {
  count.rules++;
  if (count.rules > rulesMax || level > levelsMax) {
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
  const rules = nOutOf
    .repeated(proto.NOutOf.rules)
    .map((rule) => readRule(rule, principals, level + 1, count));
  return { kind: 'nOutOf', count: nOutOf.int32(proto.NOutOf.n), rules };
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
class Principal {
  readonly #msps: MspManager;
  readonly #bytes: Uint8Array;
  readonly #mspId: string | undefined;
  /** msp.SerializedIdentity, if the principal is one certificate. */
  readonly #identity: Uint8Array | undefined;
  /** Its certificate, empty if no organisation has such a member. Read when it is first needed. */
  #certificate: Uint8Array | undefined;

  /** `bytes`: msp.MSPPrincipal */
  constructor(msps: MspManager, bytes: Uint8Array) {
    this.#msps = msps;
    this.#bytes = bytes;
    const { principalClassification: classification, principal } = parseMessage(
      'MSPPrincipal',
      bytes,
    );
    if (classification <= principalKinds.identity) this.#mspId = readMspId(principal);
    if (classification === principalKinds.identity) this.#identity = principal;
  }

  /** False if it names an organisation that the channel does not have, or an invalid certificate. */
  get mayExist(): boolean {
    if (this.#identity === undefined)
      return this.#mspId === undefined || this.#msps.msps.some(({ id }) => id === this.#mspId);
    const identity = this.#msps.identity(this.#identity);
    return identity !== undefined && identity.validate() === undefined;
  }

  isSatisfiedBy(identity: Identity): boolean {
    if (this.#mspId !== undefined && this.#mspId !== identity.mspId) return false;
    if (this.#identity !== undefined) {
      this.#certificate ??= this.#msps.identity(this.#identity)?.certificate ?? empty;
      if (!equalBytes(this.#certificate, identity.certificate)) return false;
    }
    return identity.satisfies(this.#bytes);
  }
}

/** The MSP ID, which MSPRole, OrganizationUnit and SerializedIdentity all have in the same field. */
function readMspId(principal: Uint8Array): string | undefined {
  // Nothing satisfies a malformed principal.
  return attempt(() => new Message(principal).text(proto.MSPRole.mspIdentifier));
}
