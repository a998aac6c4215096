/** Spreads the decoding and signing of large submissions over turns of the event loop, and bounds what waits for that. */
import { createTurnQueue } from '../../base/turn-queue.ts';
import { type Problem, problem } from '../http/errors.ts';

/** The work of one turn of the event loop, in decoded bytes. More would delay consensus. */
const costPerTurnMax = 1 << 20;
const waitForTurn = createTurnQueue();
/** Signing one envelope costs as much as decoding this number of bytes. */
export const signingCost = 1 << 16;

/** Total size of the bodies that are being decoded or signed, or wait for a turn. */
let decodingBytes = 0;

/** Adds up the work for one body, and waits for another turn whenever that of one turn is done. */
export function createPacer(): (cost: number) => Promise<void> | undefined {
  let sum = 0;
  return (cost) => {
    sum += cost;
    if (sum <= costPerTurnMax) return undefined;
    sum = 0;
    return waitForTurn();
  };
}

/** Does the work on a body of this size, unless it is large and too many others are under way. */
export async function workInTurns<Result>(
  bytes: number,
  decodingBytesMax: number,
  work: () => Promise<Result>,
): Promise<Result | Problem> {
  if (bytes > costPerTurnMax && decodingBytes + bytes > decodingBytesMax)
    return problem(
      'pool-full',
      'The bodies that wait to be decoded have reached the memory limit.',
    );
  decodingBytes += bytes;
  try {
    // Splitting a body cannot be divided, but each large body can have a turn of its own.
    if (bytes > costPerTurnMax) await waitForTurn();
    return await work();
  } finally {
    decodingBytes -= bytes;
  }
}
