/** The numbers that the orderers of a network have. */

/** Maximum number of orderers. It keeps the ports of one kind apart from those 100 higher. */
export const orderersMax = 16;
/** Fewer orderers tolerate no fault. */
export const orderersMin = 4;

export const idsUpTo = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1);
