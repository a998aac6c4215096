/** The numbers that the orderers of a network have, and how many a network needs. */

import { Failure } from '../../base/failure.ts';
import { consentersMax } from '../../ledger/config/membership.ts';
import { type FaultModel, type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';

/** Maximum number of orderers. It must stay below 100, the distance between two kinds of ports. */
export const orderersMax = consentersMax;

export const idsUpTo = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1);

/**
 * The number of orderers of a new network. Throws a Failure if several would tolerate no fault, unless the fault model
 * was chosen. Both arguments are as they were typed.
 */
export function chooseOrdererCount(
  count: number | undefined,
  faultModel: FaultModelName | undefined,
): number {
  if (count === undefined) return (faultModel ?? 'byzantine') === 'byzantine' ? 4 : 3;
  if (faultModel !== undefined || count === 1 || faultModelOf('byzantine', count).f > 0)
    return count;
  throw new Failure(
    'usage',
    `${count} orderers tolerate no fault in the default fault model, byzantine, which needs 4. With --fault-model crash, 3 tolerate one that crashes. With --fault-model hybrid, 3 and their trusted counters tolerate a Byzantine one. docs/fault-models.md helps to choose.`,
  );
}

/** Throws a Failure if a channel would no longer tolerate a fault without one of its orderers. */
export function requireRemovable(
  { name, n, f }: FaultModel,
  advice: string,
  kind: 'failed' | 'rejected' = 'failed',
): void {
  if (n === 1) throw new Failure(kind, 'The only orderer of a channel cannot be removed.');
  if (f === 0 || faultModelOf(name, n - 1).f > 0) return;
  throw new Failure(
    kind,
    `Fewer than ${n} orderers tolerate no fault in the fault model ${name}. ${advice}`,
  );
}

/** Throws a Failure if a channel with `count` orderers cannot take another one. */
export function requireRoom(count: number, kind: 'failed' | 'rejected' = 'failed'): void {
  if (count < orderersMax) return;
  throw new Failure(kind, `A channel has at most ${orderersMax} orderers. Remove one first.`);
}

export function requireMember(
  { orderers }: { readonly orderers: readonly number[] },
  id: number,
): number {
  if (orderers.includes(id)) return id;
  throw new Failure('usage', `Orderers of this network: ${orderers.join(', ')}.`);
}
