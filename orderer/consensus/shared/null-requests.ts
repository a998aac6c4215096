/**
 * Null requests: sequences that order nothing (pbft/protocol.md §7). On an idle channel a lagging
 * replica may need a checkpoint that no new batch brings about. Null requests fill the sequences up
 * to it. The primary proposes them.
 */
import type { SharedState } from './state.ts';

/** In status intervals: how long a peer has to lag, and the pause until it may cause them again. */
const lagIntervals = 10;
const pauseIntervals = 600;

/** Call once per tick. `isBusy`: other work is pending, which brings the next checkpoint. */
export function watchLaggingPeers(state: SharedState, isBusy: boolean): void {
  const { config, decided, lowWatermark, ticks } = state;
  const { checkpointInterval, statusTicks } = config;
  const isBetweenCheckpoints = lowWatermark < decided && decided % checkpointInterval !== 0;
  for (const peer of state.peers) {
    const isLagging =
      isBetweenCheckpoints && peer.connected && (peer.status?.decided ?? decided) < decided;
    if (!isLagging) peer.lagTicks = 0;
    else if (!isBusy) peer.lagTicks++;
    const isPauseOver = ticks - peer.nullRequestsAt >= pauseIntervals * statusTicks;
    if (peer.lagTicks < lagIntervals * statusTicks || !isPauseOver) continue;
    peer.nullRequestsAt = ticks;
    state.nullRequestsTo = Math.ceil(decided / checkpointInterval) * checkpointInterval;
  }
}
