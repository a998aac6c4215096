/**
 * The duration of a round of votes, from which the view timeout follows (`suspicion.ts`). Only the
 * round that decides is measured, from this replica's own vote on, because a primary can delay the rest.
 */
import type { Timers } from './state.ts';

/** Keeps the longest recent round: each shorter one reduces it by 1/32 of the difference. */
export function countVoteRound(timers: Timers, round: number): void {
  timers.lastVoteRound = round;
  timers.voteRound = Math.max(round, timers.voteRound - Math.ceil((timers.voteRound - round) / 32));
}
