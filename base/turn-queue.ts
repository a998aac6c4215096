/** Lets long work continue in later turns of the event loop, so that it does not delay consensus. */
import { setImmediate as nextTurn } from 'node:timers/promises';

/**
 * Returns a function that waits for a turn. Each call gets a turn of its own: if a hundred requests
 * continued in the same turn, it would last a hundred times as long.
 */
export function createTurnQueue(): () => Promise<void> {
  let lastTurn: Promise<void> = Promise.resolve();
  return () => {
    lastTurn = lastTurn.then(() => nextTurn());
    return lastTurn;
  };
}
