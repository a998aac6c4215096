/** Who decides about a channel: its administrators, each with up to two keys, or its members. */

import type { Crypto } from '../crypto-interface.ts';
import type { FaultModel } from '../fault-model.ts';
import { canonicalPem, publicKeyId } from '../public-key.ts';
import { type ApprovedStatement, hasApproved, identityPem } from './approval.ts';
import { type Consortium, hasRepeats } from './consortium.ts';

/** A second key that acts for the administrator at this position, from 1. Both count as one. */
export type Spare = { readonly administrator: number; readonly identity: Uint8Array };

type Administered = {
  readonly administrators: readonly Uint8Array[];
  readonly spares?: readonly Spare[] | undefined;
};

/** All keys that act for an administrator. `id` is its position, from 1. */
export function administratorKeys({ administrators, spares = [] }: Administered) {
  return administrators.flatMap((identity, index) => {
    const id = index + 1;
    const name = administrators.length === 1 ? 'the administrator' : `administrator ${id}`;
    const spare = spares.find(({ administrator }) => administrator === id);
    const first = { id, name, identity, isSpare: false };
    return spare ? [first, { id, name, identity: spare.identity, isSpare: true }] : [first];
  });
}

/** Why a config with these administrators could not be changed again, or would count one twice. */
export function administratorsError(config: Administered): string | undefined {
  const keys = administratorKeys(config).map(({ identity }) => publicKeyId(identityPem(identity)));
  if (keys.length === 0 || hasRepeats(keys) || keys.includes(undefined))
    return 'it needs at least one administrator, each with a valid and unique key';
  if (keys.length < config.administrators.length + (config.spares?.length ?? 0))
    return 'each spare key needs an administrator that has no other one';
  return undefined;
}

/** Block 0 may list a key twice. It counts once. */
function byAdministrator(entries: ReturnType<typeof administratorKeys>): Voter[] {
  const seen = new Set<string>();
  const voters = new Map<number, Voter>();
  for (const { id, name, identity } of entries) {
    const key = canonicalPem(identityPem(identity));
    if (!seen.has(key)) voters.set(id, { id, name, keys: [...(voters.get(id)?.keys ?? []), key] });
    seen.add(key);
  }
  return [...voters.values()];
}

export function approvingAdministrators(
  crypto: Crypto,
  config: Administered,
  approved: ApprovedStatement,
): Voter[] {
  return byAdministrator(
    administratorKeys(config).filter(({ identity }) => hasApproved(crypto, approved, identity)),
  );
}

/** A member, under the number of its orderer, or an administrator. Any one of its keys acts for it. */
type Voter = {
  readonly id: number;
  readonly name: string;
  readonly keys: readonly string[];
};

/** Two majorities of members may share only a faulty one, so members need the quorum of the channel. */
export function votersOf(
  config: Administered & {
    readonly consortium?: Consortium | undefined;
    readonly faultModel: FaultModel;
  },
): { readonly voters: readonly Voter[]; readonly quorum: number } {
  const { consortium, faultModel, administrators } = config;
  if (consortium === undefined) {
    const quorum = Math.floor(administrators.length / 2) + 1;
    return { voters: byAdministrator(administratorKeys(config)), quorum };
  }
  const voters = consortium.members.map(({ orderer, name, key }) => ({
    id: orderer,
    name,
    keys: [key],
  }));
  return { voters, quorum: faultModel.quorum };
}
