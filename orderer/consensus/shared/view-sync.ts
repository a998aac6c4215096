/**
 * View synchronisation (pbft/protocol.md §8). A replica that requested a higher view than the others
 * entered cannot return to the lower one: its view-change promised not to vote there. So after a
 * delay the others suspect their view and follow. The delay doubles each time, because a Byzantine
 * replica can request higher views, too.
 */
import type { SharedState } from './state.ts';

const joinDelayTicks = 500;

/**
 * True if it is time to follow a replica to a higher view. `ticksPassed`: 1 plus the missed ticks.
 */
export function shouldJoinHigherView({ peers, view }: SharedState, ticksPassed: number): boolean {
  let shouldJoin = false;
  for (const peer of peers) {
    const isInHigherView = peer.connected && peer.requestedView > view;
    peer.higherViewTicks = isInHigherView ? peer.higherViewTicks + ticksPassed : 0;
    if (peer.higherViewTicks < joinDelayTicks * 2 ** peer.joinCount) continue;
    peer.higherViewTicks = 0;
    peer.joinCount++;
    shouldJoin = true;
  }
  return shouldJoin;
}
