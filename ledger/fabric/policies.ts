/**
 * The policies of a channel config. Each group has its own; a policy of type IMPLICIT_META counts in
 * how many of its group's child groups the policy of a given name is satisfied.
 */

import { toHex } from '../../base/text.ts';
import type { Crypto } from '../crypto-interface.ts';
import { rootGroup } from './config-map.ts';
import { type ConfigGroup, mapValues, type Policy, policyTypes } from './config-tree.ts';
import { ConfigError, inContext, isMalformed, parseMessage } from './message.ts';
import type { Identity, MspManager, SignedData } from './msp/msp.ts';
import { readSignaturePolicy } from './signature-policy.ts';

/** Different identities whose signatures are valid, and the verdicts of policies about them. */
export class Signers {
  readonly identities: readonly Identity[];
  readonly #verdicts = new Map<Evaluator, string | undefined>();

  constructor(identities: readonly Identity[]) {
    this.identities = identities;
  }

  /** Undefined if the signers satisfy the policy, else the reason. Evaluates each policy once. */
  check(policy: Evaluator): string | undefined {
    if (!this.#verdicts.has(policy)) this.#verdicts.set(policy, policy.evaluate(this));
    return this.#verdicts.get(policy);
  }
}

export interface Evaluator {
  evaluate(signers: Signers): string | undefined;
  /** False if no signatures can satisfy it, whichever certificates the organisations issue. */
  isSatisfiable(): boolean;
}

/** Verifies signatures. Invalid ones, and further ones of the same identity, do not count. */
export function validSigners(
  { sha256 }: Crypto,
  msps: MspManager,
  signed: readonly SignedData[],
): Signers {
  const identities = new Map<string, Identity>();
  for (const { data, identity: serializedIdentity, signature } of signed) {
    const identity = msps.identity(serializedIdentity);
    if (identity === undefined) continue;
    const id = `${identity.mspId} ${toHex(sha256(identity.certificate))}`;
    if (!identities.has(id) && identity.key.verify(data, signature)) identities.set(id, identity);
  }
  return new Signers([...identities.values()]);
}

/** The policies of one group and of the groups in it. */
export class GroupPolicies {
  readonly #path: string;
  readonly groups: ReadonlyMap<string, GroupPolicies>;
  readonly policies: ReadonlyMap<string, Evaluator>;

  /** Throws in Fabric's words if a policy is invalid. */
  constructor(msps: MspManager, group: ConfigGroup, path = rootGroup) {
    this.#path = path;
    this.groups = mapValues(
      group.groups,
      (inner, name) => new GroupPolicies(msps, inner, `${path}/${name}`),
    );
    this.policies = mapValues(group.policies, ({ policy }, name) => {
      if (policy === undefined) throw new ConfigError(`policy ${name} at path ${path} was nil`);
      return this.#evaluator(msps, name, policy);
    });
  }

  #evaluator(msps: MspManager, name: string, { type, value }: Policy): Evaluator {
    const place = `policy ${name} at path ${this.#path}`;
    switch (type) {
      case policyTypes.signature:
        return compile(place, 'SignaturePolicy', () => readSignaturePolicy(msps, value));
      case policyTypes.implicitMeta:
        return compile(`implicit ${place}`, 'ImplicitMetaPolicy', () => this.#implicitMeta(value));
      default:
        throw new ConfigError(`${place} has unknown policy type: ${type}`);
    }
  }

  /** `value`: common.ImplicitMetaPolicy */
  #implicitMeta(value: Uint8Array): Evaluator {
    const { subPolicy: name, rule } = parseMessage('ImplicitMetaPolicy', value);
    const total = this.groups.size;
    // Rules: ANY 0, ALL 1, MAJORITY 2.
    const threshold = [1, total, Math.floor(total / 2) + 1][rule];
    if (threshold === undefined) throw new ConfigError('the rule is none of ANY, ALL and MAJORITY');
    const required = total === 0 ? 0 : threshold;
    // A child group that lacks the policy adds to the total, and never satisfies the policy.
    const policies = [...this.groups.values()].flatMap((group) => group.find(name) ?? []);
    return {
      isSatisfiable: () => policies.filter((policy) => policy.isSatisfiable()).length >= required,
      evaluate(signers) {
        let satisfied = 0;
        for (const policy of policies) {
          if (satisfied === required) break;
          if (signers.check(policy) === undefined) satisfied++;
        }
        if (satisfied === required) return undefined;
        const counts = `${satisfied} sub-policies were satisfied, but this policy requires ${required}`;
        return `implicit policy evaluation failed - ${counts} of the '${name}' sub-policies to be satisfied`;
      },
    };
  }

  /** The policy with this absolute name, or this name relative to the group. */
  find(name: string): Evaluator | undefined {
    const start = `/${this.#path}/`;
    if (name.startsWith('/') && !name.startsWith(start)) return undefined;
    const names = (name.startsWith('/') ? name.slice(start.length) : name).split('/');
    const policyName = names.pop() as string;
    return this.group(names)?.policies.get(policyName);
  }

  /** The group at this path, relative to this one. */
  group(path: readonly string[]): GroupPolicies | undefined {
    let group: GroupPolicies | undefined = this;
    for (const name of path) group = group?.groups.get(name);
    return group;
  }
}

function compile<Result>(place: string, type: string, action: () => Result): Result {
  return inContext(`${place} did not compile`, () =>
    inContext(`Error unmarshalling to ${type}`, action, isMalformed),
  );
}
