/**
 * One timer for the heartbeats of all transports of a thread. An idle thread then wakes twice a second
 * however many channels it has, and the heartbeats of these channels reach a peer together.
 */

const heartbeatMs = 500;
const listeners = new Set<() => void>();
let timer: NodeJS.Timeout | undefined;

/** Returns the function that unsubscribes. */
export function onHeartbeat(listener: () => void): () => void {
  listeners.add(listener);
  timer ??= setInterval(() => {
    for (const each of listeners) each();
  }, heartbeatMs);
  return () => {
    listeners.delete(listener);
    if (listeners.size > 0) return;
    clearInterval(timer);
    timer = undefined;
  };
}
