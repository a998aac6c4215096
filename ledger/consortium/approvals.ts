/**
 * Who must approve terms. A change of the agreed part needs a quorum of those who decide now. Each new key of a member
 * must sign, too, so that none is listed which nobody holds. So must each member that gets a card, or another one could
 * run its orderer. A change of an own part needs that member alone.
 */

import { toHex } from '../../base/text.ts';
import { votersOf } from '../config/administrators.ts';
import type { NextConfig } from '../config/config.ts';
import type { Crypto } from '../crypto-interface.ts';
import { toUtf8 } from '../protobuf.ts';
import { canonicalPem } from '../public-key.ts';
import { type ChannelTerms, partFor, type Terms } from './terms.ts';

/** `key`: in PEM. */
export type Approval = { readonly key: string; readonly signature: Uint8Array };

/** One key whose approval matters. A member that changes its key is two parties. */
type Party = {
  readonly name: string;
  readonly key: string;
  /** True if it counts for the quorum. */
  readonly isVoter: boolean;
  readonly isRequired: boolean;
  readonly hasApproved: boolean;
};

export type Tally = {
  readonly parties: readonly Party[];
  readonly quorum: number;
  /** The valid approvals of the parties, in their order. */
  readonly valid: readonly Approval[];
  /** Who must still approve; undefined if the approvals suffice. */
  readonly lack: string | undefined;
};

/** No other signed message begins in this way. */
export const approvalBytes = ({ hash }: Pick<Terms, 'hash'>): Uint8Array =>
  toUtf8(`verbatim/approval/1 ${toHex(hash)}`);

/** `config`: that of one channel; undefined at a founding. Verifies each approval of a party once. */
export function tallyApprovals(
  crypto: Crypto,
  config: NextConfig | undefined,
  terms: Terms,
  approvals: readonly Approval[],
): Tally {
  const part = config ? partFor(terms, config.channel) : terms.channels[0];
  if (part === undefined)
    return { parties: [], quorum: 0, valid: [], lack: 'the proposal is not for this channel' };
  const { candidates, quorum } = findParties(config, part);
  const bytes = approvalBytes(terms);
  const given = approvals.map(({ key, signature }) => ({ key: canonicalPem(key), signature }));
  const valid = candidates.flatMap(
    ({ key }) =>
      given.find(
        (each) => each.key === key && crypto.publicKey(key)?.verify(bytes, each.signature),
      ) ?? [],
  );
  const parties = candidates.map((party) => ({
    ...party,
    hasApproved: valid.some(({ key }) => key === party.key),
  }));
  return { parties, quorum, valid, lack: describeLack(parties, quorum) };
}

/** The part of a tally that needs only the hash of the terms. It verifies one approval for each key. */
export function hasQuorum(
  crypto: Crypto,
  config: NextConfig,
  hash: Uint8Array,
  approvals: readonly Approval[],
): boolean {
  const { voters, quorum } = votersOf(config);
  const hasSigned = (key: string) => {
    const approval = approvals.find((each) => each.key === key);
    return approval && crypto.publicKey(key)?.verify(approvalBytes({ hash }), approval.signature);
  };
  return voters.filter(({ keys }) => keys.some(hasSigned)).length >= quorum;
}

function findParties(config: NextConfig | undefined, part: ChannelTerms) {
  if (part.kind === 'own') {
    const { name } = part.card;
    const key = config?.consortium?.members.find((member) => member.name === name)?.key ?? '';
    return { candidates: [{ name, key, isVoter: true, isRequired: true }], quorum: 1 };
  }
  const { voters, quorum } = config ? votersOf(config) : { voters: [], quorum: 0 };
  const byKey = new Map<string, Omit<Party, 'hasApproved'>>();
  for (const { name, keys } of voters)
    for (const key of keys) byKey.set(key, { name, key, isVoter: true, isRequired: false });
  for (const { member, card } of part.agreed.seats) {
    if (member === undefined) continue;
    const known = byKey.get(member.key);
    if (card !== undefined || known?.name !== member.name)
      byKey.set(member.key, { ...member, isVoter: false, ...known, isRequired: true });
  }
  return { candidates: [...byKey.values()], quorum };
}

function describeLack(parties: readonly Party[], quorum: number): string | undefined {
  const namesOf = (some: readonly Party[]) => [...new Set(some.map(({ name }) => name))];
  const voters = parties.filter(({ isVoter }) => isVoter);
  const counted = namesOf(
    voters.filter(({ hasApproved, isRequired }) => hasApproved || isRequired),
  );
  const missing = parties
    .filter(({ isRequired, hasApproved }) => isRequired && !hasApproved)
    .map(({ name, isVoter }) =>
      !isVoter && namesOf(voters).includes(name) ? `the new key of ${name}` : name,
    );
  const open = namesOf(voters).filter((name) => !counted.includes(name));
  if (counted.length < quorum)
    missing.push(open.length === 1 ? open[0]! : `${quorum - counted.length} of ${open.join(', ')}`);
  if (missing.length === 0) return undefined;
  const all = [missing.slice(0, -1).join(', '), missing.at(-1)].filter(Boolean);
  return `${all.join(' and ')} must still approve`;
}
