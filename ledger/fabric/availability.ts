/**
 * Which consenters of the next config can vote as soon as it is in force. Unless they are a quorum,
 * the channel orders nothing more, not even the update that undoes the change.
 */

import { isSameCounter } from '../counters.ts';
import type { FaultModel } from '../fault-model.ts';
import { publicKeyId } from '../public-key.ts';
import type { FabricConfig } from './config.ts';
import { hasConsenterIdentities } from './raft.ts';
import type { FabricConsenter } from './values.ts';

type Membership = Pick<FabricConfig, 'consensus' | 'consenters'>;

export type ConsenterChange = { readonly consenter: FabricConsenter } & (
  | /** It keeps its key and its address. `position`: in the current config. */
  { readonly kind: 'kept'; readonly position: number }
  /** It keeps its key, and has an address that no consenter has now. */
  | { readonly kind: 'moved' }
  /** Its key and its address are new. */
  | { readonly kind: 'added' }
  /** The orderer at its address has another key or counter now, or its key is of an unsupported kind. */
  | { readonly kind: 'blocked' }
);

export const addressOf = ({ host, port }: FabricConsenter): string =>
  `${host.toLowerCase()}:${port}`;

/** One change for each consenter of `next`. */
export function compareConsenters(current: Membership, next: Membership): ConsenterChange[] {
  // The migration from Raft replaces the keys of the TLS certificates by those of the identities.
  const isMigration = hasConsenterIdentities(current) !== hasConsenterIdentities(next);
  const nameOf = ({ identity, clientTlsCertificate }: FabricConsenter) =>
    isMigration ? clientTlsCertificate : publicKeyId(identity);
  const positions = new Map(current.consenters.map((consenter, at) => [nameOf(consenter), at]));
  const addresses = current.consenters.map(addressOf);
  const usedAddresses = new Set(addresses);
  return next.consenters.map((consenter) => {
    if (publicKeyId(consenter.identity) === undefined) return { kind: 'blocked', consenter };
    const [position, address] = [positions.get(nameOf(consenter)), addressOf(consenter)];
    if (position !== undefined && hasOtherCounter(current.consenters[position]!, consenter))
      return { kind: 'blocked', consenter };
    if (position !== undefined && addresses[position] === address)
      return { kind: 'kept', position, consenter };
    if (usedAddresses.has(address)) return { kind: 'blocked', consenter };
    return { kind: position === undefined ? 'added' : 'moved', consenter };
  });
}

/** The entry of a replaced counter may be wrong, so the quorum must not depend on it. */
const hasOtherCounter = ({ counter: a }: FabricConsenter, { counter: b }: FabricConsenter) =>
  a !== undefined && b !== undefined && !isSameCounter(a, b);

/** True if the available consenters are no quorum, although a smaller change would keep one. */
export function losesQuorum(
  changes: readonly ConsenterChange[],
  { quorum }: FaultModel,
  isAvailable: (change: ConsenterChange) => boolean,
): boolean {
  // A channel with one or two consenters needs all of them, so no smaller change would help.
  const changedCount = changes.filter(({ kind }) => kind !== 'kept').length;
  if (changes.length <= 2 && changedCount === 1) return false;
  return changes.filter(isAvailable).length < quorum;
}
