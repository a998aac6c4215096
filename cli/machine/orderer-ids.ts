/** The numbers that the orderers of a network have. */
import { Failure } from '../terminal/failure.ts';

/** Maximum number of orderers. It keeps the ports of one kind apart from those 100 higher. */
export const orderersMax = 16;
/** Fewer orderers tolerate no fault. */
export const orderersMin = 4;

export const idsUpTo = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1);

export function requireMember(
  { orderers }: { readonly orderers: readonly number[] },
  id: number,
): number {
  if (orderers.includes(id)) return id;
  throw new Failure('usage', `Orderers of this network: ${orderers.join(', ')}.`);
}
